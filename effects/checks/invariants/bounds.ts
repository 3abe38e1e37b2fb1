// Checks that a node's logs, queues and windows stay bounded.
import type { Inflights } from "../../../core/inflights.ts";
import type { Common, Leader, Node } from "../../../core/node.ts";
import type { Status } from "../../runtime/node/contract/raft_node.ts";
import { type Check, type Stepped, violated } from "./check.ts";

/** Upper limits for a node's queues. An omitted limit is not checked. */
export interface Bounds {
  /** The maximum number of log entries after the snapshot. */
  readonly logLength?: number;
  /** The maximum number of committed but unapplied entries. */
  readonly unapplied?: number;
  /** The maximum number of uncommitted entries. */
  readonly uncommitted?: number;
  /** The maximum number of pending reads. */
  readonly reads?: number;
  /** The maximum number of client requests awaiting a reply. */
  readonly waiting?: number;
}

type LogLimits = Required<Pick<Bounds, "logLength" | "unapplied" | "uncommitted">>;

const NAME = "Every queue has an end";

/** Windows and backlogs stay within the options of each node, and within `bounds`. */
export function queuesEnd(bounds: Bounds = {}): Check {
  const { logLength = Infinity, unapplied = Infinity, uncommitted = Infinity, reads = Infinity } = bounds;
  const logLimits: LogLimits = { logLength, unapplied, uncommitted };
  return {
    name: NAME,
    started: (_host, node) => checkLog(node, logLimits),
    stepped(step) {
      const { before, after, message } = step;
      if (message.type === "Compact") checkCompaction(step, message.index);
      if (after === before) return;
      if (after.log !== before.log || after.commit !== before.commit) checkLog(after, logLimits);
      if (after.heldReads !== before.heldReads) checkReads(after, reads);
      if (after.role === "leader" && after.own !== before.own) checkLeader(before, after, reads);
    },
  };
}

function checkLog(node: Node, limits: LogLimits): void {
  const { log, commit, applied } = node;
  const unapplied = unappliedCount(commit, applied, log.snapshot.index);
  assertWithinLimit(node, "entries in its log", log.length, limits.logLength);
  assertWithinLimit(node, "committed entries to apply", unapplied, limits.unapplied);
  assertWithinLimit(node, "uncommitted entries", log.last.index - commit, limits.uncommitted);
}

/** A request to compact the log must succeed or report a fault. Otherwise the log would grow unnoticed. */
function checkCompaction({ host, after: { log }, outbox }: Stepped, index: number): void {
  if (log.snapshot.index >= index || outbox.some(({ type }) => type === "Fault")) return;
  violated(NAME, `node ${host.id} was asked to compact up to index ${index}, but its log still starts at ${log.first}`);
}

function checkReads(node: Node, maxReads: number): void {
  const pending = node.role === "leader" ? node.own.reads.pending.length : 0;
  assertWithinLimit(node, "reads", node.heldReads.length + pending, maxReads);
}

/** Checks the parts of a leader's state that the step has changed, which for a new leader is all of them. */
function checkLeader(before: Node, leader: Leader, maxReads: number): void {
  const { own, options } = leader;
  const old = before.role === "leader" ? before.own : null;
  if (own.reads !== old?.reads) checkReads(leader, maxReads);
  // A single proposal may exceed the limit, but no further proposal may be accepted after it.
  const hasAddedToBacklog = old !== null && old.uncommittedSize > 0 && own.uncommittedSize > old.uncommittedSize;
  if (hasAddedToBacklog) {
    assertWithinLimit(leader, "bytes of proposals", own.uncommittedSize, options.maxUncommittedSize);
  }
  if (own.progress === old?.progress) return;
  for (const progress of own.progress) {
    if (progress.state === "replicate") checkWindow(leader, progress.inflights);
  }
}

/** Throws a `Violation` if a running node's status exceeds `bounds`. */
export function judgeStatus(status: Status, bounds: Bounds): void {
  assertWithinLimit(status, "pending requests", status.waiting, bounds.waiting ?? Infinity);
  assertWithinLimit(status, "entries in its log", status.last - status.first + 1, bounds.logLength ?? Infinity);
  const { applied, commit, first } = status;
  assertWithinLimit(
    status,
    "committed entries to apply",
    unappliedCount(commit, applied, first - 1),
    bounds.unapplied ?? Infinity,
  );
}

// Entries covered by a snapshot are not held in memory or applied individually.
function unappliedCount(commit: number, applied: number, snapshot: number): number {
  return commit - Math.max(applied, snapshot);
}

/** Checks the window of appends that a leader has sent to one peer, and that are not acknowledged yet. */
function checkWindow(leader: Leader, { count, bytes, front, back }: Inflights): void {
  const { maxInflightMsgs, maxInflightBytes } = leader.options;
  assertWithinLimit(leader, "messages in flight to a peer", count, maxInflightMsgs);
  // The last message may exceed the limit. If it is not at the head of a list, it was checked when it was added.
  const last = back ?? (count === 1 ? front : null);
  if (last !== null && count > 1 && bytes - last.bytes >= maxInflightBytes) {
    violated(NAME, `node ${leader.id} sent more to a peer that already had ${bytes - last.bytes} bytes in flight`);
  }
}

function assertWithinLimit({ id }: Pick<Common, "id">, what: string, amount: number, max: number): void {
  if (amount > max) violated(NAME, `node ${id} holds ${amount} ${what}; the limit is ${max}`);
}
