// When a leader may change the voters, whether forming or an operator asks for it: a learner must have caught up, and
// the new voters must be able to commit.
import { isVoter, positionOf } from "../configuration.ts";
import type { NodeId } from "../entry.ts";
import type { Leader, Node } from "../node.ts";
import { majority } from "../quorum.ts";

/**
 * A learner is promoted once it lags by at most this many entries or this much time (thesis §4.2.1). Under load, a
 * distant learner always lacks the entries of one round trip. The time exceeds the timeout of the readiness check.
 */
const MAX_PROMOTION_LAG = { entries: 64, ms: 1_000 };

/** A slow voter can keep up for a moment, so one that was reported unhealthy counts as such for this long. */
const UNHEALTHY_MEMORY_MS = 5_000;

/** What a leader has seen since it has had a learner. */
export interface History {
  /** Its commit indexes within the permitted lag, oldest first. */
  readonly commits: readonly { readonly at: number; readonly index: number }[];
  /** When each member was last unhealthy, if that still counts. */
  readonly unhealthyAt: ReadonlyMap<NodeId, number>;
}

export const NO_HISTORY: History = { commits: [], unhealthyAt: new Map() };

/** Records the leader's commit index and its unhealthy peers, and forgets what is too old to matter. */
export function tickHistory({ commits, unhealthyAt }: History, node: Node, now: number): History {
  if (node.role !== "leader" || node.configuration.learners.length === 0) return NO_HISTORY;
  const recentCommits = commits.filter(({ at }) => now - at <= MAX_PROMOTION_LAG.ms);
  const recentlyUnhealthy = new Map([...unhealthyAt].filter(([, at]) => now - at <= UNHEALTHY_MEMORY_MS));
  for (const { healthy, peer } of node.election.peers) {
    if (!healthy) recentlyUnhealthy.set(peer, now);
  }
  return { commits: [...recentCommits, { at: now, index: node.commit }], unhealthyAt: recentlyUnhealthy };
}

export interface Promotion {
  readonly id: NodeId;
  /** The learner's applied index, if it has reported one. */
  readonly applied: number | undefined;
  /** The voters after the change that includes this promotion. */
  readonly voters: readonly NodeId[];
  /** Whether to promote the learner even if writes may then stall. */
  readonly isForced: boolean;
}

export function mayPromote(leader: Leader, history: History, promotion: Promotion): boolean {
  return hasCaughtUp(leader, history, promotion.id) &&
    (promotion.isForced || !wouldStallQuorum(leader, history, promotion));
}

/** A learner must have acknowledged something: with a short log, an absent one would also be within the lag limit. */
export function hasCaughtUp(leader: Leader, history: History, id: NodeId): boolean {
  const match = matchOf(leader, id);
  return match > 0 && (match >= leader.commit - MAX_PROMOTION_LAG.entries || !lags(leader, history, id));
}

/**
 * Whether a learner is still loading its snapshot or lacks the entries since, and would have to stand in for an
 * unhealthy voter. It accepts entries only until its backlog is full, and writes would then stop.
 */
function wouldStallQuorum(
  leader: Leader,
  history: History,
  { applied = Infinity, id, voters }: Promotion,
): boolean {
  const { configuration, election, log } = leader;
  // A voter that receives nothing may still send, so it must also have acknowledged a recent entry.
  const isUnhealthy = (voter: NodeId): boolean =>
    history.unhealthyAt.has(voter) || election.peers.some(({ healthy, peer }) => peer === voter && !healthy) ||
    lags(leader, history, voter);
  const unhealthy = voters.filter((voter) => isVoter(configuration, voter) && isUnhealthy(voter)).length;
  const isBehind = applied < log.snapshot.index || lags(leader, history, id);
  const healthyWithoutLearner = voters.length - 1 - unhealthy;
  return isBehind && unhealthy > 0 && healthyWithoutLearner < majority(voters.length);
}

/** Whether a member lacks an entry that was committed `MAX_PROMOTION_LAG.ms` ago. */
function lags(leader: Leader, history: History, id: NodeId): boolean {
  return matchOf(leader, id) < (history.commits.at(0)?.index ?? leader.commit);
}

/** The highest index that a member has acknowledged, or 0 if it is not in the configuration. */
function matchOf({ configuration, own }: Leader, id: NodeId): number {
  const position = positionOf(configuration, id);
  return position < 0 ? 0 : own.progress[position].match;
}

/** Whether a majority of the voters `after` a change is live. A change that keeps the voters always passes. */
export function keepsLiveQuorum(
  before: readonly NodeId[],
  after: readonly NodeId[],
  isLive: (id: NodeId) => boolean,
): boolean {
  const isUnchanged = after.length === before.length && after.every((id) => before.includes(id));
  return isUnchanged || after.filter(isLive).length >= majority(after.length);
}
