// Builds the `History` that `checkMachine` runs, from its options `history` and `commands`. `committed_histories.ts`
// does the same for the option `log`.
//
// A command's "position" counts from 1. The node's recorded commands come first, and the test's own commands follow.
import type { Bytes } from "../../core/entry.ts";
import { copyData } from "../machine/values/copy.ts";
import type { Given } from "../machine/check/copy.ts";
import type { History, LoggedCommand } from "../machine/check/history.ts";
import type { Replica } from "../machine/replica.ts";
import type { NodeHistory } from "../history/mod.ts";
import { reasonOf } from "../base/problem.ts";

/** One of the test's own commands. */
interface OwnCommand {
  readonly data: Bytes;
  /** A copy from before its encoding, to detect a codec that changes it. Null if the machine has no `commandCodec`. */
  readonly original: { readonly command: unknown } | null;
}

/** Encodes the commands as a node would. Throws if a node would refuse one. */
export function encodeCommands(
  commands: Iterable<unknown>,
  replica: Replica,
  machine: Given["machine"],
): readonly OwnCommand[] {
  return Array.from(commands, (command, i) => {
    // `apply` may update the command in place.
    const original = machine.commandCodec === undefined ? null : { command: copyData(command) };
    try {
      return { data: replica.encode(command), original };
    } catch (cause) {
      throw new Error(`A node would refuse commands[${i}]: ${reasonOf(cause)}`, { cause });
    }
  });
}

/** Appends the test's `own` commands to the history of the `node`, if there is one. They get its last log time. */
export function historyOf(node: NodeHistory | undefined, own: readonly OwnCommand[]): History {
  const { commands: logged = [], snapshot = null } = node ?? {};
  if (logged.length + own.length === 0) {
    throw new TypeError(
      node === undefined
        ? "commands must have at least one command, got none."
        : "The history has no command. It is a backup, or the node has received none since its last snapshot. " +
          "Add the option commands, or use a copy of another node's directory.",
    );
  }
  const last: Omit<LoggedCommand, "data"> = logged.at(-1) ?? snapshot ?? { index: 0 };
  const recorded = logged.length;
  const originals = new Map<number, unknown>();
  for (const [i, { original }] of own.entries()) {
    if (original !== null) originals.set(recorded + i + 1, original.command);
  }
  return {
    start: snapshot,
    hasOldInitial: node?.hasOldInitial === true,
    commands: [...logged, ...own.map(({ data }, i) => ({ data, index: last.index + i + 1, time: last.time }))],
    recorded,
    originals,
    snapshots: new Map(),
    nameOf: (position) =>
      position <= recorded ? `entry ${logged[position - 1].index}` : `commands[${position - recorded - 1}]`,
  };
}
