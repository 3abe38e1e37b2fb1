// When a leader may change the voters, whether forming or an operator asks for it: a learner must have caught up, and the
// new voters must be able to commit.
import { isVoter, positionOf } from "../configuration.ts";
import type { NodeId } from "../entry.ts";
import type { Leader, Node } from "../node.ts";
import { majority } from "../quorum.ts";

/**
 * A learner is promoted once it lags by at most this many entries or this much time (thesis §4.2.1). Under load, a distant
 * learner always lacks the entries of one round trip. The time exceeds the timeout of the readiness check.
 */
const MAX_PROMOTION_LAG = { entries: 64, ms: 1_000 };

/** A leader's commit indexes within that time, oldest first. */
export type RecentCommits = readonly { readonly at: number; readonly index: number }[];

export function noteCommit(commits: RecentCommits, node: Node, at: number): RecentCommits {
  if (node.role !== "leader" || node.configuration.learners.length === 0) return [];
  return [...commits.filter((old) => at - old.at <= MAX_PROMOTION_LAG.ms), { at, index: node.commit }];
}

export interface Promotion {
  readonly id: NodeId;
  /** The learner's applied index, if it has reported one. */
  readonly applied: number | undefined;
  /** The voters after the change that includes this promotion. */
  readonly voters: readonly NodeId[];
  readonly isForced: boolean;
}

export function mayPromote(leader: Leader, commits: RecentCommits, promotion: Promotion): boolean {
  return hasCaughtUp(leader, commits, promotion.id) &&
    (promotion.isForced || !wouldStallQuorum(leader, commits, promotion));
}

/** A learner must have acknowledged something: with a short log, an absent one would also be within the lag limit. */
export function hasCaughtUp(leader: Leader, commits: RecentCommits, id: NodeId): boolean {
  const match = matchOf(leader, id);
  return match > 0 && (match >= leader.commit - MAX_PROMOTION_LAG.entries || !lags(leader, commits, id));
}

/**
 * Whether a learner is still loading its snapshot or lacks the entries since, and would have to stand in for an
 * unhealthy voter. It accepts entries only until its backlog is full, and writes would then stop.
 */
function wouldStallQuorum(
  leader: Leader,
  commits: RecentCommits,
  { applied = Infinity, id, voters }: Promotion,
): boolean {
  const { configuration, election, log } = leader;
  // A voter that receives nothing may still send, so it must also have acknowledged a recent entry.
  const isUnhealthy = (voter: NodeId): boolean =>
    election.peers.some(({ healthy, peer }) => peer === voter && !healthy) || lags(leader, commits, voter);
  const unhealthy = voters.filter((voter) => isVoter(configuration, voter) && isUnhealthy(voter)).length;
  const isBehind = applied < log.snapshot.index || lags(leader, commits, id);
  return isBehind && unhealthy > 0 && voters.length - 1 - unhealthy < majority(voters.length);
}

function lags(leader: Leader, commits: RecentCommits, id: NodeId): boolean {
  return matchOf(leader, id) < (commits.at(0)?.index ?? leader.commit);
}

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
