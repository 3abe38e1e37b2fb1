// Extracts the committed commands and the snapshots from a message log, so that `checkMachine` can replay them.
//
// The log is folded through the reducer, and each node's entries are collected as they commit. A `History` is a gapless
// sequence of commands that begins at the initial state or at a snapshot. A run has several if some entries are lost.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { type Bytes, type Entry, isConfChange, type NodeId } from "../../core/entry.ts";
import type { Node } from "../../core/node.ts";
import type { History, RecordedSnapshot } from "../machine/check/history.ts";
import { EXACT_INITIAL } from "../machine/initial.ts";
import { equalBytes } from "../base/bytes.ts";
import { BadInput } from "../base/input/bad_input.ts";
import { isInstance } from "../base/realm.ts";
import { decodeEnvelope } from "../runtime/session/envelope.ts";
import { isStamped, readStamp, type Stamped } from "../runtime/session/stamp.ts";
import { readFormat } from "../wire/version.ts";
import type { Events } from "./events/log_event.ts";
import { LogFold } from "./fold/log_fold.ts";
import type { DiskMode } from "./native/log_line.ts";
import { replayText } from "./read_log.ts";

/** A timestamp of `startNode` is plausible from this time on. */
const MIN_STAMP_TIME = Date.UTC(2000, 0);
/** The shortest plausible session TTL in such a timestamp. */
const MIN_REMEMBER_MS = 1_000;

const START_NODE_REASON = "it is a log of startNode, whose commands checkMachine cannot read. " +
  "Pass a copy of the node's data directory to readHistory, and its result as the option history: " +
  "see docs/guides/service.md#turn-an-alarm-into-a-test.";

/** What the nodes of one run have committed and saved, by index. */
interface Run {
  readonly entries: Map<number, Entry>;
  readonly snapshots: Map<number, RecordedSnapshot[]>;
}

/** A history for each run, and another one for each snapshot at which a run resumes after lost entries. */
export function committedHistories(log: string | Bytes | Iterable<string>): readonly History[] {
  refuseOtherInput(log);
  const { log: { origin }, story } = replayText(log, {}, () => ({ defersCauses: true })).findings;
  if (origin.kind === "foreign") {
    throw unusableLog(
      "it has no header or repeated state of recordLog, so the nodes' entries are unknown. Pass a longer part of it.",
    );
  }
  const runs = story.groups.map(({ events }) => foldRun(events, origin.disk));
  if (runs.some(isFromStartNode)) throw unusableLog(START_NODE_REASON);
  const histories = runs.flatMap((run, i) => historiesOf(run, runs.length > 1 ? ` of run ${i + 1}` : ""));
  if (histories.some(({ commands }) => commands.length > 0)) return histories;
  throw unusableLog(
    runs.some(({ entries }) => [...entries.values()].some(isCommand))
      ? "the entries before its commands are lost, and no snapshot replaces them. Pass a longer part of it."
      : "it has no committed command. Propose some while you record, and wait for their replies.",
  );
}

/** Throws for the two likely mistakes: a path in place of the file's content, and a binary recording. */
function refuseOtherInput(log: string | Bytes | Iterable<string>): void {
  if (typeof log === "string" && /^[^\n{]+$/.test(log)) {
    throw unusableLog("it is one line without JSON. If that is a path, read the file and pass its content.");
  }
  if (isInstance(log, Uint8Array) && E.isRight(readFormat(log, "recording"))) throw unusableLog(START_NODE_REASON);
}

/** Reads each node's log up to its commit index, because a restarted host applies entries outside of any step. */
function foldRun(events: Events, disk: DiskMode): Run {
  const run: Run = { entries: new Map(), snapshots: new Map() };
  const fold = new LogFold(disk);
  for (const event of events) {
    if (event.happened.kind === "state") collect(run, null, event.happened.state);
    for (const { after, before } of fold.take(event)) collect(run, before, after);
  }
  return run;
}

/** Adds what is new in `node` since its state `before`. */
function collect(run: Run, before: Node | null, node: Node): void {
  collectEntries(run, node, (before?.commit ?? 0) + 1);
  if (node.snapshot !== before?.snapshot) collectSnapshot(run, node);
}

function collectEntries({ entries }: Run, { commit, id, log }: Node, firstNew: number): void {
  for (let index = Math.max(log.first, firstNew); index <= Math.min(commit, log.lastIndex); index++) {
    const entry = log.at(index);
    const known = entries.get(index) ?? entry;
    if (known.term !== entry.term || !equalBytes(known.data, entry.data)) throw conflictAt(index, id);
    entries.set(index, known);
  }
}

function collectSnapshot({ snapshots }: Run, { id, snapshot }: Node): void {
  if (O.isNone(snapshot) || snapshot.value.index === 0) return;
  const { data, index } = snapshot.value;
  const known = snapshots.get(index) ?? [];
  const isKnown = known.some((other) => other.node === id && equalBytes(other.data, data));
  if (!isKnown) snapshots.set(index, [...known, { node: id, index, data }]);
}

/** A history starts at index 0, and at each snapshot that no earlier history reaches. */
function historiesOf({ entries, snapshots }: Run, suffix: string): readonly History[] {
  const histories: History[] = [];
  let firstUncovered = 0;
  for (const start of [0, ...snapshots.keys()].sort((a, b) => a - b)) {
    if (start < firstUncovered) continue;
    const following = entriesAfter(start, entries);
    const last = start + following.length;
    firstUncovered = last + 1;
    const isEmpty = last === 0 && !snapshots.has(start);
    if (!isEmpty) histories.push(buildHistory(start, following, snapshots, suffix));
  }
  return histories;
}

/** The history of `entries`, which follow the index `start`. `suffix` names the run in error messages. */
function buildHistory(start: number, entries: readonly Entry[], snapshots: Run["snapshots"], suffix: string): History {
  const [first = null, ...others] = snapshots.get(start) ?? [];
  const commands: Entry[] = [];
  // The snapshots to compare, by the number of commands that precede them.
  const byPosition = new Map([[0, others]]);
  for (const entry of entries) {
    if (isCommand(entry)) commands.push(entry);
    const taken = snapshots.get(entry.index);
    if (taken !== undefined) byPosition.set(commands.length, [...byPosition.get(commands.length) ?? [], ...taken]);
  }
  const nameOf = (position: number): string => `entry ${commands[position - 1].index}${suffix}`;
  const hasOldInitial = !entries.some(asksForExactInitial);
  return { start: first, hasOldInitial, commands, recorded: commands.length, snapshots: byPosition, nameOf };
}

/** The entries that follow on `index`, up to the first lost one. */
function entriesAfter(index: number, entries: Run["entries"]): readonly Entry[] {
  const following: Entry[] = [];
  for (let entry = entries.get(index + 1); entry !== undefined; entry = entries.get(entry.index + 1)) {
    following.push(entry);
  }
  return following;
}

/**
 * `startNode` puts every command into an envelope, and a timestamp before some. A host's binary commands may begin with
 * the same bytes, so all of them must fit, and each timestamp must be plausible.
 */
function isFromStartNode({ entries }: Run): boolean {
  const commands = [...entries.values()].filter(isCommand).map(({ data }) => data);
  const isEnvelope = (data: Bytes): boolean => data.length === 0 || E.isRight(decodeEnvelope(data));
  const isPlausible = ({ data, stamp: { rememberMs, time } }: Stamped): boolean =>
    time >= MIN_STAMP_TIME && rememberMs >= MIN_REMEMBER_MS && isEnvelope(data);
  return commands.some(isStamped) &&
    commands.every((data) => isStamped(data) ? E.exists(isPlausible)(readStamp(data)) : isEnvelope(data));
}

/** As in the host, which gives the machine neither a membership change nor a new leader's empty entry. */
function isCommand(entry: Entry): boolean {
  return !isConfChange(entry) && entry.data.length > 0 && !asksForExactInitial(entry);
}

function asksForExactInitial({ data }: Entry): boolean {
  return equalBytes(data, EXACT_INITIAL);
}

function conflictAt(index: number, node: NodeId): BadInput {
  return unusableLog(
    `node ${node} commits another entry at index ${index} than was committed before. Check the log with replay. ` +
      'If it has several tests, record numbered lines, and write the line "raftfold: test NAME" before each test.',
  );
}

function unusableLog(reason: string): BadInput {
  return new BadInput(`checkMachine cannot use this log: ${reason}`);
}
