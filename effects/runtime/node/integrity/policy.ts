/**
 * The pure decisions behind integrity checks: when to check, which replica differs, and which votes are safe.
 *
 * @module
 */
import type { EntryId, NodeId } from "../../../../core/entry.ts";
import type { PeerMessage } from "../../../../core/message.ts";
import { stillLost } from "../../storage/log/log_metadata.ts";
import type { Persist } from "../../../../core/outbox.ts";

/** A node's recent digests by log index. */
export type Digests = ReadonlyMap<number, string>;

export interface Divergence {
  readonly index: number;
  /** The nodes that agree and include a majority of the voters. Empty if there is no such group. */
  readonly majority: readonly NodeId[];
  /** All other nodes that have a digest at `index`. */
  readonly differing: readonly NodeId[];
}

/** Checks may take at most this share of the time. */
const MAX_DUTY = 0.01;

/**
 * Stretches the check period for a large state. It is a power-of-two multiple of `baseMs`, so that nodes with different
 * periods still check at common log times.
 */
export function checkPeriodMs(baseMs: number, lastDurationMs: number): number {
  return baseMs * 2 ** Math.max(0, Math.ceil(Math.log2(lastDurationMs / MAX_DUTY / baseMs)));
}

/** Whether log time enters a new period. That happens at the same index on every node, without any coordination. */
export function crossesPeriod(from: number, to: number, periodMs: number): boolean {
  return Math.floor(from / periodMs) !== Math.floor(to / periodMs);
}

/** Finds the latest index at which replicas differ, preferring one at which a majority agrees. */
export function findDivergence(reports: ReadonlyMap<NodeId, Digests>, voters: readonly NodeId[]): Divergence | null {
  const indexes = new Set([...reports.values()].flatMap((digests) => [...digests.keys()]));
  let undecided: Divergence | null = null;
  for (const index of [...indexes].sort((a, b) => b - a)) {
    const digestOf = (id: NodeId) => reports.get(id)?.get(index);
    const nodes = [...reports.keys()].filter((id) => digestOf(id) !== undefined).sort((a, b) => a - b);
    const groups = [...new Set(nodes.map(digestOf))].map((digest) => nodes.filter((id) => digestOf(id) === digest));
    if (groups.length === 1) continue;
    const majority = groups.find((group) => 2 * group.filter((id) => voters.includes(id)).length > voters.length);
    if (majority !== undefined) return { index, majority, differing: nodes.filter((id) => !majority.includes(id)) };
    undecided ??= { index, majority: [], differing: nodes };
  }
  return undecided;
}

/**
 * Whether a node whose log once reached `lost` must ignore `message`. Voting for a candidate without those entries could
 * elect a leader that lacks a committed write.
 */
export function isUnsafeVoteRequest(message: PeerMessage, lost: EntryId): boolean {
  return (message.type === "RequestVote" || message.type === "RequestPreVote") &&
    stillLost(lost, message.last) !== null;
}

/**
 * Removes the votes that a node casts for itself. After losing its log, a node may fall back to an old configuration in
 * which it is the only voter, and would win an election without contacting any peer.
 */
export function withoutOwnVotes(persist: Persist): Persist {
  const then = persist.then.filter((message) =>
    (message.type !== "RequestVoteResponse" && message.type !== "RequestPreVoteResponse") || message.to !== message.from
  );
  return { ...persist, then };
}
