// Finds why a group has no leader. `Elections` collects the outages (periods without a leader) and each node's
// campaigns in them. This file looks for four patterns in an outage, and reports the first that explain it:
//
// 1. Votes arrive only after the candidate has timed out again.
// 2. A candidate wins a majority, but never acts as leader.
// 3. Several nodes keep splitting the vote.
// 4. A candidate keeps losing (`lost_campaigns.ts`).
import type { LogGroup } from "../../events/log_event.ts";
import { type Finder, hasFailed, hasWaited, isDefaultLog, majorityOf } from "./hint.ts";
import type { FoundHint } from "./hint_facts.ts";
import type { Quote } from "../../events/notes.ts";
import { nodesIn } from "./kinds/row.ts";
import { Elections } from "./outages.ts";
import type { Candidacy, Outage } from "./candidacy.ts";
import { findLostCampaigns } from "./lost_campaigns.ts";

const MIN_LATE_ANSWERS = 6;
const MAX_HINTS = 2;

export function electionFinder(group: LogGroup): Finder {
  const elections = new Elections(group);
  return {
    take: (event) => elections.take(event),
    finish() {
      const current = diagnose(elections.outage, elections);
      // Operators often bring the log of an outage that has ended.
      const ended = current.length > 0 ? null : elections.longestOutage;
      return ended === null ? current : diagnose(ended, elections);
    },
  };
}

function diagnose(outage: Outage, elections: Elections): readonly FoundHint[] {
  const losing = losingCandidacies(outage, elections);
  // Late answers would otherwise look like missing ones, or like votes that are not counted.
  const late = losing.flatMap((candidacy) => findLateAnswers(candidacy, elections));
  const wasted = late.length > 0 ? late : losing.flatMap((candidacy) => findUnclaimedWin(candidacy, elections));

  const hints = wasted.slice(0, 1);
  if (losing.length > 0) hints.push(...findSplitVotes(outage, elections));
  if (hints.length === 0) hints.push(...losing.flatMap((candidacy) => findLostCampaigns(candidacy, outage, elections)));
  if (hints.length > 0) return hints.slice(0, MAX_HINTS);

  const hasEnded = outage.endLine > 0;
  if (outage.stepDown === null || hasEnded) return [];
  const { line, node } = outage.stepDown;
  return [{ facts: { kind: "quorum-lost", leader: node }, quotes: [[line, "it steps down"]] }];
}

/** The nodes whose campaigns need an explanation, the most persistent first. */
function losingCandidacies(outage: Outage, elections: Elections): readonly Candidacy[] {
  const { group } = elections;
  const lastLeaderLine = Math.max(outage.leadingLine, outage.endLine > 0 ? 0 : elections.leaderActiveLine);
  const needsExplanation = (candidacy: Candidacy): boolean => {
    if (!isDefaultLog(group) && group.played.has(candidacy.node)) return false;
    // A node that is cut off campaigns in vain while the others work. That is normal, unless no peer has ever reached it.
    const [previousRoundLine] = candidacy.roundLines;
    return lastLeaderLine < previousRoundLine || elections.isNeverReached(candidacy);
  };
  return [...outage.candidacies.values()].filter(needsExplanation).sort((a, b) => b.rounds - a.rounds);
}

function findLateAnswers({ firstLine, late, node, rounds }: Candidacy, elections: Elections): readonly FoundHint[] {
  const isFrequent = late.count >= Math.max(MIN_LATE_ANSWERS, rounds / 5);
  const lastsIntoFinalThird = late.round >= rounds * 2 / 3;
  // Only the reducer's own logs have the exact order of arrivals.
  const hasExactArrivals = elections.group.format === "raftfold" && !elections.group.lossless;
  if (!isFrequent || !lastsIntoFinalThird || !hasExactArrivals) return [];
  const voters = { silent: [], deaf: [], refusals: [], isUnrivalled: false };
  return [{
    facts: {
      kind: "lost-elections",
      node,
      campaigns: rounds,
      hasSteppedDown: false,
      ...voters,
      lateAnswers: late.count,
    },
    quotes: [[firstLine, "its first campaign"], [late.line, "a late answer"]],
  }];
}

function findUnclaimedWin(
  { maxVotes, node, term, winningVotes, wonPreVotes, wonTerms }: Candidacy,
  elections: Elections,
): readonly FoundHint[] {
  const { group } = elections;
  const isPreVote = wonTerms.size === 0;
  const wins = (isPreVote ? wonPreVotes : wonTerms).size;
  if (isDefaultLog(group) || wins < minUnclaimedWins(group)) return [];
  // The appends that followed an earlier win may have been lost.
  if (!wonTerms.has(term) && !group.lossless) return [];
  return [{
    facts: {
      kind: "votes-without-leader",
      node,
      term: [...wonTerms].at(-1) ?? term,
      isPreVote,
      hasSpareVote: maxVotes >= majorityOf(elections.voterCount),
      ...group.lossless && { hasAllVotes: maxVotes === elections.voterCount - 1 },
    },
    quotes: winningVotes.map(([id, line]) => [line, `${nodesIn(group, id)} grants its vote`]),
  }];
}

/** The more the log suggests that something is wrong, the less evidence a hint needs. */
function minUnclaimedWins(group: LogGroup): number {
  if (hasWaited(group)) return 1;
  return hasFailed(group) ? 2 : 3;
}

function findSplitVotes({ candidacies, terms }: Outage, elections: Elections): readonly FoundHint[] {
  const { group } = elections;
  const split = [...terms].filter(([, candidates]) => candidates.size > 1);
  const answers = [...candidacies.values()].flatMap(({ voters }) => [...voters.values()].map(({ answer }) => answer));
  // Nodes that cannot reach each other also campaign in the same terms.
  const isContested = group.lossless ||
    answers.some((answer) => answer?.verdict === "refused" || answer?.verdict === "voted");
  const minSplitTerms = hasFailed(group) || isDefaultLog(group) ? 3 : 6;
  const areTwoThirdsSplit = 3 * split.length >= 2 * terms.size;
  if (!isContested || split.length < minSplitTerms || !areTwoThirdsSplit) return [];

  // Quotes up to three candidates in each of the last two such terms.
  const quotes: Quote[] = [];
  for (const [term, candidates] of split.slice(-2)) {
    for (const [id, line] of [...candidates].slice(0, 3)) {
      quotes.push([line, `${nodesIn(group, id)} campaigns in term ${term}`]);
    }
  }
  return [{ facts: { kind: "split-votes", terms: split.length }, quotes }];
}
