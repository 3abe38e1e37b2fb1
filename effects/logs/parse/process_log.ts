// `ProcessLog` is the unit that `runs/` and `join/` work with: what one process has recorded, from a header of
// `recordLog` up to the next header or the end of the file. It can be replayed, because it begins with its nodes'
// states. Steps whose states are unknown form an `Excerpt` instead. A `Seam` is a place where lines may have been lost.
import type { NodeId } from "../../../core/entry.ts";
import type { Message, PeerMessage } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import { isSelfAddressed } from "../../../core/message_origin.ts";
import { Hasher } from "../../wire/hash.ts";
import { payloadHash } from "../../wire/left_out.ts";
import type { Reducer } from "../../recording/mod.ts";
import type { Events, Interruption, LogEvent } from "../events/log_event.ts";

export interface ProcessLog {
  /** The position of its file among those that are read. */
  readonly file: number;
  readonly headerLine: number;
  /** The nodes that the process ran, each with its first state. */
  readonly starts: ReadonlyMap<NodeId, Node>;
  /** The events of those nodes. */
  readonly events: Events;
  /** The states that the header gives to the other nodes. */
  readonly implied: readonly LogEvent[];
  /** The places among its events at which lines may be lost, in order. */
  readonly seams: readonly Seam[];
  /** Whether it begins with repeated states, so that its process has taken earlier steps. */
  readonly isResumed: boolean;
  /** Set if its file has numbered lines. The parts of a process that has lost lines share one. */
  readonly recorder?: Recorder;
  /** Set if the files have the line `raftfold: test NAME` among numbered lines. */
  readonly run?: MarkedRun | undefined;
}

/** The same object for all logs that no line `raftfold: test NAME` separates. They may still be several runs. */
export interface MarkedRun {
  /** The names in its lines. */
  readonly tests: readonly string[];
  /** Whether tests ran in parallel. The run then belongs to one of `tests`, of which the latest comes first. */
  readonly isParallel?: boolean;
}

/** What the numbered lines of one call of `recordLog` show about its process. */
export interface Recorder {
  /** The same for all processes whose lines share files. */
  readonly group: number;
  /** Whether any recorder in those files has lost lines. */
  readonly isInLossyLog: boolean;
  /** Whether some node in those files has several processes that begin empty, or whose beginning is lost. */
  readonly mayHaveRivals: boolean;
  /** Whether lines are known to be missing after its last log. */
  readonly hasLostEnd: boolean;
  /** The times of its first and its last step, also if they are not folded. */
  readonly times?: readonly [first: number | null, last: number | null];
  /** Its first and its last line, and what knows the order of two lines. */
  readonly place: {
    readonly first: number;
    readonly last: number;
    readonly files: { precedes(line: number, other: number): boolean };
  } | null;
}

export function groupOf({ file, recorder }: ProcessLog): number {
  return recorder?.group ?? file;
}

export interface Seam extends Interruption {
  /** The position of the first event after it. */
  readonly position: number;
  /** Whether lines may also be lost at any later place. */
  readonly isEverywhere?: boolean;
}

/** Steps whose nodes are in unknown states, because their header or some steps before them are missing. */
export interface Excerpt {
  readonly file: number;
  readonly events: Events;
  /** Whether they continue a process that has a log. Otherwise they may come from an earlier cluster. */
  readonly isContinuation: boolean;
  readonly run?: MarkedRun | undefined;
}

export interface ProcessLogs {
  readonly logs: readonly ProcessLog[];
  readonly excerpts: readonly Excerpt[];
}

export interface JoinHooks {
  /** The reducer to use. Default: the core's. */
  readonly step: Reducer | undefined;
  /** Called after every {@linkcode EVENTS_PER_CALL} folded events, with the number of them that are merged. */
  readonly onMerged: (events: number) => void;
}

export const EVENTS_PER_CALL = 4_096;

/** Ends a log where it has lost lines. It then resembles that of a process that was killed there. */
export function truncatedAt(log: ProcessLog, position: number): ProcessLogs {
  const events = log.events.slice(0, position);
  const states = new Set(events.map(stateOf));
  const starts = new Map([...log.starts].filter(([, start]) => states.has(start)));
  const seams = log.seams.filter((seam) => seam.position < position);
  return {
    logs: starts.size === 0 ? [] : [{ ...log, starts, events, seams }],
    excerpts: [{ file: log.file, events: log.events.slice(position), isContinuation: true, run: log.run }],
  };
}

export function stateOf({ happened }: LogEvent): Node | null {
  return happened.kind === "state" ? happened.state : null;
}

export function isEmpty({ log, term }: Node): boolean {
  return term === 0 && log.lastIndex === 0;
}

/** Whether a node gets this message only once a write in the message's term is durable. */
export function confirmsWrite(message: Message): message is Message & { readonly term: number } {
  return isSelfAddressed(message) && message.type !== "RequestPreVoteResponse";
}

const hasher = new Hasher();
const payloadHasher = new Hasher();

/** A hash of the data in an append's entries, which the key of a message leaves out. 0 if there is none. */
export function dataDigestOf(message: PeerMessage): number {
  if (message.type !== "Append" || message.entries.every(({ data }) => data.length === 0)) return 0;
  hasher.reset();
  for (const { data } of message.entries) hasher.word(payloadHash(data, payloadHasher).low);
  // Never 0, and small enough for V8 to store without an allocation.
  return hasher.low() >>> 2 | 1;
}
