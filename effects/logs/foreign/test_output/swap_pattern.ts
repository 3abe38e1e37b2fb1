// Recognizes the pattern that `raftfold: applied` lines have if a program prints the index before the node. Read as
// written, one index then has many different commands, and each supposed node applies the same command again and again.
// `swapped_statements.ts` looks for a confirmation, because diverged replicas can print the same.
import { entryOf } from "../../../base/collections/entry_of.ts";
import type { AppliedCommand } from "../../events/log_event.ts";

/**
 * Whether the commands of one test have the pattern of a swap. Fewer conflicts in the swapped reading are not enough,
 * because that would hide a real conflict.
 */
export function showsSwap(commands: readonly AppliedCommand[], maxNodes: number): boolean {
  const textsByIndex = distinct(commands, "index", "text");
  const textsByNode = distinct(commands, "node", "text");
  if (conflictsIn(textsByNode) >= conflictsIn(textsByIndex)) return false;
  // One index would have more commands than there are nodes.
  if (textsByNode.size > maxNodes && [...textsByIndex.values()].some(({ size }) => size > maxNodes)) return true;
  // Several nodes would each apply a command of their own again and again.
  const indexesByNode = distinct(commands, "node", "index");
  const repeated = [...textsByNode].filter(([node, { size }]) => size === 1 && indexesByNode.get(node)?.size !== 1);
  return new Set(repeated.flatMap(([, texts]) => [...texts])).size > 1;
}

type Values = ReadonlyMap<number, ReadonlySet<number | string>>;

/** Groups the commands by `key`, and collects the different values of `field` in each group. */
function distinct(commands: readonly AppliedCommand[], key: "index" | "node", field: "index" | "text"): Values {
  const values = new Map<number, Set<number | string>>();
  for (const command of commands) entryOf(values, command[key], () => new Set()).add(command[field]);
  return values;
}

/** The number of texts beyond the first in each group. */
function conflictsIn(texts: Values): number {
  return [...texts.values()].reduce((sum, { size }) => sum + size - 1, 0);
}
