// A node's state as the viewer displays it: plain data that the worker can post to the page, with only a window of the log.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { Log } from "../../../core/log.ts";
import type { Node } from "../../../core/node.ts";
import type { RoleName } from "../../../core/outbox.ts";
import type { Progress } from "../../../core/progress.ts";
import { describeConfiguration } from "../../describe/describe.ts";

/** A node's state after a step, as the page displays it. */
export interface NodeView {
  readonly id: NodeId;
  /** Whether the node is running. A stopped node shows its last state. */
  readonly running: boolean;
  /** Set if no recording shows the node at this time. Its other fields are then from another time. */
  readonly isUnrecorded?: true;
  readonly role: RoleName;
  readonly term: number;
  readonly vote: NodeId | null;
  readonly lead: NodeId | null;
  readonly commit: number;
  readonly applied: number;
  /** The last durable index. */
  readonly stable: number;
  /** The snapshot position, which precedes the first log entry. */
  readonly snapshot: { readonly index: number; readonly term: number };
  /** The position of the last log entry. */
  readonly last: { readonly index: number; readonly term: number };
  /** The terms of the entries that are shown, from {@linkcode LogWindow.from} on; 0 where there is none. */
  readonly log: readonly number[];
  /** The types of entries other than commands, by index. */
  readonly special: Readonly<Record<number, string>>;
  /** The visible indexes that the step appended, overwrote, truncated or committed. */
  readonly marked: readonly number[];
  /** The formatted configuration, or "" if it has no voters. */
  readonly configuration: string;
  /** A candidate's votes so far. */
  readonly votes: readonly { readonly from: NodeId; readonly granted: boolean }[];
  /** A leader's progress for each member. */
  readonly progress: readonly ProgressView[];
  /** The names of the fields that the step changed. */
  readonly changed: readonly string[];
}

/** A leader's replication progress for one member. */
export interface ProgressView {
  readonly id: NodeId;
  readonly match: number;
  readonly next: number;
  readonly state: Progress["state"];
}

/** The range of log indexes that is shown. */
export interface LogWindow {
  readonly from: number;
  readonly count: number;
}

/** The last `max` indexes or fewer, ending with the longest log. */
export function logWindow(nodes: Iterable<Node>, max: number): LogWindow {
  let first = Infinity;
  let last = 0;
  for (const { log } of nodes) {
    first = Math.min(first, log.first);
    last = Math.max(last, log.last.index);
  }
  const from = Math.max(1, last - max + 1, Math.min(first - 1, last));
  return { from, count: Math.max(0, last - from + 1) };
}

/** `changed` and `marked` highlight what the selected step did to this node. */
export function nodeView(
  node: Node,
  window: LogWindow,
  changed: readonly string[] = [],
  marked: readonly number[] = [],
): NodeView {
  const log: number[] = [];
  const special: Record<number, string> = {};
  for (let index = window.from; index < window.from + window.count; index++) {
    const term = termAtIndex(node.log, index);
    log.push(term);
    if (term > 0 && node.log.at(index).type !== "normal") special[index] = node.log.at(index).type;
  }
  return {
    id: node.id,
    running: true,
    role: node.role,
    term: node.term,
    vote: O.toNullable(node.vote),
    lead: O.toNullable(node.lead),
    commit: node.commit,
    applied: node.applied,
    stable: node.stable,
    snapshot: { index: node.log.snapshot.index, term: node.log.snapshot.term },
    last: { index: node.log.last.index, term: node.log.last.term },
    log,
    special,
    marked,
    configuration: node.configuration.voters.length === 0 ? "" : describeConfiguration(node.configuration),
    votes: node.role === "candidate" || node.role === "preCandidate" ? node.own : [],
    progress: node.role === "leader"
      ? node.own.progress.map((progress, at) => progressView(node.configuration.members[at], progress))
      : [],
    changed,
  };
}

function progressView(id: NodeId, { match, next, state }: Progress): ProgressView {
  return { id, match, next, state };
}

const FIELDS = ["role", "term", "vote", "lead", "commit", "applied", "stable", "log", "configuration"] as const;

/** The term of the entry at `index`; 0 if the log does not hold it. */
function termAtIndex(log: Log, index: number): number {
  return index >= log.first && index <= log.last.index ? log.termAt(index) : 0;
}

export function markedEntries(before: Node, after: Node, { count, from }: LogWindow): readonly number[] {
  return Array.from({ length: count }, (_, i) => from + i).filter((index) => {
    if (index > before.commit && index <= after.commit) return true;
    // Compaction does not count as a change to an entry.
    return index > after.log.snapshot.index && termAtIndex(before.log, index) !== termAtIndex(after.log, index);
  });
}

export function changedFields(before: Node, after: Node): readonly string[] {
  return FIELDS.filter((field) => {
    if (field === "vote" || field === "lead") return O.toNullable(before[field]) !== O.toNullable(after[field]);
    return before[field] !== after[field];
  });
}
