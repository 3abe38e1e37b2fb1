// Why a node grants a second vote in one term, or a vote to an older log.
//
// All nodes run the same code, so a correct refusal anywhere in the run refutes that a check is missing altogether.
import type { NodeId } from "../../../core/entry.ts";
import { isNewer } from "../safety/leader_logs.ts";
import { isSupported, type Suspect, suspect, suspectAt, unless } from "./bugs.ts";
import {
  endOf,
  hasRealTerm,
  type History,
  isFromLeader,
  isResponse,
  type MessageOf,
  ofType,
  type Span,
  type Transit,
  until,
} from "./history.ts";
import { describeCrash, type Inquiry, restartSuspects } from "./inquiry.ts";
import { causesOfLoss } from "./lost_entries.ts";
import { answerInLowerTerm, answerInOldTerm } from "./terms.ts";

/** The refusals that are searched for a counterexample, counted from the latest. */
const MAX_REFUSALS = 50;

/** A vote, and the times of sending within which it was cast. A node's own vote has no `request`. */
interface Vote extends Span {
  readonly isOwn: boolean;
  readonly request: Transit | undefined;
}

export function causesOfTwoVotes({ evidence, facts, history, line }: Inquiry<"two-votes">): readonly Suspect[] {
  const { first, node, second, term } = facts;
  const voteOn = (line: number | undefined, candidate: NodeId): Vote => {
    if (candidate === node) return ownVote(history, node, term);
    const { sentAfter: after = -Infinity, sentBy: by = Infinity, trigger } = history.messageAt(line, node) ?? {};
    return { after, by, isOwn: false, request: trigger };
  };
  return causesOfSecondVote(history, node, term, [voteOn(evidence.at(0)?.line, first), voteOn(line, second)]);
}

/**
 * Why some node has voted for both leaders of a term. Null if the history shows no such node. The rule for two votes
 * misses it if a response does not have the term of its request.
 */
export function causesOfSharedVoter({ facts, history }: Inquiry<"two-leaders">): readonly Suspect[] | null {
  const { node, rival, term } = facts;
  const granted = ofType(history.all, "RequestVote")
    .filter((one) => one.message.term === term && history.replyTo(one)?.isPositive);
  for (const voter of new Set(granted.map(({ message }) => message.to))) {
    const votes = [rival, node].flatMap((leader): readonly Vote[] => {
      if (leader === voter) return [ownVote(history, voter, term)];
      const request = granted.find(({ message }) => message.from === leader && message.to === voter);
      return request === undefined ? [] : [{ after: request.at, by: request.at, isOwn: false, request }];
    });
    if (votes.length < 2) continue;
    const grants = votes.flatMap(({ request }) =>
      request === undefined ? [] : { line: request.line, note: `node ${voter} grants this request` }
    );
    return causesOfSecondVote(history, voter, term, votes)
      .map((one) => ({ ...one, proof: () => [...one.proof?.(null) ?? [], ...grants] }));
  }
  return null;
}

function ownVote(history: History, node: NodeId, term: number): Vote {
  const { after, by } = history.campaignOf(node, term);
  return { after, by, isOwn: true, request: undefined };
}

function causesOfSecondVote(history: History, node: NodeId, term: number, votes: readonly Vote[]): readonly Suspect[] {
  const [earlier, later] = votes.toSorted((a, b) => a.by - b.by);
  const span = { after: Math.min(earlier.after, later.after), by: later.by };
  const between = history.receivedBy(node, span);
  const restart = restartSuspects("vote-not-persisted", history, node, span);
  const fall = answerInLowerTerm(history, node, term, { after: earlier.by, by: later.by });
  const fallen = suspectAt(
    "lower-term-adopted",
    fall,
    `after its first vote, node ${node} gets a request of term ${fall?.message.term}, and answers it in that term`,
  );
  // Some correct handlers answer with the term that they had before the request, and have the new one afterwards.
  const hasOtherNews = between.some((one) => one.message.term >= term && one.message.type !== "RequestVote");
  const staysBehind = later.isOwn || hasOtherNews || answerInOldTerm(history, later.request) !== undefined;
  const unadopted = suspectAt(
    "vote-request-term-ignored",
    staysBehind ? answerInOldTerm(history, earlier.request) : undefined,
    `node ${node} answers this request in an earlier term`,
  );

  // A node that campaigns after it has voted was already in that term, so its vote is not at fault.
  if ((later.isOwn && later.after >= earlier.by) || hasEntryOfOwnTerm(history, node, term)) {
    const lostTerm = restartSuspects("term-not-persisted", history, node, span);
    const hadAdopted = history.sentBy(node).some(({ message, sentBy }) =>
      isResponse(message) && message.term >= term && sentBy > earlier.by && sentBy < later.by
    );
    return [
      ...hadAdopted ? [] : [unadopted],
      lostTerm.known,
      fallen,
      suspect("term-not-incremented", true),
      lostTerm.hidden,
    ];
  }

  const reply = history.replyTo(later.request);
  const newer = between.find(({ message }) => message.term > term && hasRealTerm(message));
  const leader = between.findLast(({ message }) => message.term === term && isFromLeader(message));
  const higher = history.sentBy(node).find(({ message, sentBy }) =>
    message.term > term && hasRealTerm(message) && sentBy < later.after &&
    sentBy >= history.lifeUntil(node, later.by).after
  );
  const crash = history.latest("crash", node, { after: earlier.by, by: later.after });
  const hasOwn = earlier.isOwn || later.isOwn;
  const checksOwn = hasOwn && refusesSecondVote(history, "own");
  const checksVote = checksOwn || refusesSecondVote(history, "other");
  const triggered = [
    suspectAt("vote-not-persisted", crash, `${describeCrash(crash)} between sending the two votes`),
    restart.known,
    fallen,
    suspectAt(
      "lower-term-adopted",
      reply?.term === term ? higher : undefined,
      `node ${node} has sent this before its second vote`,
    ),
    unadopted,
    suspectAt(
      "old-request-accepted",
      reply?.term === term ? undefined : newer,
      `node ${node} gets a message of term ${newer?.message.term}`,
    ),
    suspectAt("vote-cleared-in-term", leader, `node ${node} hears from the leader of that term`),
  ];
  const unchecked = [
    suspect("own-vote-not-recorded", hasOwn && checksVote && !checksOwn),
    suspect("vote-not-checked", !checksVote),
    suspect("term-not-incremented", later.isOwn),
  ];
  // The second request may itself clear the vote, if a handler steps down on an equal term.
  const cleared = suspect("vote-cleared-in-term", !checksVote || !unchecked.some(isSupported));
  return [...triggered, ...unchecked, ...unless(triggered, cleared), restart.hidden];
}

export function causesOfStaleVote(inquiry: Inquiry<"stale-vote">): readonly Suspect[] {
  const { facts, history, line, violations } = inquiry;
  const votedBy = history.messageAt(line, facts.node)?.sentBy ?? Infinity;
  const losses = causesOfLoss(inquiry, votedBy, "atMost");
  // A voter whose log is empty after a compaction must take its last term from the snapshot, which is easy to forget.
  const compaction = history.latest("compaction", facts.node, until(votedBy));
  const emptying = compaction?.index === facts.held.index ? compaction : undefined;
  const checksLog = refusesOlderLog(history);
  // A wrong comparison must explain every stale vote of the run, unless the voters may have lost entries instead.
  const others = losses.shown.some(isSupported) ? [] : violations.map((one) => one.facts);
  const votes = [facts, ...others.filter((one) => one.kind === "stale-vote")];
  const isLongEnough = votes.every(({ held, last }) => last.term < held.term && last.index >= held.index);
  const comparisons = [
    suspect("up-to-date-index-ignored", votes.every(({ held, last }) => last.term === held.term)),
    suspect("up-to-date-check-missing", !checksLog),
  ];
  return [
    suspectAt("wrong-offset-after-compaction", emptying, `node ${facts.node} compacts its log up to that entry`),
    suspect("up-to-date-index-first", isLongEnough),
    ...losses.shown,
    ...comparisons,
    ...unless([...losses.shown, ...comparisons], suspect("up-to-date-wrong-entry", !isLongEnough)),
    ...losses.hidden,
  ];
}

/** A node can have an entry of the term in which it campaigns only if it was already in that term. */
function hasEntryOfOwnTerm(history: History, node: NodeId, term: number): boolean {
  return ofType(history.sentBy(node), "RequestVote").some(({ message }) =>
    message.term === term && message.last.term === term && message.last.index > 0
  );
}

/** The requests that their receivers have refused, and have answered in the request's term. */
function refusedRequests(history: History): readonly Transit<MessageOf<"RequestVote">>[] {
  if (!history.knows.hasAllDeliveries) return [];
  return ofType(history.all, "RequestVote").filter((request) => {
    const reply = history.replyTo(request);
    return reply?.isPositive === false && reply.term === request.message.term;
  }).slice(-MAX_REFUSALS);
}

/** Whether some node refuses a request for no other possible reason than its earlier vote, for itself or another. */
function refusesSecondVote(history: History, vote: "own" | "other"): boolean {
  return refusedRequests(history).some(({ at, message: { from, last, term, to: voter } }) => {
    const sent = history.sentBy(voter).filter(({ message, sentBy }) => message.term === term && sentBy < at);
    const requests = ofType(history.receivedBy(voter, until(at)), "RequestVote").filter(({ message }) =>
      message.term === term
    );
    const hasVoted = vote === "own"
      ? ofType(sent, "RequestVote").length > 0 && !requests.some((one) => history.replyTo(one)?.isPositive !== false)
      : ofType(sent, "RequestVoteResponse").some(({ message }) => message.granted && message.to !== from) &&
        sent.every(({ message }) => isResponse(message));
    return hasVoted && !sent.some(({ message }) => isFromLeader(message)) &&
      !history.receivedBy(voter, until(at)).some(({ message }) => message.term >= term && isFromLeader(message)) &&
      !isNewer(history.newestPossibleEntry(voter, at), last);
  });
}

/** Whether some node refuses an older log as the first thing that it does in a term. */
function refusesOlderLog(history: History): boolean {
  return history.knows.hasAllSends && refusedRequests(history).some(({ at, message: { last, term, to: voter } }) => {
    const received = history.receivedBy(voter, until(at - 1));
    const sent = history.sentBy(voter).filter(({ sentBy }) => sentBy < at);
    const held = [
      ...ofType(received, "Append").filter((one) => history.replyTo(one)?.isPositive),
      ...ofType(sent, "Append"),
    ];
    return [...received, ...sent].every(({ message }) => message.term < term || !hasRealTerm(message)) &&
      held.some(({ message }) => isNewer(endOf(message), last));
  });
}
