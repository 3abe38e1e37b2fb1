// Hints about why the last leader of a log does not replicate or commit.
//
// `leader_progress.ts` counts the signs of a stall. Each function here looks for one pattern in those counts, and the
// first pattern that fits a follower, or the commit index, becomes its hint. A quote of line 0 is not shown.
import type { NodeId } from "../../../../core/entry.ts";
import { FORMATS } from "../../events/format_traits.ts";
import type { Reign } from "./campaigns.ts";
import { groupBy } from "../../../base/group_by.ts";
import { type Finder, hasFailed, hasWaited, isDefaultLog, majorityOf, type NumberedGroup } from "./hint.ts";
import { type FoundHint, type Loss, LOSSES } from "./hint_facts.ts";
import { nodesIn } from "./kinds/row.ts";
import type { Streak } from "./streak.ts";
import { type Follower, LeaderProgress, type Shorter } from "./leader_progress.ts";

/** The number of repetitions that a hint needs. A failed test is known to have a problem, so fewer are enough. */
const MIN_REPETITIONS = {
  failedTest: 3,
  /** For rejections, snapshots and idle heartbeats, in any other run. */
  retries: 8,
  /** For missing answers and missing commits, in any other run. */
  waits: 12,
};
/** The failed calls or fruitless responses that show an outage. `slow` applies where each one stands for a long wait. */
const MIN_OUTAGE_SIGNS = { slow: 5, other: 20 };

/** The leader and one of its followers. */
interface Link {
  readonly leader: LeaderProgress;
  readonly group: NumberedGroup;
  readonly follower: Follower;
  /** The ids of both, as the facts of a hint have them. */
  readonly ids: { readonly leader: NodeId; readonly node: NodeId };
  /** The follower, as a quote names it. */
  readonly name: string;
}

export function replicationFinders(group: NumberedGroup, reigns: readonly Reign[]): readonly Finder[] {
  const reign = reigns.at(-1);
  if (reign === undefined || group.played.has(reign.leader)) return [];
  const leader = new LeaderProgress(group, reign.leader, reign.term, reign.line);
  return [{
    take: (event) => event.line >= reign.line ? leader.take(event) : leader.countEarlyResponse(event),
    finish: () => diagnose(leader),
  }];
}

function diagnose(leader: LeaderProgress): readonly FoundHint[] {
  if (leader.hasSteppedDown) return [];
  const { group } = leader;
  const followers = [...leader.followers].filter(([id, { failedCalls }]) =>
    failedCalls.count > 0 || !group.played.has(id)
  );
  if (followers.length === 0) return [];

  const ofFollowers = followers.flatMap(([node, follower]) =>
    diagnoseFollower({ leader, group, follower, ids: { leader: leader.id, node }, name: nodesIn(group, node) }) ?? []
  );
  // Rejections of an acknowledged index count as a kind of their own.
  const byKind = groupBy(
    ofFollowers,
    ({ facts }) => "sinceAccepted" in facts && facts.sinceAccepted ? "lost" : facts.kind,
  );
  const firstOfEachKind = [...byKind.values()].map(([first]) => first);

  const ofCommit = diagnoseCommit(leader, followers.map(([, follower]) => follower));
  const isRedundant = ofCommit?.facts.kind === "followers-unreachable" && ofFollowers.length > 0;
  return ofCommit === null || isRedundant ? firstOfEachKind : [ofCommit, ...firstOfEachKind];
}

function minRepetitions(group: NumberedGroup, kind: "retries" | "waits"): number {
  return hasFailed(group) ? MIN_REPETITIONS.failedTest : MIN_REPETITIONS[kind];
}

/** In the Raft paper, a leader need not retry or announce a commit before its next heartbeat. */
function waitsForHeartbeat({ format }: NumberedGroup): boolean {
  return FORMATS[format].hasWholeCalls === true;
}

// ---- One follower ----

function diagnoseFollower(link: Link): FoundHint | null {
  return findRepeatedRejections(link) ?? findRepeatedSnapshots(link) ?? findIdleLeader(link) ??
    findIgnoredRejection(link) ?? findUnansweredRequests(link) ?? findNeglect(link) ?? findUnreachableFollower(link);
}

/** Whether the follower has lacked an entry for half an election timeout, while no message was lost. */
function isNeglected({ follower, group: { lossless }, leader }: Link): boolean {
  if (lossless === undefined || follower.match >= leader.lastIndex) return false;
  return 2 * (leader.now - follower.neglectedSince) >= lossless.timeoutMs;
}

function findRepeatedRejections(link: Link): FoundHint | null {
  const { follower, group, ids, name } = link;
  const repeats = group.lossless ? follower.allRejections : follower.repeats;
  if (repeats.count < minRepetitions(group, "retries")) return null;
  // A leader may have gone back correctly, and then have stopped, or turned to snapshots.
  if (isNeglected(link) || (group.lossless && findRepeatedSnapshots(link) !== null)) return null;

  const { match, matchLine } = follower;
  const prev = group.lossless ? follower.lowestRejected : follower.prev;
  const isAcknowledged = prev > 0 && prev <= match;
  const lineIfTruncating = (request: Shorter | null): number =>
    isAcknowledged && request !== null && request.end < prev && request.line > follower.matchedLine ? request.line : 0;
  const snapshotLine = lineIfTruncating(follower.shorterSnapshot);
  const shorterLine = lineIfTruncating(follower.shorterAppend);
  const hasHappened: Record<Loss, boolean> = {
    crash: group.facts !== undefined && group.mayRestart(ids.node, matchLine, repeats.last),
    compaction: group.compacts(ids.node, matchLine, repeats.last),
    snapshot: snapshotLine > 0,
    shorterAppend: shorterLine > 0,
  };
  const sinceAccepted = isAcknowledged ? LOSSES.filter((loss) => hasHappened[loss]) : null;
  return {
    facts: { kind: "appends-rejected", ...ids, prev, count: repeats.count, sinceAccepted, hasAnyAccepted: match > 0 },
    quotes: [
      [isAcknowledged ? matchLine : 0, `${name} acknowledges index ${match}`],
      [snapshotLine, `${name} gets a snapshot that ends earlier`],
      [shorterLine, `${name} accepts an append that ends earlier`],
      [repeats.first, "the leader retries"],
      [repeats.last, "it retries again"],
      [follower.openRejection, `${name} rejects the append`],
    ],
  };
}

function findRepeatedSnapshots({ follower, group, ids }: Link): FoundHint | null {
  const snapshots = group.lossless ? follower.allSnapshots : follower.snapshots;
  if (snapshots.count < minRepetitions(group, "retries")) return null;
  // `follower.snapshots` does not count the first copy.
  const count = group.lossless ? snapshots.count : snapshots.count + 1;
  const answer = follower.match >= follower.snapshotIndex ? { isAnswered: true, isAckTooLow: false } : {};
  return {
    facts: { kind: "snapshot-repeated", ...ids, count, ...answer },
    quotes: [[snapshots.first, "a snapshot is repeated"], [snapshots.last, "and again"]],
  };
}

/** The follower lags and answers heartbeats, but the leader sends it no entries. */
function findIdleLeader({ follower, group, ids, leader, name }: Link): FoundHint | null {
  const { idle, match, matchLine } = follower;
  const minCount = hasFailed(group) && !waitsForHeartbeat(group) ? 1 : minRepetitions(group, "retries");
  if (idle.count < minCount) return null;
  return {
    facts: {
      kind: "lagging-follower",
      ...ids,
      lastIndex: leader.lastIndex,
      answersHeartbeats: true,
      hasRejected: false,
    },
    quotes: [
      [matchLine, `${name} acknowledges index ${match}`],
      [leader.lastIndexLine, `the leader has index ${leader.lastIndex}`],
      [idle.last, `${name} answers a heartbeat, and no append follows`],
    ],
  };
}

/** The test ends after a rejection, although the leader should have retried at once. */
function findIgnoredRejection({ follower, group, ids, leader, name }: Link): FoundHint | null {
  const { appendLine, match, openRejection, unanswered } = follower;
  if (!hasFailed(group) || waitsForHeartbeat(group)) return null;
  if (openRejection === 0 || match >= leader.lastIndex || unanswered.count > 0) return null;
  return {
    facts: {
      kind: "lagging-follower",
      ...ids,
      lastIndex: leader.lastIndex,
      answersHeartbeats: false,
      hasRejected: true,
      latest: { kind: "append", isAcknowledged: false },
    },
    quotes: [[appendLine, "the leader's last append"], [openRejection, `${name} rejects it`]],
  };
}

function findUnansweredRequests({ follower, group, ids, leader }: Link): FoundHint | null {
  const minCount = minRepetitions(group, "waits");
  if (follower.answeredBeats >= minCount) {
    const { count, first, last } = follower.unansweredAppends;
    return {
      facts: { kind: "unanswered-requests", ...ids, count, answersHeartbeats: true },
      quotes: [[first, "the first unanswered append"], [last, "the last one"]],
    };
  }

  // Appends come in bursts, so only heartbeats show that time passes.
  const { unanswered } = follower;
  const { count } = leader.sendsHeartbeats ? follower.unansweredBeats : unanswered;
  const mayBeInFlight = !hasFailed(group) && count <= 2 * follower.maxResponsesInRow;
  if (Math.min(count, follower.missingResponses) < minCount || mayBeInFlight) return null;
  return {
    facts: { kind: "unanswered-requests", ...ids, count: unanswered.count, answersHeartbeats: false },
    quotes: [[unanswered.first, "the first unanswered message"], [unanswered.last, "the last one"]],
  };
}

function findNeglect(link: Link): FoundHint | null {
  if (!isNeglected(link)) return null;
  const { follower, ids, leader: { lastIndex, lastIndexLine }, name } = link;
  const hasRejected = follower.openRejection > 0;
  return {
    facts: { kind: "lagging-follower", ...ids, lastIndex, answersHeartbeats: false, hasRejected },
    quotes: [
      [lastIndexLine, `the leader has index ${lastIndex}`],
      [follower.appendLine, `the leader's last append to ${name}`],
      [follower.lastResponseLine, `the last response of ${name}`],
    ],
  };
}

function findUnreachableFollower({ follower: { failedCalls }, group, ids }: Link): FoundHint | null {
  if (failedCalls.count < (isDefaultLog(group) ? MIN_OUTAGE_SIGNS.slow : MIN_OUTAGE_SIGNS.other)) return null;
  return {
    facts: { kind: "unreachable-follower", ...ids, count: failedCalls.count },
    quotes: [[failedCalls.first, "the first failure"], [failedCalls.last, "the last one"]],
  };
}

// ---- The commit index ----

function diagnoseCommit(leader: LeaderProgress, followers: readonly Follower[]): FoundHint | null {
  // Every hint here says that the commit index is behind, which an uncertain index base cannot show for one entry.
  if (leader.group.isCommitAmbiguous && leader.commit > 0 && leader.commit + 1 >= leader.lastIndex) return null;
  return findMissingOwnEntry(leader, followers) ?? findStalledCommit(leader, followers) ??
    findMissingQuorum(leader, followers) ?? findUnsentProposal(leader, followers);
}

function longest(streaks: readonly Streak[]): Streak {
  return streaks.reduce((a, b) => b.count > a.count ? b : a);
}

/** A leader cannot commit before it has an entry of its own term. */
function findMissingOwnEntry(leader: LeaderProgress, followers: readonly Follower[]): FoundHint | null {
  if (leader.ownIndex !== Infinity) return null;
  const { commit, group, lastIndex } = leader;
  const hasResponses = followers.some(({ lastResponseLine }) => lastResponseLine > 0);
  const needsEmptyEntry = hasFailed(group) && hasResponses && FORMATS[group.format].needsEmptyEntry;
  const waiting = longest(followers.map(({ sinceProgress }) => sinceProgress));
  if (!needsEmptyEntry && waiting.count < minRepetitions(group, "waits")) return null;

  const uncommitted = commit < lastIndex ? lastIndex : null;
  return {
    facts: { kind: "no-entry-of-term", leader: leader.id, term: leader.term, uncommitted },
    quotes: [[leader.firstLine, "it acts as leader"], [leader.lastIndexLine, `its log ends at index ${lastIndex}`]],
  };
}

/** A majority has acknowledged an entry of the leader's term, and the leader does not commit it. */
function findStalledCommit(leader: LeaderProgress, followers: readonly Follower[]): FoundHint | null {
  const { commit, group, ownIndex, replicated } = leader;
  // If the voters may have changed, the size of a majority is unknown.
  if (group.voters === null || group.nodes.length <= 2) return null;
  if (replicated < ownIndex || replicated <= commit) return null;

  const stale = longest(followers.map(({ staleCommits }) => staleCommits));
  const isSettled = hasFailed(group) && !waitsForHeartbeat(group) &&
    followers.every(({ unanswered }) => unanswered.count === 0);
  // A handler logs its response even if that never arrives.
  const minStale = waitsForHeartbeat(group) && !hasWaited(group)
    ? MIN_REPETITIONS.waits
    : minRepetitions(group, "waits");
  if (!isSettled && stale.count < minStale) return null;

  const next = Math.max(commit + 1, ownIndex);
  const isOnAllNodes = group.voters.every((id) => id === leader.id || (leader.followers.get(id)?.match ?? 0) >= next);
  return {
    facts: { kind: "commit-stalled", leader: leader.id, replicated, commit, isOnAllNodes },
    quotes: [[leader.replicatedLine, "this completes the majority"], [stale.last, "the commit index is still behind"]],
  };
}

/** Only a minority keeps answering the leader. */
function findMissingQuorum(leader: LeaderProgress, followers: readonly Follower[]): FoundHint | null {
  const { group, lastIndex } = leader;
  const waiting = longest(followers.map(({ sinceProgress }) => sinceProgress));
  const minCount = hasWaited(group) ? MIN_OUTAGE_SIGNS.slow : MIN_OUTAGE_SIGNS.other;
  if (group.voters === null || leader.replicated >= lastIndex || waiting.count < minCount) return null;

  const silent = group.voters.filter((id) => {
    const { lastResponseLine = 0, match = 0 } = leader.followers.get(id) ?? {};
    return id !== leader.id && lastResponseLine < waiting.first && match < lastIndex;
  });
  if (group.voters.length - silent.length >= majorityOf(group.voters.length)) return null;
  return {
    facts: { kind: "followers-unreachable", leader: leader.id, lastIndex, silent },
    quotes: [[leader.lastIndexLine, "it sends the entry"], [waiting.last, "only a minority answers"]],
  };
}

/** The leader has committed everything that it has sent, but has never sent a later proposal. */
function findUnsentProposal(leader: LeaderProgress, followers: readonly Follower[]): FoundHint | null {
  const { count, first } = leader.unsentProposals;
  if (!hasFailed(leader.group) || count === 0 || leader.commit < leader.lastIndex) return null;
  const isAnsweredLater = followers.some(({ lastResponseLine }) => lastResponseLine > first);
  return isAnsweredLater
    ? { facts: { kind: "proposal-not-sent", leader: leader.id }, quotes: [[first, "the proposal"]] }
    : null;
}
