// Decides which files are the parts of one rotated log.
//
// The names give the candidates and their order. A file with a header is a log of its own, which the rules for joining
// may still add to a run. A file without one continues the file before it, unless their contents show that the names
// mean something else: the files of different nodes, or of separate runs.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { PeerMessage } from "../../../../core/message.ts";
import type { LazyList } from "../../common/lazy_list.ts";
import { ForeignReader } from "../foreign/foreign_reader.ts";
import { isFromLeader } from "../hints/hint.ts";
import { type Events, type LogEvent, messageOf, NodeNames, writerOf } from "../log_event.ts";
import { EventPacker } from "../packed_events.ts";
import { writersOf } from "../sections.ts";
import { TestReader } from "../test_output.ts";
import { type Generation, isCurrent, rotationsIn } from "./file_names.ts";
import { type Opening, openingOf } from "./opening.ts";
import { type LogPart, type Passes, SavedLog } from "./saved_log.ts";

export interface FoundLogs {
  /** In the order of the given files. */
  readonly logs: readonly SavedLog[];
  /** By the index of a log: why it is checked apart from the file before it, although it may continue that file. */
  readonly doubts: ReadonlyMap<number, string>;
}

interface Candidate extends Generation {
  readonly opening: Opening;
}

/** Smaller times count from the start of a process, or have no year. */
const MIN_UNIX_MS = 1e11;

/** A file begins a new run if this many of its first messages are behind the previous file. Fewer may just be late. */
const MIN_REPEATED_MESSAGES = 3;

export function* findLogs(names: readonly string[], maxLineChars?: number): Passes<FoundLogs> {
  const logOf = (parts: readonly LogPart[]): SavedLog => new SavedLog(parts, maxLineChars);
  const logs: SavedLog[] = [];
  const doubts = new Map<number, string>();
  for (const generations of rotationsIn(names)) {
    const candidates: Candidate[] = [];
    for (const one of generations.length > 1 ? generations : []) {
      candidates.push({ ...one, opening: yield* openingOf(logOf([one])) });
    }
    const chains = generations.length > 1 ? yield* chainsOf(inOrder(candidates), logOf, doubts) : [generations];
    logs.push(...chains.map(logOf));
  }
  return { logs: logs.sort((a, b) => a.index - b.index), doubts };
}

/** Omits the empty files. Some programs number their files upwards, so times decide if each rotated file has one. */
function inOrder(byName: readonly Candidate[]): readonly Candidate[] {
  const rotated = byName.filter((one) => !isCurrent(one));
  const hasDates = rotated.every(({ opening: { at } }) => Number(at) >= MIN_UNIX_MS);
  const byTime = hasDates ? rotated.toSorted((a, b) => Number(a.opening.at) - Number(b.opening.at)) : rotated;
  const ordered = [...byTime, ...byName.filter(isCurrent)];
  const lowest = Math.min(...rotated.map(({ number }) => number ?? Infinity));
  const kept: Candidate[] = [];
  let followsGap = false;
  ordered.forEach((one, i) => {
    const previous = ordered[i - 1]?.number ?? null;
    followsGap ||= previous !== null && (one.number === null ? lowest > 1 : Math.abs(one.number - previous) > 1);
    if (one.opening.kind === "empty") return;
    kept.push({ ...one, followsGap });
    followsGap = false;
  });
  return kept.length > 0 ? kept : ordered.slice(-1);
}

function* chainsOf(
  candidates: readonly Candidate[],
  logOf: (parts: readonly LogPart[]) => SavedLog,
  doubts: Map<number, string>,
): Passes<readonly (readonly LogPart[])[]> {
  const isNative = candidates.some(({ opening: { kind } }) => kind === "header" || kind === "steps");
  const names = new NodeNames();
  const contents: Content[] = [];
  for (const one of isNative ? [] : candidates) contents.push(yield* contentOf(logOf([one]), names));
  const hasCurrent = candidates.some(isCurrent);
  // A short part of a cluster's log may have only the calls of one leader, and so look like that node's file.
  const nodesIn = ({ events }: Content): readonly NodeId[] =>
    [...hasCurrent ? new Set(events.map(writerOf)) : writersOf(events)].filter((id) => id !== 0);
  const writers = isNative ? candidates.map(({ opening }) => opening.nodes) : contents.map(nodesIn);
  // As in `raft.log.1` to `raft.log.3`.
  const areNodes = writers.filter(({ length }) => length > 0).length > 1 &&
    new Set(writers.flat()).size === writers.flat().length && !(isNative && hasCurrent);
  if (areNodes) return candidates.map((one) => [one]);
  const chains: Candidate[][] = [];
  let progress = new Progress();
  for (const [i, one] of candidates.entries()) {
    const chain = chains.at(-1) ?? [];
    const previous = chain.at(-1);
    // `gunzip --keep` leaves both.
    if (previous?.number === one.number && previous.date === one.date) {
      chains.unshift([one]);
      continue;
    }
    const isNewRun = !isNative && progress.isAheadOf(contents[i].events) &&
      !(contents[i].hasTitle && writers[i].length === 1);
    if (isNewRun && !contents[i].hasTitle && !contents[i].hasVoters) {
      doubts.set(
        one.file,
        `${one.name} seems to begin a new run, so it is checked apart from ${previous?.name}. ` +
          "If the log was rotated during one run, concatenate the files.",
      );
    }
    const hasLog = chain.some(({ opening: { kind } }) => kind !== "text");
    if (previous === undefined || isNewRun || (one.opening.kind === "header" && hasLog)) {
      chains.push([one]);
      progress = new Progress();
    } else chain.push(one);
    if (!isNative) progress.add(contents[i].events);
  }
  return chains;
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
  const [output, packer] = [new TestReader(reader, names), new EventPacker()];
  let [hasTitle, hasVoters] = [false, false];
  yield* log.read((line) => {
    const events = output.take(line.text, line);
    for (const event of events) packer.push(event);
    hasTitle ||= reader.messages === 0 && output.sections.some(({ test }) => test !== null);
    hasVoters ||= reader.messages === 0 && events.some(({ happened }) => "voters" in happened);
    return true;
  });
  return { events: packer.events, hasTitle, hasVoters };
}

/** How far a run has come. */
class Progress {
  #term = 0;
  #leaderTerm = 0;
  #commit = 0;

  add(events: Events): void {
    for (const message of messagesIn(events)) {
      if (!message.type.includes("PreVote")) this.#term = Math.max(this.#term, message.term);
      if (isFromLeader(message)) this.#leaderTerm = Math.max(this.#leaderTerm, message.term);
      if ("commit" in message) this.#commit = Math.max(this.#commit, message.commit);
    }
  }

  /** Whether the events begin with messages that this run has left behind. */
  isAheadOf(events: Events): boolean {
    const first = [...messagesIn(events).slice(0, MIN_REPEATED_MESSAGES)];
    return first.some(({ type }) => type.includes("Vote") || type === "Append") &&
      first.every((message) => this.#hasPassed(message));
  }

  #hasPassed(message: PeerMessage): boolean {
    if (message.type.includes("Vote")) return message.term < this.#term || message.term <= this.#leaderTerm;
    const isAck = message.type === "AppendResponse" && O.isNone(message.hint);
    const index = isAck ? message.index : "commit" in message ? message.commit : 0;
    return message.term < this.#term || (message.term === this.#term && index <= 1 && index < this.#commit);
  }
}

function messagesIn(events: Events): LazyList<PeerMessage> {
  const requestOf = (event: LogEvent): PeerMessage | null =>
    "rpc" in event.happened ? event.happened.rpc.request : messageOf(event);
  return events.map(requestOf).filter((message) => message !== null);
}
