// The record of an outage, which is a time without a new leader, and of each node's campaigns during it. `outages.ts`
// fills it from the events of a log.
//
// A "round" is one campaign of a node, with real votes or with pre-votes. A "sign" is one of the ways in which a log
// can show a campaign, such as a status line or a request to one voter.
import type { EntryId, NodeId } from "../../../../core/entry.ts";
import type { Campaign, Vote } from "./campaigns.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";

/** The term that a `Campaign` or a `Vote` has if it is about pre-votes. */
export const PRE_VOTE_TERM = 0;

/** What a peer does with a candidate's requests. Lines are 0 if there is none. */
export interface Voter {
  /** The requests since the last answer: sent, delivered, and reported as failed. */
  sent: number;
  delivered: number;
  failed: number;
  /** The requests that were still open after the last answer. */
  overdue: number;
  /** The line that best shows the unanswered request. */
  requestLine: number;
  answer: {
    readonly line: number;
    readonly term: number;
    /** `unexplained` means that the log shows no ground for the refusal. */
    readonly verdict: Vote["verdict"] | "unexplained";
  } | null;
}

/** The campaigns of one node since it last had a leader. */
export interface Candidacy {
  readonly node: NodeId;
  readonly firstLine: number;
  /** The highest term in which the node asked for real votes. */
  term: number;
  last: EntryId | null;
  /** Logs show a campaign in different ways, so each way is counted, and `rounds` is the highest count. */
  readonly counts: Map<string, { count: number; term: number }>;
  /** All terms in which the node asked for real votes. `rounds` is at least their number. */
  readonly terms: Set<number>;
  rounds: number;
  /** The first lines of the last two rounds. */
  roundLines: readonly [previous: number, latest: number];
  readonly voters: Map<NodeId, Voter>;
  /** The terms in which a majority's votes reached the node. */
  readonly wonTerms: Set<number>;
  /** The rounds since its last real campaign in which a majority's pre-votes reached it. */
  readonly wonPreVotes: Set<number>;
  /** The peers whose votes made its latest majority, with their lines, and the most votes of peers in any majority. */
  winningVotes: readonly (readonly [voter: NodeId, line: number])[];
  maxVotes: number;
  /** The highest term that the node is known to have asked for, with pre-votes too. */
  askedTerm: number;
  /** The answers that arrived after it had begun another campaign, with the line and the round of the latest. */
  late: { readonly count: number; readonly line: number; readonly round: number };
  /** Whether the node went back to being a follower. */
  hasYielded: boolean;
  /** Whether its last campaign ended the outage. */
  hasWon: boolean;
}

/** A time without a new leader. */
export interface Outage {
  readonly candidacies: Map<NodeId, Candidacy>;
  /** For each term, its candidates and the first line of each. */
  readonly terms: Map<number, Map<NodeId, number>>;
  stepDown: { readonly node: NodeId; readonly line: number } | null;
  /** The last line on which the previous leader shows that it was still leading until then, or 0. */
  leadingLine: number;
  /** The line on which the next leader appears, or 0. */
  endLine: number;
}

export function newOutage(): Outage {
  return { candidacies: new Map(), terms: new Map(), stepDown: null, leadingLine: 0, endLine: 0 };
}

/** The most campaigns of one node, among those that were still campaigning after the previous leader was deposed. */
export function roundsOf({ candidacies, leadingLine }: Outage): number {
  return [...candidacies.values()].reduce(
    (max, { roundLines, rounds }) => leadingLine < roundLines[0] ? Math.max(max, rounds) : max,
    0,
  );
}

/** What the peer `id` has done with the requests of a candidacy so far. */
export function voterOf({ voters }: Candidacy, id: NodeId): Voter {
  return entryOf(voters, id, () => ({ sent: 0, delivered: 0, failed: 0, overdue: 0, requestLine: 0, answer: null }));
}

function newCandidacy(node: NodeId, line: number): Candidacy {
  return {
    node,
    firstLine: line,
    term: 0,
    last: null,
    counts: new Map(),
    terms: new Set(),
    rounds: 0,
    roundLines: [line, line],
    voters: new Map(),
    wonTerms: new Set(),
    wonPreVotes: new Set(),
    winningVotes: [],
    maxVotes: 0,
    askedTerm: 0,
    late: { count: 0, line: 0, round: 0 },
    hasYielded: false,
    hasWon: false,
  };
}

/** Counts a sign of a campaign, unless it only repeats one of the same term. Returns the node's candidacy. */
export function countRound(outage: Outage, { candidate: node, sign, term }: Campaign, line: number): Candidacy {
  const candidacy = entryOf(outage.candidacies, node, () => newCandidacy(node, line));
  const seen = entryOf(candidacy.counts, sign, () => ({ count: 0, term: 0 }));
  if (term !== PRE_VOTE_TERM) {
    if (term <= seen.term) return candidacy;
    seen.term = term;
    addTerm(candidacy, term);
    entryOf(entryOf(outage.terms, term, () => new Map()), node, () => line);
  }
  seen.count++;
  // Each voter's log may show different campaigns, so the number of terms can exceed every single count.
  const rounds = Math.max(seen.count, candidacy.terms.size);
  if (rounds > candidacy.rounds) {
    candidacy.rounds = rounds;
    candidacy.roundLines = [candidacy.roundLines[1], line];
  }
  return candidacy;
}

/** The node asks for real votes in `term`, so the pre-votes that it has won have had their effect. */
function addTerm(candidacy: Candidacy, term: number): void {
  candidacy.wonPreVotes.clear();
  if (candidacy.wonTerms.size === 0) candidacy.maxVotes = 0;
  candidacy.term = Math.max(candidacy.term, term);
  candidacy.terms.add(term);
}

/** Returns whether an answer belongs to a request that was already open at the voter's previous answer. */
export function takeOverdueAnswer(voter: Voter): boolean {
  const isOverdue = voter.delivered === 0 && voter.overdue > 0;
  const open = voter.delivered > 0 ? voter.delivered : voter.overdue;
  voter.overdue = Math.max(0, open - 1);
  return isOverdue;
}

/** The peers whose latest answer is a vote in `term`, or a pre-vote in the latest round. */
export function grantedVotesOf({ roundLines, voters }: Candidacy, term: number): Candidacy["winningVotes"] {
  const [, latestRoundLine] = roundLines;
  const since = term === PRE_VOTE_TERM ? latestRoundLine : 0;
  return [...voters].flatMap(([id, { answer }]) => {
    const isGranted = answer?.verdict === "granted" && answer.term === term && answer.line > since;
    return isGranted ? [[id, answer.line] as const] : [];
  });
}

export function recordWin(candidacy: Candidacy, term: number, votes: Candidacy["winningVotes"]): void {
  if (term === PRE_VOTE_TERM) candidacy.wonPreVotes.add(candidacy.rounds);
  else candidacy.wonTerms.add(term);
  candidacy.winningVotes = votes;
  candidacy.maxVotes = Math.max(candidacy.maxVotes, votes.length);
}
