// Finds why a group has no leader: late answers, votes that elect nobody, split votes or lost campaigns.
import type { LogGroup } from "../../events/log_event.ts";
import { type Finder, hasFailed, hasWaited, isDefaultLog, majorityOf } from "./hint.ts";
import type { FoundHint } from "./hint_facts.ts";
import type { Quote } from "../../events/notes.ts";
import { nodesIn } from "./kinds/row.ts";
import { type Candidacy, Elections, type Outage } from "./outages.ts";
import { findLostCampaigns } from "./lost_campaigns.ts";

const MIN_LATE_ANSWERS = 6;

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
  const { group } = elections;
  // A node that is cut off campaigns in vain while the others work. That is normal, unless no peer has ever
  // reached it.
  const isLeaderless = ({ roundLines }: Candidacy): boolean =>
    Math.max(outage.leadingLine, outage.endLine > 0 ? 0 : elections.leaderActiveLine) < roundLines[0];
  const losing = [...outage.candidacies.values()]
    .filter((one) =>
      (isLeaderless(one) || elections.isNeverReached(one)) && (isDefaultLog(group) || !group.played.has(one.node))
    )
    .sort((a, b) => b.rounds - a.rounds);
  // Late answers would otherwise look like missing ones, or like votes that are not counted.
  const late = losing.flatMap((candidacy) => findLateAnswers(candidacy, elections)).slice(0, 1);
  const hints = [
    ...late.length > 0 ? late : losing.flatMap((candidacy) => findUnclaimedWin(candidacy, elections)).slice(0, 1),
    ...losing.length > 0 ? findSplitVotes(outage, elections) : [],
  ];
  if (hints.length === 0) hints.push(...losing.flatMap((candidacy) => findLostCampaigns(candidacy, outage, elections)));
  if (hints.length > 0 || outage.stepDown === null || outage.endLine > 0) return hints.slice(0, 2);
  const { line, node } = outage.stepDown;
  return [{ facts: { kind: "quorum-lost", leader: node }, quotes: [[line, "it steps down"]] }];
}

function findLateAnswers({ firstLine, late, node, rounds }: Candidacy, elections: Elections): readonly FoundHint[] {
  const isLasting = late.count >= Math.max(MIN_LATE_ANSWERS, rounds / 5) && late.round >= rounds * 2 / 3;
  // Only the reducer's own logs have the exact order of arrivals.
  if (!isLasting || elections.group.format !== "raftfold" || elections.group.lossless) return [];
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
  if (isDefaultLog(group)) return [];
  const minWins = hasWaited(group) ? 1 : hasFailed(group) ? 2 : 3;
  if (wins < minWins) return [];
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

function findSplitVotes({ candidacies, terms }: Outage, elections: Elections): readonly FoundHint[] {
  const { group } = elections;
  const split = [...terms].filter(([, candidates]) => candidates.size > 1);
  const answers = [...candidacies.values()].flatMap(({ voters }) => [...voters.values()].map(({ answer }) => answer));
  // Nodes that cannot reach each other also campaign in the same terms.
  const isContested = group.lossless ||
    answers.some((answer) => answer?.verdict === "refused" || answer?.verdict === "voted");
  const minSplitTerms = hasFailed(group) || isDefaultLog(group) ? 3 : 6;
  const isTypical = 3 * split.length >= 2 * terms.size;
  if (!isContested || split.length < minSplitTerms || !isTypical) return [];
  return [{
    facts: { kind: "split-votes", terms: split.length },
    quotes: split.slice(-2).flatMap(([term, candidates]) =>
      [...candidates].slice(0, 3).map((
        [id, line],
      ): Quote => [line, `${nodesIn(group, id)} campaigns in term ${term}`])
    ),
  }];
}
