// Recognizes `applied INDEX NODE`. If nodes are numbered, each such line is valid, and only many together show the swap.
import type { NodeId } from "../../../../core/entry.ts";
import { lastUpTo } from "../../../base/collections/binary_search.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";
import { pushTo } from "../../../base/collections/push_to.ts";
import { CommandTexts, entriesIn } from "../../events/command_text.ts";
import { namedNodesOf } from "../../events/event_nodes.ts";
import type { AppliedCommand, Events } from "../../events/log_event.ts";

/** One print statement writes all lines, so the first ones decide. */
const MAX_SAMPLES = 1_000;
/** Without stated voters, a log may show only some nodes of a cluster of this size. */
const ASSUMED_NODES = 5;
/** If a log names no node, more than this many different numbers are indexes. */
const MAX_UNNAMED_NODES = 9;
/** Each test costs a pass over the log. */
const MAX_TESTS_SEARCHED = 10;

interface Sample {
  readonly applied: AppliedCommand;
  readonly line: number;
}

/** Diverged replicas can print the same pattern as a swap, so the pattern alone is only a suspicion. */
export type Swap = "none" | "suspected" | "confirmed";

/** `evidence` has the messages and the voters. `testLines` has the line after which each test starts, and a leading 0. */
export function findSwap(
  events: Events,
  evidence: Events,
  testLines: readonly number[],
  nameOf: (id: NodeId) => string,
): Swap {
  const texts = new CommandTexts(evidence, nameOf);
  const samples: Sample[] = [];
  for (const { happened, line } of events) {
    if (happened.kind !== "applied") continue;
    if (!/^\d+$/.test(nameOf(happened.applied.node))) return "none";
    samples.push({ applied: happened.applied, line });
    if (samples.length === MAX_SAMPLES) break;
  }
  const names = new Set<string>();
  let hasVoters = false;
  for (const event of evidence) {
    hasVoters ||= event.happened.kind === "voters";
    for (const id of namedNodesOf(event)) names.add(nameOf(id));
  }
  if (names.size > 0 && !samples.every(({ applied }) => names.has(String(applied.index)))) return "none";
  const testOf = (line: number): number => lastUpTo(testLines.length, (i) => testLines[i], line - 1);
  const tests = new Map<number, AppliedCommand[]>();
  for (const { applied, line } of samples) {
    pushTo(tests, testOf(line), { ...applied, text: texts.commandOf(applied) });
  }
  const maxNodes = hasVoters ? names.size : Math.max(names.size, ASSUMED_NODES);
  const suspects = [...tests].filter(([, commands]) => showsSwap(commands, maxNodes));
  if (suspects.length === 0) return "none";

  const commands = [...tests.values()].flat();
  const fitAsWritten = commands.filter(({ index, text }) => texts.isEntry(index, text));
  const fitSwapped = commands.filter(({ node, text }) => texts.isEntry(Number(nameOf(node)), text));
  if (fitAsWritten.length > 0 && fitAsWritten.length >= fitSwapped.length) return "none";
  const hasUnknownNumber = commands.some(({ index, node }) =>
    !names.has(nameOf(node)) || texts.digestAt(index) === null
  );
  const matchesEntries = new Set(fitSwapped.map(({ text }) => text)).size > 1 ||
    (hasUnknownNumber && isEncoding(commands.map(({ node, text }) => [text, texts.digestAt(Number(nameOf(node)))])));
  const hasTooManyNodes =
    new Set(commands.map(({ node }) => node)).size > (names.size > 0 ? maxNodes : MAX_UNNAMED_NODES);
  const isConfirmed = matchesEntries || hasTooManyNodes ||
    suspects.slice(0, MAX_TESTS_SEARCHED).some(([test]) =>
      orderShowsSwap(events.filter(({ line }) => testOf(line) === test), nameOf)
    );
  return isConfirmed ? "confirmed" : "suspected";
}

/** Whether the nodes of one test apply an entry before it was sent, unless the numbers are swapped. */
function orderShowsSwap(events: Events, nameOf: (id: NodeId) => string): boolean {
  const texts = new CommandTexts(events, nameOf);
  const sent = new Set<number>();
  const pairs: [text: string, payload: number | null][] = [];
  let isEarlyAsWritten = false;
  for (const event of events) {
    for (const { index } of entriesIn(event)) sent.add(index);
    if (event.happened.kind !== "applied") continue;
    const { applied } = event.happened;
    const swappedIndex = Number(nameOf(applied.node));
    if (!sent.has(swappedIndex)) return false;
    isEarlyAsWritten ||= !sent.has(applied.index);
    pairs.push([texts.commandOf(applied), texts.digestAt(swappedIndex)]);
  }
  return isEarlyAsWritten && (pairs.every(([, payload]) => payload === null) || isEncoding(pairs));
}

/** Whether each text has a payload, and two texts are equal exactly if their payloads are. */
function isEncoding(pairs: readonly (readonly [text: string, payload: number | null])[]): boolean {
  const payloads = new Map(pairs);
  return new Set(payloads.values()).size === payloads.size &&
    pairs.every(([text, payload]) => payload !== null && payloads.get(text) === payload);
}

/** A real conflict must stay one, so it is not enough that the swapped reading has fewer. */
function showsSwap(commands: readonly AppliedCommand[], maxNodes: number): boolean {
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

function distinct(commands: readonly AppliedCommand[], key: "index" | "node", field: "index" | "text"): Values {
  const values = new Map<number, Set<number | string>>();
  for (const command of commands) entryOf(values, command[key], () => new Set()).add(command[field]);
  return values;
}

function conflictsIn(texts: Values): number {
  return [...texts.values()].reduce((sum, { size }) => sum + size - 1, 0);
}
