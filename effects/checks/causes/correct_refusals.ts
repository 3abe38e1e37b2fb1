// Searches a history for votes that were correctly refused, for `granting_votes.ts`.
//
// All nodes run the same code, so one correct refusal anywhere in the run refutes that a check is missing altogether. A
// refusal counts only if that check is the sole possible reason for it.
import type { NodeId } from "../../../core/entry.ts";
import { isNewer } from "../safety/leader_logs.ts";
import { type History, until } from "./history.ts";
import { endOf, hasRealTerm, isFromLeader, isResponse, type MessageOf, ofType, type Transit } from "./transit.ts";

/** The refusals that are searched for a counterexample, counted from the latest. */
const MAX_REFUSALS = 50;

/** The requests that their receivers have refused, and have answered in the request's term. */
function refusedRequests(history: History): readonly Transit<MessageOf<"RequestVote">>[] {
  if (!history.knows.hasAllDeliveries) return [];
  return ofType(history.all, "RequestVote").filter((request) => {
    const reply = history.replyTo(request);
    return reply?.isPositive === false && reply.term === request.message.term;
  }).slice(-MAX_REFUSALS);
}

/** Whether some node refuses a request for no other possible reason than its earlier vote, for itself or another. */
export function refusesSecondVote(history: History, vote: "own" | "other"): boolean {
  return refusedRequests(history).some(({ at, message: { from: candidate, last, term, to: voter } }) => {
    const sent = history.sentBy(voter).filter(({ message, sentBy }) => message.term === term && sentBy < at);
    const received = history.receivedBy(voter, until(at));
    const hasVoted = vote === "own"
      ? hasVotedForItself(history, sent, received.filter(({ message }) => message.term === term))
      : hasVotedForRivalOf(candidate, sent);
    if (!hasVoted) return false;

    const knowsLeader = [...sent, ...received].some(({ message }) => message.term >= term && isFromLeader(message));
    return !knowsLeader && !isNewer(history.newestPossibleEntry(voter, at), last);
  });
}

/** Whether a node's messages of one term show that it has campaigned, and has refused every other candidate. */
function hasVotedForItself(history: History, sent: readonly Transit[], received: readonly Transit[]): boolean {
  const isRefused = (request: Transit): boolean => history.replyTo(request)?.isPositive === false;
  return ofType(sent, "RequestVote").length > 0 && ofType(received, "RequestVote").every(isRefused);
}

/** Whether a node's messages of one term show that it has voted for another candidate, and has never campaigned. */
function hasVotedForRivalOf(candidate: NodeId, sent: readonly Transit[]): boolean {
  return ofType(sent, "RequestVoteResponse").some(({ message }) => message.granted && message.to !== candidate) &&
    sent.every(({ message }) => isResponse(message));
}

/** Whether some node refuses an older log as the first thing that it does in a term. */
export function refusesOlderLog(history: History): boolean {
  if (!history.knows.hasAllSends) return false;
  return refusedRequests(history).some(({ at, message: { last, term, to: voter } }) => {
    const received = history.receivedBy(voter, until(at - 1));
    const sent = history.sentBy(voter).filter(({ sentBy }) => sentBy < at);
    const isFirstOfTerm = [...received, ...sent].every(({ message }) => message.term < term || !hasRealTerm(message));

    const accepted = ofType(received, "Append").filter((append) => history.replyTo(append)?.isPositive);
    const held = [...accepted, ...ofType(sent, "Append")];
    return isFirstOfTerm && held.some(({ message }) => isNewer(endOf(message), last));
  });
}
