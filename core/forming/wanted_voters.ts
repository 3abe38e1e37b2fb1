// Which members should vote. Every automatic promotion, demotion and departure of a voter is decided in this file, and
// the leader moves to the result in one change.
//
// Rules that each change one voter block each other: a leaver cannot go beside a dead voter, which in turn is needed to
// keep `expect` voters. The whole set is therefore computed at once, as in Elasticsearch's `Reconfigurator`.
//
// The leader decides which members vote, by these classes:
// - An ephemeral member, which may never return with its data, is young from its join until it has run for 30 s
//   without a restart, and can read the state.
// - All other members are established.
// - A member is dead once it has been silent for one election timeout and ten more seconds. With a long election
//   timeout, a member whose connection has closed is dead after 11 s.
//
// The option `expect` is the expected size of the cluster. The value of the newest ephemeral voter applies, so a deploy
// can change it. The rules are:
// - Members that close leave in one change. Dead ephemeral voters that would block this change are removed with them.
// - The last voter never leaves, because it has the only copy of the state.
// - If `expect` is three or more, and at least that many established members remain, those members keep a majority of
//   the votes. A young member whose vote would end this majority remains a learner. Once there are `2 * expect - 1`
//   voters, even a single new process may therefore have to wait.
// - A new process replaces a dead ephemeral member. Without a new process, the dead member is removed only if it is a
//   learner or there are more than `expect` voters.
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../entry.ts";
import { O } from "../fp_ts.ts";

export interface MemberFacts {
  readonly id: NodeId;
  readonly isVoter: boolean;
  /** Whether the member is a learner that awaits its promotion and has caught up. */
  readonly isPromotable: boolean;
  /** The member's `expect` if it is ephemeral, and otherwise 0. */
  readonly ephemeralExpect: number;
  /** Whether the member is ephemeral, and has yet to show that it keeps running. Any other member is established. */
  readonly isYoung: boolean;
  /** Whether the member is young only because it cannot read the state. */
  readonly isLongRunning: boolean;
  readonly isLeaving: boolean;
  /** A `Silent` member may only be slow. After ten seconds, it counts as `Dead`. */
  readonly health: "Live" | "Silent" | "Dead";
}

type Members = readonly MemberFacts[];

export interface ClusterFacts {
  readonly leader: NodeId;
  /** In ascending order of their ids, and so from the oldest to the newest. */
  readonly members: Members;
  /** Whether the cluster version lets a demoted voter await its next promotion. */
  readonly mayDemote: boolean;
}

/** Why a young learner gets no vote yet. */
export type WhyUnpromoted = { readonly type: "TooManyYoungVoters" } | { readonly type: "BesideSilentVoter" };

/** Fewer voters tolerate no crash anyway, so delaying a newcomer would protect nothing. */
const MIN_PROTECTED_EXPECT = 3;

/** The voters that the cluster should have. They stay as they are if the result would have no live majority. */
export function wantedVoters(cluster: ClusterFacts): Members {
  // Each step takes the voters that the previous step has left.
  const staying = currentVoters(cluster).filter(stays);
  const established = promotable(cluster).filter(({ isYoung }) => !isYoung);
  const promoted = established.reduce(promote, staying);
  const trimmed = demoteYoung(cluster, dropSurplusDead(promoted));
  const admitted = newcomers(cluster).reduce((voters, newcomer) => admit(cluster, voters, newcomer), trimmed);
  const wanted = keepLastLeader(cluster, unblockLeavers(cluster, admitted));
  return isMajority(wanted, isLive) ? wanted : currentVoters(cluster);
}

/**
 * Where too few established members stay, the long-running voters count as established. After a release that cannot read
 * the state, they hold its only copies, so the next release must not outvote them before it has shown that it runs.
 */
export function countLongRunningAsEstablished(cluster: ClusterFacts): ClusterFacts {
  if (isProtected(cluster)) return cluster;
  const members = cluster.members.map((one) => one.isVoter && one.isLongRunning ? { ...one, isYoung: false } : one);
  return { ...cluster, members };
}

/** Whether a member is removed once it has no vote. Any other member remains as a learner. */
export function isDeparting(member: MemberFacts): boolean {
  return member.isLeaving || isRemovablyDead(member);
}

/** The reason against `voters`, which include a young learner. */
export function whyUnpromoted(cluster: ClusterFacts, voters: Members): Option<WhyUnpromoted> {
  if (isProtected(cluster) && !isMajority(voters, isReliable)) return O.some({ type: "TooManyYoungVoters" });
  // A silent ephemeral voter soon answers or can be swapped out. A permanent one may be away for long.
  const hasSilent = voters.some((voter) => isEphemeral(voter) && !isLive(voter));
  const isProven = (voter: MemberFacts): boolean => isLive(voter) && (voter.isVoter || !voter.isYoung);
  // With at most `expect` voters, a dead voter is removed only in exchange for a learner. If this learner were promoted
  // while that voter is merely silent, no learner would be left for the exchange.
  const missesSwap = voters.length > currentVoters(cluster).length && voters.length <= newestExpect(voters);
  return hasSilent && (missesSwap || !isMajority(voters, isProven)) ? O.some({ type: "BesideSilentVoter" }) : O.none;
}

/** The `expect` of the newest ephemeral member, so that a deploy can change it. */
export function newestExpect(members: readonly Pick<MemberFacts, "ephemeralExpect" | "id">[]): number {
  return members.filter(isEphemeral).toSorted((a, b) => b.id - a.id).at(0)?.ephemeralExpect ?? Infinity;
}

/**
 * Whether the established members must keep their majority, which is so if at least `expect` of them stay. The `expect` of
 * an established member is preferred, so that a young one cannot end the protection by expecting more.
 */
function isProtected({ members }: ClusterFacts): boolean {
  const established = members.filter((one) => (one.isVoter || one.isPromotable) && isReliable(one) && stays(one));
  const expect = newestExpect(established.some(isEphemeral) ? established : members);
  return expect >= MIN_PROTECTED_EXPECT && established.length >= expect;
}

/** Silence alone never shrinks the voters below `expect`, or a shrinking minority would end up serving on its own. */
function dropSurplusDead(voters: Members): Members {
  // A dead voter cannot raise `expect`, or it would keep its own vote for good.
  const expect = Math.min(newestExpect(voters), newestExpect(voters.filter((voter) => !isRemovablyDead(voter))));
  return dropUntil(voters, voters.filter(isRemovablyDead), ({ length }) => length <= expect);
}

/** Established voters keep their majority when some of them leave. Where they had none, no vote is taken back. */
function demoteYoung(cluster: ClusterFacts, voters: Members): Members {
  const hadMajority = isMajority(currentVoters(cluster), ({ isYoung }) => !isYoung);
  if (!cluster.mayDemote || !hadMajority || !isProtected(cluster)) return voters;
  // Silent voters lose their votes first, and then the newest ones.
  const young = voters.filter(({ id, isYoung }) => isYoung && id !== cluster.leader)
    .toSorted((a, b) => Number(isLive(a)) - Number(isLive(b)) || b.id - a.id);
  return dropUntil(voters, young, (rest) => isMajority(rest, ({ isYoung }) => !isYoung));
}

/** A learner takes the place of a dead voter if there is one, whatever `expect` says. */
function promote(voters: Members, learner: MemberFacts): Members {
  return [...without(voters, voters.find(isRemovablyDead)), learner];
}

/** Promotes a young learner, unless there is a reason against it. */
function admit(cluster: ClusterFacts, voters: Members, newcomer: MemberFacts): Members {
  const promoted = promote(voters, newcomer);
  return O.isNone(whyUnpromoted(cluster, promoted)) ? promoted : voters;
}

/**
 * A leaving member exits at its deadline even if it is still a voter, so its removal takes precedence over the other rules.
 * Until the remaining voters have a live majority, this drops dead voters, then promotes young learners, and as a last
 * resort lets leaving members keep their votes, the leader first.
 */
function unblockLeavers(cluster: ClusterFacts, voters: Members): Members {
  const leavers = currentVoters(cluster).filter(({ isLeaving }) => isLeaving)
    .toSorted((a, b) => Number(b.id === cluster.leader) - Number(a.id === cluster.leader));
  if (leavers.length === 0) return voters;
  const canCommit = (voters: Members): boolean => isMajority(voters, isLive);
  // Protected voters that are only slow must not be outvoted. If they are dead, the protection ends before the deadline.
  const waiting = isProtected(cluster) ? [] : newcomers(cluster).filter((newcomer) => !voters.includes(newcomer));
  let result = dropUntil(voters, voters.filter(isRemovablyDead), canCommit);
  for (const candidate of [...waiting, ...leavers.filter(isLive)]) {
    if (!canCommit(result)) result = [...result, candidate];
  }
  return result;
}

/** Leadership can be transferred only to a voter, so a leaving leader stays while its successor is being promoted. */
function keepLastLeader({ leader, members }: ClusterFacts, voters: Members): Members {
  const hasSuccessor = voters.some((voter) => voter.isVoter && isLive(voter));
  return hasSuccessor ? voters : [...voters, ...members.filter(({ id }) => id === leader)];
}

/** Removes the `candidates` from `voters` in order, until `isDone` holds for the rest. */
function dropUntil(voters: Members, candidates: Members, isDone: (rest: Members) => boolean): Members {
  return candidates.reduce((rest, candidate) => isDone(rest) ? rest : without(rest, candidate), voters);
}

function without(voters: Members, dropped: MemberFacts | undefined): Members {
  return voters.filter((voter) => voter !== dropped);
}

function currentVoters({ members }: ClusterFacts): Members {
  return members.filter(({ isVoter }) => isVoter);
}

function promotable({ members }: ClusterFacts): Members {
  return members.filter((member) => member.isPromotable && !member.isVoter && stays(member));
}

/** The young learners that could be promoted. */
function newcomers(cluster: ClusterFacts): Members {
  return promotable(cluster).filter(({ isYoung }) => isYoung);
}

function isMajority(voters: Members, counts: (voter: MemberFacts) => boolean): boolean {
  return 2 * voters.filter(counts).length > voters.length;
}

const stays = ({ isLeaving }: MemberFacts): boolean => !isLeaving;
const isLive = ({ health }: MemberFacts): boolean => health === "Live";
const isEphemeral = ({ ephemeralExpect }: Pick<MemberFacts, "ephemeralExpect">): boolean => ephemeralExpect > 0;
const isReliable = ({ health, isYoung }: MemberFacts): boolean => !isYoung && health !== "Dead";
const isRemovablyDead = (member: MemberFacts): boolean => isEphemeral(member) && member.health === "Dead";
