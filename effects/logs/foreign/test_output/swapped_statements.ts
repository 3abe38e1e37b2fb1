// Detects that a program prints `raftfold: applied INDEX NODE …` instead of `applied NODE INDEX …`.
//
// If nodes are numbered, each such line is valid by itself, but together they look like nodes that apply different
// commands at one index. Diverged replicas print that pattern too. So the pattern only raises a suspicion, which must
// be confirmed: by the entries in the messages, by an impossible number of nodes, or by the order of the lines.
import type { NodeId } from "../../../../core/entry.ts";
import { lastUpTo } from "../../../base/collections/binary_search.ts";
import { pushTo } from "../../../base/collections/push_to.ts";
import { CommandTexts, entriesIn } from "../../events/command_text.ts";
import { namedNodesOf } from "../../events/event_nodes.ts";
import type { AppliedCommand, Events } from "../../events/log_event.ts";
import { showsSwap } from "./swap_pattern.ts";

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

export type Swap = "none" | "suspected" | "confirmed";

/** A command's text, and the digest of the entry that the swapped reading assigns to it, if that is known. */
interface TextAndPayload {
  readonly text: string;
  readonly payload: number | null;
}

/** `evidence` has the messages and the voters. `testLines` has the line after which each test starts, and a leading 0. */
export function findSwap(
  events: Events,
  evidence: Events,
  testLines: readonly number[],
  nameOf: (id: NodeId) => string,
): Swap {
  const samples = sampleStatements(events, nameOf);
  if (samples === null) return "none";
  // After a swap, every supposed index is the name of a node.
  const names = nodeNamesIn(evidence, nameOf);
  if (names.size > 0 && !samples.every(({ applied }) => names.has(String(applied.index)))) return "none";

  const texts = new CommandTexts(evidence, nameOf);
  const tests = commandsByTest(samples, texts, testLines);
  const hasVoters = evidence.some(({ happened }) => happened.kind === "voters");
  const maxNodes = hasVoters ? names.size : Math.max(names.size, ASSUMED_NODES);
  const suspects = [...tests].filter(([, commands]) => showsSwap(commands, maxNodes));
  if (suspects.length === 0) return "none";

  const commands = [...tests.values()].flat();
  const fit = fitToEntries(commands, texts, names, nameOf);
  if (fit !== "unclear") return fit === "swapped" ? "confirmed" : "none";

  const nodeCount = new Set(commands.map(({ node }) => node)).size;
  const hasTooManyNodes = nodeCount > (names.size > 0 ? maxNodes : MAX_UNNAMED_NODES);
  if (hasTooManyNodes) return "confirmed";

  const eventsOf = (test: number): Events => events.filter(({ line }) => testAt(line, testLines) === test);
  const isShownByOrder = suspects.slice(0, MAX_TESTS_SEARCHED).some(([test]) => orderShowsSwap(eventsOf(test), nameOf));
  return isShownByOrder ? "confirmed" : "suspected";
}

/** The sampled commands, without the logger's fields, by the number of their test. */
function commandsByTest(
  samples: readonly Sample[],
  texts: CommandTexts,
  testLines: readonly number[],
): ReadonlyMap<number, readonly AppliedCommand[]> {
  const tests = new Map<number, AppliedCommand[]>();
  for (const { applied, line } of samples) {
    pushTo(tests, testAt(line, testLines), { ...applied, text: texts.commandOf(applied) });
  }
  return tests;
}

/** The number of the last test that starts before `line`. */
function testAt(line: number, testLines: readonly number[]): number {
  return lastUpTo(testLines.length, (i) => testLines[i], line - 1);
}

/** The first `applied` statements. Null if one of them names its node by anything but a number. */
function sampleStatements(events: Events, nameOf: (id: NodeId) => string): readonly Sample[] | null {
  const samples: Sample[] = [];
  for (const { happened, line } of events) {
    if (happened.kind !== "applied") continue;
    if (!/^\d+$/.test(nameOf(happened.applied.node))) return null;
    samples.push({ applied: happened.applied, line });
    if (samples.length === MAX_SAMPLES) break;
  }
  return samples;
}

function nodeNamesIn(events: Events, nameOf: (id: NodeId) => string): ReadonlySet<string> {
  const names = new Set<string>();
  for (const event of events) {
    for (const id of namedNodesOf(event)) names.add(nameOf(id));
  }
  return names;
}

/** Which reading of the commands matches the entries that the messages carry. */
function fitToEntries(
  commands: readonly AppliedCommand[],
  texts: CommandTexts,
  nodeNames: ReadonlySet<string>,
  nameOf: (id: NodeId) => string,
): "asWritten" | "swapped" | "unclear" {
  const swappedIndexOf = ({ node }: AppliedCommand): number => Number(nameOf(node));
  const fitAsWritten = commands.filter(({ index, text }) => texts.isEntry(index, text));
  const fitSwapped = commands.filter((command) => texts.isEntry(swappedIndexOf(command), command.text));
  if (fitAsWritten.length > 0 && fitAsWritten.length >= fitSwapped.length) return "asWritten";
  if (new Set(fitSwapped.map(({ text }) => text)).size > 1) return "swapped";

  // The payloads may be an encoding of the texts. That counts only if the written reading has an impossible number.
  const isImpossible = commands.some(({ index, node }) =>
    !nodeNames.has(nameOf(node)) || texts.digestAt(index) === null
  );
  const pairs = commands.map((command) => ({ text: command.text, payload: texts.digestAt(swappedIndexOf(command)) }));
  return isImpossible && isEncoding(pairs) ? "swapped" : "unclear";
}

/** Whether the nodes of one test apply an entry before it was sent, unless the numbers are swapped. */
function orderShowsSwap(events: Events, nameOf: (id: NodeId) => string): boolean {
  const texts = new CommandTexts(events, nameOf);
  const sent = new Set<number>();
  const pairs: TextAndPayload[] = [];
  let isEarlyAsWritten = false;
  for (const event of events) {
    for (const { index } of entriesIn(event)) sent.add(index);
    if (event.happened.kind !== "applied") continue;
    const { applied } = event.happened;
    const swappedIndex = Number(nameOf(applied.node));
    if (!sent.has(swappedIndex)) return false;
    isEarlyAsWritten ||= !sent.has(applied.index);
    pairs.push({ text: texts.commandOf(applied), payload: texts.digestAt(swappedIndex) });
  }
  return isEarlyAsWritten && (pairs.every(({ payload }) => payload === null) || isEncoding(pairs));
}

/** Whether each text has a payload, and two texts are equal exactly if their payloads are. */
function isEncoding(pairs: readonly TextAndPayload[]): boolean {
  const payloads = new Map(pairs.map(({ payload, text }) => [text, payload]));
  return new Set(payloads.values()).size === payloads.size &&
    pairs.every(({ payload, text }) => payload !== null && payloads.get(text) === payload);
}
