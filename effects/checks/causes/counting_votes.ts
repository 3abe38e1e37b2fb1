// Why a node leads without the votes of a majority.
//
// Each mistake in counting would add certain responses to the tally. It is possible if the candidate had received
// enough of them when it began to lead. All nodes run the same code, so the mistake must also explain every other
// election that was won too early, and must not have won one that was lost.
import type { NodeId } from "../../../core/entry.ts";
import { groupBy } from "../../base/group_by.ts";
import { type BugId, type Suspect, suspect, suspectAt, unless } from "./bugs.ts";
import {
  hasRealTerm,
  type History,
  isFromLeader,
  type MessageOf,
  ofType,
  sendersOf,
  type Span,
  type Transit,
  until,
} from "./history.ts";

type Response = Transit<MessageOf<"RequestVoteResponse" | "RequestPreVoteResponse">>;

/** The elections that are searched for a counterexample, counted from the latest. */
const MAX_ELECTIONS = 20;

/** What a node had received when it began to lead. */
interface Election {
  /** The valid votes, with its own. */
  readonly votes: number;
  /** The response in whose step it began, if that is known. */
  readonly trigger: Response | undefined;
  /** Whether that was the first response of the term, which may only have prompted the check of the tally. */
  readonly isFirstResponse: boolean;
  /** The message from which it learned the term, if it never asked for a vote in that term. */
  readonly news: Transit | undefined;
  readonly showsCampaign: boolean;
  /** What it last did on its own initiative in an earlier term, since its start. */
  readonly earlierRole: "leader" | "candidate" | null;
  readonly miscounts: readonly Miscount[];
  /** The votes for each of its earlier campaigns in whose term it did not lead. */
  readonly unusedVotes: readonly (readonly Response[])[];
}

/** A mistake in counting, and the responses that it would add to the tally. */
interface Miscount {
  readonly id: BugId;
  readonly responses: readonly Response[];
  readonly note: (response: Response["message"]) => string;
  /** Whether one such response is enough, because the tally of an earlier election may be nearly complete. */
  readonly needsOne?: boolean;
  /** The tally that the mistake gives for the responses of one term. */
  readonly tally?: (responses: readonly Response[]) => number;
}

/** `quorum` is null if the log cannot show that a vote is missing. */
export function causesOfElection(history: History, node: NodeId, term: number, quorum: number | null): Suspect[] {
  const election = electionOf(history, node, term);
  const { earlierRole, isFirstResponse, miscounts, news, showsCampaign, trigger, votes } = election;
  const { hasAllDeliveries, hasAllSends } = history.knows;
  const missingIn = ({ votes }: Election): number => Math.max(1, (quorum ?? 0) - votes);
  const explains = (id: BugId, one: Election): boolean =>
    one.miscounts.some((miscount) =>
      miscount.id === id && miscount.responses.length >= (miscount.needsOne ? 1 : missingIn(one))
    );
  const wonEarly = [
    election,
    ...hasAllDeliveries ? electionsIn(history).filter((one) => one.votes < (quorum ?? 0) && one.showsCampaign) : [],
  ];
  // Only a node that leads in the step of its last vote shows which responses were not enough.
  const lost = trigger !== undefined && hasAllSends ? insufficientResponses(history) : [];
  const wouldWin = (tally: Miscount["tally"], needed: number): boolean =>
    tally !== undefined && lost.some((responses) => tally(responses) >= needed);

  // A candidate that awaits all responses, as with `Promise.all`, counts a timely vote after its term has ended.
  const unusedMajorityIn = ({ unusedVotes }: Election): readonly Response[] =>
    unusedVotes.findLast((grants) => tallyOf(grants) >= (quorum ?? Infinity)) ?? [];
  const isDeferred = wonEarly.every((one) => unusedMajorityIn(one).length > 0);
  const deferredProof = unusedMajorityIn(election).map(({ line, message }) => ({ line, note: describeVote(message) }));
  const deferred = isDeferred ? [suspect("old-vote-counted", "possible", deferredProof)] : [];

  const counted = miscounts
    .filter(({ id, tally }) => wonEarly.every((one) => explains(id, one)) && !wouldWin(tally, quorum ?? Infinity))
    .toSorted((a, b) => (b.responses.at(-1)?.at ?? 0) - (a.responses.at(-1)?.at ?? 0))
    .map(({ id, note, responses }) => {
      const isOnlyReading = id === "old-vote-counted"
        ? news === undefined
        : hasAllSends && !isFirstResponse && !isDeferred;
      const isProven = isOnlyReading && trigger !== undefined && responses.includes(trigger);
      const proof = responses.slice(-missingIn(election)).map(({ line, message }) => ({ line, note: note(message) }));
      return suspect(id, isProven ? "proven" : "possible", proof);
    });
  // A counter that is not reset has the node's own vote once for each campaign.
  const ownVotesKept = unless(counted, suspect("tally-not-reset", wonEarly.every((one) => one.earlierRole !== null)));

  if (news !== undefined) {
    const learns = `node ${node} gets a message of term ${news.message.term}`;
    const isStillLeader = earlierRole === "leader" && trigger === undefined;
    return [
      suspectAt("deposed-leader-continues", isStillLeader ? news : undefined, learns),
      ...deferred,
      ...counted,
      suspectAt("candidate-keeps-role", earlierRole === "candidate" ? news : undefined, learns),
      // Its vote requests may all have been lost.
      ...hasAllSends ? [] : ownVotesKept,
    ];
  }
  const isQuorumRight = wouldWin((some) => votes === 1 ? some.length : tallyOf(some.filter(isGranted)), votes);
  return [
    suspect("deposed-leader-continues", !showsCampaign && !hasAllDeliveries && earlierRole === "leader"),
    ...deferred,
    // Every election of such a Raft has pre-votes, so they point at nothing.
    ...counted.filter(({ id }) => id !== "pre-vote-counted"),
    suspect("vote-quorum-too-small", !isQuorumRight),
    ...counted.filter(({ id }) => id === "pre-vote-counted"),
    ...ownVotesKept,
  ];
}

function electionOf(history: History, node: NodeId, term: number): Election {
  const first = history.firstAsLeader(node, term);
  const life = history.lifeUntil(node, first?.sentBy ?? Infinity);
  const campaign = history.campaignOf(node, term);
  const received = history.receivedBy(node, life);
  const responses = ofType(received, "RequestVoteResponse");
  const current = responses.filter(({ message }) => message.term >= term);
  const grants = current.filter(isGranted);
  const trigger = ofType(received, "RequestVoteResponse", "RequestPreVoteResponse").find((one) =>
    one === first?.trigger
  );
  const earlierRole = roleBefore(history, node, term, life);
  // A refusal with this term may answer a request of an earlier campaign.
  const showsCampaign = campaign.request !== undefined || (earlierRole === null ? current : grants).length > 0;
  const news = showsCampaign ? undefined : received.find(({ message }) => message.term >= term && hasRealTerm(message));
  const old = responses.filter((one) => isGranted(one) && one.message.term < term);
  const late = old.filter(({ at }) => at > (news?.at ?? campaign.after) || !history.knows.hasExactArrivals);
  const miscounts: readonly Miscount[] = [{
    id: "old-vote-counted",
    responses: late,
    note: describeVote,
    needsOne: news !== undefined || late.some((one) => one === trigger),
  }, {
    id: "duplicate-vote-counted",
    responses: grants.filter((one) => grants.find(({ message }) => message.from === one.message.from) !== one),
    note: ({ from }) => `the vote of node ${from} arrives again`,
    tally: (some) => 1 + some.filter(isGranted).length,
  }, {
    id: "refusal-counted",
    responses: current.filter((one) => !isGranted(one)),
    note: ({ from }) => `node ${from} refuses its vote`,
    tally: tallyOf,
  }, {
    id: "pre-vote-counted",
    responses: ofType(received, "RequestPreVoteResponse").filter((one) =>
      isGranted(one) && one.message.term === term && !sendersOf(grants).has(one.message.from)
    ),
    note: ({ from }) => `node ${node} gets the pre-vote of node ${from}`,
  }, {
    id: "tally-not-reset",
    responses: news === undefined ? old.filter(({ at }) => at <= campaign.by) : [],
    note: describeVote,
  }];
  const isFirstResponse = current.at(0) === trigger;
  const unusedVotes = [...groupBy(old, ({ message }) => message.term).values()].slice(-MAX_ELECTIONS)
    .filter(([{ message }]) => history.firstAsLeader(node, message.term) === undefined);
  return { votes: tallyOf(grants), trigger, isFirstResponse, news, showsCampaign, earlierRole, miscounts, unusedVotes };
}

function describeVote({ from, term, to }: Response["message"]): string {
  return `node ${to} gets the vote of node ${from} for term ${term}`;
}

/** A faulty run has many violations, and each asks for the same elections. */
const ELECTIONS = new WeakMap<History, readonly Election[]>();

function electionsIn(history: History): readonly Election[] {
  const elections = ELECTIONS.get(history) ?? findElections(history);
  ELECTIONS.set(history, elections);
  return elections;
}

/** The latest elections that some node has won. */
function findElections(history: History): readonly Election[] {
  const requests = history.all.filter(({ message }) => isFromLeader(message) && message.term > 0);
  const leaders = groupBy(requests, ({ message }) => `${message.from} ${message.term}`);
  return [...leaders.values()].slice(-MAX_ELECTIONS).map(([{ message }]) =>
    electionOf(history, message.from, message.term)
  );
}

function isGranted({ message }: Response): boolean {
  return message.granted;
}

/** The senders of the responses, and the candidate itself. */
function tallyOf(responses: readonly Response[]): number {
  return 1 + sendersOf(responses).size;
}

function roleBefore(history: History, node: NodeId, term: number, life: Span): Election["earlierRole"] {
  const own = history.sentBy(node).filter(({ message, sentBy }) =>
    message.term < term && sentBy >= life.after && (isFromLeader(message) || message.type === "RequestVote")
  );
  if (own.length === 0) return null;
  const latest = own.reduce((max, { message }) => Math.max(max, message.term), 0);
  return own.some(({ message }) => message.term === latest && isFromLeader(message)) ? "leader" : "candidate";
}

/** For each of the latest campaigns, the responses that its candidate received without becoming leader. */
function insufficientResponses(history: History): readonly (readonly Response[])[] {
  const campaigns = groupBy(ofType(history.all, "RequestVote"), ({ message }) => `${message.from} ${message.term}`);
  return [...campaigns.values()].slice(-MAX_ELECTIONS).map(([{ message: { from: node, term }, sentAfter }]) => {
    const span = { after: sentAfter, by: Infinity };
    const endsCampaign = ({ message }: Transit): boolean =>
      message.term > term || (message.term === term && isFromLeader(message));
    const sent = history.sentBy(node).find((one) => one.sentBy >= sentAfter && endsCampaign(one));
    const end = Math.min(
      sent?.trigger?.at ?? sent?.sentBy ?? Infinity,
      history.receivedBy(node, span).find(endsCampaign)?.at ?? Infinity,
      history.eventsOf("crash", node, span).at(0)?.at ?? Infinity,
    );
    // The run may end before the node has handled its last delivery.
    return ofType(history.receivedBy(node, until(end - 1)), "RequestVoteResponse")
      .filter((one) => one.message.term === term && one.at < history.end);
  });
}
