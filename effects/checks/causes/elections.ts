// Reconstructs elections from a history, for `counting_votes.ts`: what each winner had received when it began to lead,
// and which responses were not enough for the candidates that lost.
import type { NodeId } from "../../../core/entry.ts";
import { groupBy } from "../../base/group_by.ts";
import type { BugId } from "./bugs.ts";
import { type History, type Span, until } from "./history.ts";
import { hasRealTerm, isFromLeader, type MessageOf, ofType, sendersOf, type Transit } from "./transit.ts";

export type VoteResponse = Transit<MessageOf<"RequestVoteResponse" | "RequestPreVoteResponse">>;

/** The elections that are searched for a counterexample, counted from the latest. */
const MAX_ELECTIONS = 20;

/** What a node had received when it began to lead. */
export interface Election {
  /** The valid votes, with its own. */
  readonly votes: number;
  /** The response in whose step it began, if that is known. */
  readonly trigger: VoteResponse | undefined;
  /** Whether that was the first response of the term, which may only have prompted the check of the tally. */
  readonly isFirstResponse: boolean;
  /** The message from which it learned the term, if it never asked for a vote in that term. */
  readonly termSource: Transit | undefined;
  /** Whether the log shows that it asked for votes in this term. */
  readonly showsCampaign: boolean;
  /** Its role in the latest earlier term in which it campaigned or led, since it last started. */
  readonly earlierRole: "leader" | "candidate" | null;
  readonly miscounts: readonly Miscount[];
  /** The votes for each of its earlier campaigns in whose term it did not lead. */
  readonly unusedVotes: readonly (readonly VoteResponse[])[];
}

/** A mistake in counting, and the responses that it would add to the tally. */
export interface Miscount {
  readonly id: BugId;
  readonly responses: readonly VoteResponse[];
  /** Describes one of those responses, for the proof. */
  readonly note: (response: VoteResponse["message"]) => string;
  /** Whether one such response is enough, because the tally of an earlier election may be nearly complete. */
  readonly needsOne?: boolean;
  /** The tally that the mistake gives for the responses of one term. */
  readonly tally?: (responses: readonly VoteResponse[]) => number;
}

/** What the node had received when it began to lead in the term. */
export function electionOf(history: History, node: NodeId, term: number): Election {
  const first = history.firstAsLeader(node, term);
  const life = history.lifeUntil(node, first?.sentBy ?? Infinity);
  const campaign = history.campaignOf(node, term);
  const received = history.receivedBy(node, life);
  const responses = ofType(received, "RequestVoteResponse");
  const preVotes = ofType(received, "RequestPreVoteResponse");
  const current = responses.filter(({ message }) => message.term >= term);
  const grants = current.filter(isGranted);
  const oldGrants = responses.filter(isGranted).filter(({ message }) => message.term < term);
  const trigger = [...responses, ...preVotes].find((response) => response === first?.trigger);

  const earlierRole = roleBefore(history, node, term, life);
  // A refusal with this term may answer a request of an earlier campaign.
  const showsCampaign = campaign.request !== undefined || (earlierRole === null ? current : grants).length > 0;
  const termSource = showsCampaign
    ? undefined
    : received.find(({ message }) => message.term >= term && hasRealTerm(message));

  const tallied = { current, grants, oldGrants, preVotes, trigger, termSource };
  const oldCampaigns = [...groupBy(oldGrants, ({ message }) => message.term).values()].slice(-MAX_ELECTIONS);
  return {
    votes: tallyOf(grants),
    trigger,
    isFirstResponse: current.at(0) === trigger,
    termSource,
    showsCampaign,
    earlierRole,
    miscounts: miscountsOf(history, node, term, tallied),
    unusedVotes: oldCampaigns.filter(([{ message }]) => history.firstAsLeader(node, message.term) === undefined),
  };
}

/** The responses that a node had received when it began to lead. `trigger` and `termSource` are as in `Election`. */
interface Received extends Pick<Election, "termSource" | "trigger"> {
  /** The responses to vote requests that have its term or a later one, and the grants among them. */
  readonly current: readonly VoteResponse[];
  readonly grants: readonly VoteResponse[];
  /** The grants of earlier terms. */
  readonly oldGrants: readonly VoteResponse[];
  readonly preVotes: readonly VoteResponse[];
}

/** Each way to count wrongly, with the responses that it would have added to the tally of `node` in `term`. */
function miscountsOf(history: History, node: NodeId, term: number, received: Received): readonly Miscount[] {
  const { current, grants, oldGrants, preVotes, termSource, trigger } = received;
  const campaign = history.campaignOf(node, term);
  const termBeganAfter = termSource?.at ?? campaign.after;
  const lateGrants = oldGrants.filter(({ at }) => at > termBeganAfter || !history.knows.hasExactArrivals);
  const voters = sendersOf(grants);
  return [{
    id: "old-vote-counted",
    responses: lateGrants,
    note: describeVote,
    needsOne: termSource !== undefined || lateGrants.some((grant) => grant === trigger),
  }, {
    id: "duplicate-vote-counted",
    responses: repeatsIn(grants),
    note: ({ from }) => `the vote of node ${from} arrives again`,
    tally: (responses) => 1 + responses.filter(isGranted).length,
  }, {
    id: "refusal-counted",
    responses: current.filter((response) => !isGranted(response)),
    note: ({ from }) => `node ${from} refuses its vote`,
    tally: tallyOf,
  }, {
    id: "pre-vote-counted",
    responses: preVotes.filter(isGranted).filter(({ message }) => message.term === term && !voters.has(message.from)),
    note: ({ from }) => `node ${node} gets the pre-vote of node ${from}`,
  }, {
    id: "tally-not-reset",
    responses: termSource === undefined ? oldGrants.filter(({ at }) => at <= campaign.by) : [],
    note: describeVote,
  }];
}

/** The responses whose sender also has an earlier one in the list. */
function repeatsIn(responses: readonly VoteResponse[]): readonly VoteResponse[] {
  return responses.filter((response) =>
    responses.find(({ message }) => message.from === response.message.from) !== response
  );
}

export function describeVote({ from, term, to }: VoteResponse["message"]): string {
  return `node ${to} gets the vote of node ${from} for term ${term}`;
}

/** A cache for `electionsIn`. A faulty run has many violations, and each needs the same elections. */
const ELECTIONS = new WeakMap<History, readonly Election[]>();

/** The latest elections that some node has won. */
export function electionsIn(history: History): readonly Election[] {
  const elections = ELECTIONS.get(history) ?? findElections(history);
  ELECTIONS.set(history, elections);
  return elections;
}

function findElections(history: History): readonly Election[] {
  const requests = history.all.filter(({ message }) => isFromLeader(message) && message.term > 0);
  const leaders = groupBy(requests, ({ message }) => `${message.from} ${message.term}`);
  return [...leaders.values()].slice(-MAX_ELECTIONS).map(([{ message }]) =>
    electionOf(history, message.from, message.term)
  );
}

export function isGranted({ message }: VoteResponse): boolean {
  return message.granted;
}

/** Counts the distinct senders of the responses, and the candidate itself. */
export function tallyOf(responses: readonly VoteResponse[]): number {
  return 1 + sendersOf(responses).size;
}

function roleBefore(history: History, node: NodeId, term: number, life: Span): Election["earlierRole"] {
  const sent = history.sentBy(node).filter(({ message, sentBy }) =>
    message.term < term && sentBy >= life.after && (isFromLeader(message) || message.type === "RequestVote")
  );
  if (sent.length === 0) return null;
  const latest = sent.reduce((max, { message }) => Math.max(max, message.term), 0);
  return sent.some(({ message }) => message.term === latest && isFromLeader(message)) ? "leader" : "candidate";
}

/** For each of the latest campaigns, the responses that its candidate received without becoming leader. */
export function insufficientResponses(history: History): readonly (readonly VoteResponse[])[] {
  const campaigns = groupBy(ofType(history.all, "RequestVote"), ({ message }) => `${message.from} ${message.term}`);
  return [...campaigns.values()].slice(-MAX_ELECTIONS).map(([{ message: { from: node, term }, sentAfter }]) => {
    const span = { after: sentAfter, by: Infinity };
    const endsCampaign = ({ message }: Transit): boolean =>
      message.term > term || (message.term === term && isFromLeader(message));
    const sent = history.sentBy(node).find((transit) => transit.sentBy >= sentAfter && endsCampaign(transit));
    const end = Math.min(
      sent?.trigger?.at ?? sent?.sentBy ?? Infinity,
      history.receivedBy(node, span).find(endsCampaign)?.at ?? Infinity,
      history.eventsOf("crash", node, span).at(0)?.at ?? Infinity,
    );
    // The run may end before the node has handled its last delivery.
    return ofType(history.receivedBy(node, until(end - 1)), "RequestVoteResponse")
      .filter((transit) => transit.message.term === term && transit.at < history.end);
  });
}
