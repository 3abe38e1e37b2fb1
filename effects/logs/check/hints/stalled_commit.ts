// Hints about why the commit index of a log's last leader does not advance.
//
// `leader_progress.ts` counts the signs of a stall. Each function here looks for one pattern in those counts, and the
// first pattern that fits becomes the hint. A quote of line 0 is not shown.
import { FORMATS } from "../../events/format_traits.ts";
import { hasFailed, hasWaited, majorityOf } from "./hint.ts";
import type { FoundHint } from "./hint_facts.ts";
import type { Streak } from "./streak.ts";
import type { LeaderProgress } from "./leader_progress.ts";
import type { Follower } from "./follower_progress.ts";
import { MIN_OUTAGE_SIGNS, MIN_REPETITIONS, minRepetitions, waitsForHeartbeat } from "./repetitions.ts";

export function diagnoseCommit(leader: LeaderProgress, followers: readonly Follower[]): FoundHint | null {
  // Every hint here says that the commit index is behind, which an uncertain index base cannot show for one entry.
  const isAtMostOneBehind = leader.commit > 0 && leader.commit + 1 >= leader.lastIndex;
  if (leader.group.isCommitAmbiguous && isAtMostOneBehind) return null;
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
  // If every message is answered when the test fails, the leader has had its chance to announce the commit.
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
