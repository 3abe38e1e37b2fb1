// Decides which files are the parts of one rotated log.
//
// The names give the candidates and their order. A file with a header is a log of its own, which the rules for joining
// may still add to a run. A file without one continues the file before it, unless their contents show that the names
// mean something else: the files of different nodes, or of separate runs.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import { LazyList } from "../../base/collections/lazy_list.ts";
import { chooseReader, NoMessages } from "../classify/choose_reader.ts";
import { ForeignReader } from "../foreign/formats/foreign_reader.ts";
import { resolveRpcs } from "../foreign/formats/resolve_rpcs.ts";
import { isFromLeader } from "../../../core/message_origin.ts";
import { type Events, type LogEvent, messageOf, MIN_UNIX_MS, NodeNames, writerOf } from "../events/log_event.ts";
import { RECORDED_STEP } from "../native/log_line.ts";
import { EventPacker } from "../events/packed_events.ts";
import { writersOf } from "../events/event_nodes.ts";
import { splitRuns } from "./split_runs.ts";
import { TestReader } from "../foreign/test_output/test_reader.ts";
import { type Generation, isCurrent, patternOf, rotationsIn } from "../lines/file_names.ts";
import { type Opening, openingOf, opensAsNative } from "../classify/opening.ts";
import { type LogPart, type Passes, SavedLog } from "../lines/saved_log.ts";
import { isWholeHandwrittenLog } from "../classify/handwritten.ts";

export interface FoundLogs {
  /** In the order of the given files. */
  readonly logs: readonly SavedLog[];
  /** By the index of a log: why it is checked apart from the file before it, although it may continue that file. */
  readonly doubts: ReadonlyMap<number, string>;
  /** The rotated logs of other implementations. They have no headers, so their parts may also be separate runs. */
  readonly assumed: ReadonlySet<SavedLog>;
  /** The rotated files that belong to no log, because they have only unrelated text. */
  readonly unrelated: readonly string[];
}

interface Candidate extends Generation {
  readonly opening: Opening;
}

interface Part extends Generation {
  /** If one node of another implementation wrote the file: what it has in common with the other nodes' files. */
  readonly peerKey?: string;
  readonly beginsRun?: boolean;
  readonly isForeign?: boolean;
}

/** A file begins a new run if this many of its first messages are behind the previous file. Fewer may just be late. */
const MIN_REPEATED_MESSAGES = 3;

/** `rests` has the files with numbered lines, each with its other lines, or with null if it has none. */
export function* findLogs(
  names: readonly string[],
  rests: ReadonlyMap<number, LogPart["hasLine"] | null>,
  maxLineChars?: number,
): Passes<FoundLogs> {
  const logOf = (parts: readonly LogPart[]): SavedLog =>
    new SavedLog(parts.map((part) => ({ ...part, hasLine: rests.get(part.file) ?? undefined })), maxLineChars);
  const chains: (readonly Part[])[] = [];
  const doubts = new Map<number, string>();
  const unrelated: string[] = [];
  for (const rotation of rotationsIn(names)) {
    const generations = rotation.filter(({ file }) => rests.get(file) !== null);
    if (generations.length === 0) continue;
    const candidates: Candidate[] = [];
    if (generations.length > 1) {
      for (const one of generations) {
        candidates.push({ ...one, opening: yield* openingOf(logOf([one])) });
      }
    }
    const omitted = yield* findUnrelated(inOrder(candidates), logOf);
    unrelated.push(...omitted);
    const ordered = yield* withHandwritten(inOrder(candidates, omitted), logOf);
    chains.push(...generations.length > 1 ? yield* chainsOf(ordered, logOf, doubts) : [generations]);
  }
  const split = splitWithPeers(chains).toSorted(([a], [b]) => a.file - b.file);
  const logs = split.map(logOf);
  return { logs, doubts, assumed: new Set(logs.filter((log, i) => log.isRotated && split[i][0].isForeign)), unrelated };
}

/** The names of the files that add nothing to the others. A part of a line, or a test's failure, adds something. */
function* findUnrelated(
  ordered: readonly Candidate[],
  logOf: (parts: readonly LogPart[]) => SavedLog,
): Passes<ReadonlySet<string>> {
  const names = new Set<string>();
  let mayBeContinued = false;
  for (const one of ordered.toReversed()) {
    const { beginsWithinLine, kind } = one.opening;
    if (kind === "text" && !beginsWithinLine && !mayBeContinued && (yield* hasNothingToCheck(logOf([one])))) {
      names.add(one.name);
    } else mayBeContinued = beginsWithinLine || (kind !== "header" && kind !== "foreign");
  }
  return names.size < ordered.length ? names : new Set();
}

function* hasNothingToCheck(log: SavedLog): Passes<boolean> {
  try {
    yield* chooseReader(log, false);
    return false;
  } catch (error) {
    if (error instanceof NoMessages) return !error.hasDamagedMessage;
    throw error;
  }
}

/**
 * A handwritten log continues no file, whatever its name is. A part of a recorded log may pass for one by itself, so
 * files that begin with a step count only if all of them do.
 */
function* withHandwritten(
  candidates: readonly Candidate[],
  logOf: (parts: readonly LogPart[]) => SavedLog,
): Passes<readonly Candidate[]> {
  const handwritten = new Set<Candidate>();
  for (const one of candidates) if (yield* isWholeHandwrittenLog(logOf([one]))) handwritten.add(one);
  return candidates.map((one) =>
    handwritten.has(one) && (one.opening.kind !== "steps" || handwritten.size === candidates.length)
      ? { ...one, opening: { ...one.opening, kind: "header", nodes: [] } }
      : one
  );
}

/** The files of one node may not show that a new run has begun, while those of another node do. */
function splitWithPeers(chains: readonly (readonly Part[])[]): readonly (readonly Part[])[] {
  const keys = new Set(chains.flatMap(([{ beginsRun, peerKey }]) => beginsRun ? peerKey ?? [] : []));
  return chains.flatMap((chain) => {
    const starts = chain.flatMap(({ peerKey = "" }, i) => i === 0 || keys.has(peerKey) ? i : []);
    return starts.map((start, i) => chain.slice(start, starts[i + 1]));
  });
}

/**
 * Leaves out the empty files and the `omitted` ones. Some programs number their files upwards, so times decide if all are
 * from one clock.
 */
function inOrder(byName: readonly Candidate[], omitted?: ReadonlySet<string>): readonly Candidate[] {
  const rotated = byName.filter((one) => !isCurrent(one));
  const hasDates = rotated.every(({ opening: { at, clock } }) =>
    Number(at) >= MIN_UNIX_MS && clock === rotated[0].opening.clock
  );
  const byTime = hasDates ? rotated.toSorted((a, b) => Number(a.opening.at) - Number(b.opening.at)) : rotated;
  const ordered = [...byTime, ...byName.filter(isCurrent)];
  const lowest = Math.min(...rotated.map(({ number }) => number ?? Infinity));
  const kept: Candidate[] = [];
  let followsGap = false;
  ordered.forEach((one, i) => {
    const previous = ordered[i - 1]?.number ?? null;
    followsGap ||= previous !== null && (one.number === null ? lowest > 1 : Math.abs(one.number - previous) > 1);
    if (one.opening.kind === "empty" || omitted?.has(one.name)) return;
    kept.push({ ...one, followsGap });
    followsGap = false;
  });
  return kept.length > 0 ? kept : ordered.slice(-1);
}

function* chainsOf(
  candidates: readonly Candidate[],
  logOf: (parts: readonly LogPart[]) => SavedLog,
  doubts: Map<number, string>,
): Passes<readonly (readonly Part[])[]> {
  const isNative = candidates.some(({ opening }) => opensAsNative(opening));
  const names = new NodeNames();
  const contents: Content[] = [];
  for (const one of isNative ? [] : candidates) contents.push(yield* contentOf(logOf([one]), names));
  const hasRecorded = candidates.some(({ opening }) => opening.isProgramOutput || opening.beginsWithinLine);
  const hasCurrent = candidates.some(isCurrent);
  // A short part of a cluster's log may have only the calls of one leader, and so look like that node's file.
  const nodesIn = ({ events }: Content): readonly NodeId[] =>
    [...hasCurrent ? new Set(events.map(writerOf)) : writersOf(events)].filter((id) => id !== 0);
  const writers = isNative ? candidates.map(({ opening }) => opening.nodes) : contents.map(nodesIn);
  // As in `raft.log.1` to `raft.log.3`.
  const areNodes = writers.filter(({ length }) => length > 0).length > 1 &&
    new Set(writers.flat()).size === writers.flat().length && !(isNative && hasCurrent);
  if (areNodes) return candidates.map((one) => [one]);
  const chains: (Candidate & Part)[][] = [];
  let progress = new Progress();
  for (const [i, one] of candidates.entries()) {
    const chain = chains.at(-1) ?? [];
    const previous = chain.at(-1);
    // `gunzip --keep` leaves both.
    if (previous?.number === one.number && previous.date === one.date) {
      chains.unshift([one]);
      continue;
    }
    const isOfOneNode = !isNative && writers[i].length <= 1;
    const isNewRun = isNative
      ? previous !== undefined && (yield* isOtherLog(logOf([one]), one.opening, hasRecorded))
      : contents[i].hasTitle && writers[i].length > 0
      ? writers[i].length > 1
      : progress.isAheadOf(contents[i].events, isOfOneNode);
    const before = isNewRun ? contents.slice(i - chain.length, i) : [];
    if (isNewRun && (isNative || !isSeparateRun(before, contents[i]))) {
      doubts.set(
        one.file,
        `${one.name} seems to begin a new run, so it is checked apart from ${previous?.name}. ` +
          "If the log was rotated during one run, concatenate the files.",
      );
    }
    const hasLog = chain.some(({ opening: { kind } }) => kind !== "text");
    const part = {
      ...one,
      isForeign: !isNative,
      ...isOfOneNode && { peerKey: `${patternOf(one.name)} ${one.number} ${one.date}` },
    };
    if (previous === undefined || isNewRun || (one.opening.kind === "header" && hasLog)) {
      chains.push([{ ...part, beginsRun: isNewRun }]);
      progress = new Progress();
    } else chain.push(part);
    if (!isNative) progress.add(contents[i].events);
  }
  return chains;
}

/** Whether a file without a header has messages that `recordLog` did not write. `hasRecorded` covers its whole rotation. */
function* isOtherLog(log: SavedLog, { beginsWithinLine, kind }: Opening, hasRecorded: boolean): Passes<boolean> {
  if (kind === "steps") return !hasRecorded;
  if (kind !== "foreign" || beginsWithinLine) return false;
  let hasStep = false;
  yield* log.read(({ text }) => !(hasStep ||= RECORDED_STEP.test(text)));
  return !hasStep;
}

/** What a file of another implementation holds. */
interface Content {
  readonly events: Events;
  /** Whether the title of a test, or a statement of the voters, precedes the first message. */
  readonly hasTitle: boolean;
  readonly hasVoters: boolean;
}

function* contentOf(log: SavedLog, names: NodeNames): Passes<Content> {
  const reader = new ForeignReader(names);
  const output = new TestReader(reader, names);
  const packer = new EventPacker();
  let hasTitle = false;
  let hasVoters = false;
  yield* log.read((line) => {
    const events = output.take(line.text, line);
    for (const event of events) packer.push(event);
    hasTitle ||= reader.messages === 0 && output.sections.some(({ test }) => test !== null);
    hasVoters ||= reader.messages === 0 && events.some(({ happened }) => happened.kind === "voters");
    return true;
  });
  return { events: packer.events, hasTitle, hasVoters };
}

/** Whether a file would also begin a new run if it were appended to the files before it. */
function isSeparateRun(before: readonly Content[], { events, hasTitle, hasVoters }: Content): boolean {
  if (hasTitle || hasVoters) return true;
  const { runs } = resolveRpcs([...before.map(({ events }) => events), events]);
  const count = (some: readonly Events[]): number => splitRuns(LazyList.concat(some)).length;
  return count(runs) >= count(runs.slice(0, -1)) + count(runs.slice(-1));
}

/** What a message, or a node's report of its role, shows of a run. */
interface Sign {
  readonly term: number;
  readonly phase: "preVote" | "election" | "append" | "other";
  readonly hasLeader: boolean;
  readonly commit: number;
  /** The index that it commits or acknowledges. */
  readonly index: number;
  /** The role that the node reports. */
  readonly role?: "candidate" | "leader";
}

/** How far a run has come. */
class Progress {
  #term = 0;
  #leaderTerm = 0;
  #commit = 0;
  #reportedTerm = 0;

  add(events: Events): void {
    for (const { commit, hasLeader, phase, role, term } of signsIn(events)) {
      if (role !== undefined) this.#reportedTerm = Math.max(this.#reportedTerm, term);
      if (phase !== "preVote") this.#term = Math.max(this.#term, term);
      if (hasLeader) this.#leaderTerm = Math.max(this.#leaderTerm, term);
      this.#commit = Math.max(this.#commit, commit);
    }
  }

  /** Whether the events begin with what this run has left behind. */
  isAheadOf(events: Events, isOfOneNode: boolean): boolean {
    const first = [...signsIn(events).slice(0, MIN_REPEATED_MESSAGES)];
    // Unlike a message, a node's report in its own file cannot be late.
    if (isOfOneNode && first.at(0)?.role !== undefined) {
      const [{ phase, role, term }] = first;
      const campaignsAgain = role === "candidate" && phase === "election" && term === this.#term;
      return campaignsAgain || term < this.#reportedTerm || this.#hasPassed(first[0]);
    }
    return first.some(({ phase }) => phase !== "other") && first.every((sign) => this.#hasPassed(sign));
  }

  #hasPassed({ index, phase, term }: Sign): boolean {
    if (phase === "preVote" || phase === "election") return term < this.#term || term <= this.#leaderTerm;
    return term < this.#term || (term === this.#term && index <= 1 && index < this.#commit);
  }
}

function signsIn(events: Events): LazyList<Sign> {
  return events.map(signOf).filter((sign) => sign !== null);
}

function signOf(event: LogEvent): Sign | null {
  const { happened } = event;
  if (happened.kind === "status") {
    const { isStart, role, soughtTerm, term = soughtTerm } = happened.status;
    if (term === undefined || isStart || (role !== "candidate" && role !== "leader")) return null;
    const phase = soughtTerm === undefined ? "election" : "preVote";
    return { term, phase, hasLeader: role === "leader", commit: 0, index: 0, role };
  }
  const message = happened.kind === "rpc" ? happened.rpc.request : messageOf(event);
  if (message === null) return null;
  const { term, type } = message;
  const commit = "commit" in message ? message.commit : 0;
  return {
    term,
    phase: type.includes("PreVote")
      ? "preVote"
      : type.includes("Vote")
      ? "election"
      : type === "Append"
      ? "append"
      : "other",
    hasLeader: isFromLeader(message),
    commit,
    index: type === "AppendResponse" && O.isNone(message.hint) ? message.index : commit,
  };
}
