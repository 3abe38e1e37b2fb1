// Finds the bugs that may explain why a node grants a second vote in one term. `diagnose_violation.ts` calls one
// exported function for each kind of violation.
//
// Each function returns its suspects in order of likelihood. A suspect is refuted if the run lacks the event that would
// trigger the bug, or has a correct refusal that the bug would have prevented (see `correct_refusals.ts`).
//
// A log shows when a message was delivered, but not when it was sent. The time of a vote is therefore a `Span`: the
// vote was cast later than `after`, and no later than `by`.
import type { NodeId } from "../../../core/entry.ts";
import { isSupported, type Suspect, suspect, suspectAt, unless } from "./bugs.ts";
import type { History, Span } from "./history.ts";
import { hasRealTerm, isFromLeader, isResponse, ofType, type Transit } from "./transit.ts";
import { describeCrash, type Inquiry, restartSuspects } from "./inquiry.ts";
import { answerInLowerTerm, answerInOldTerm } from "./terms.ts";
import { refusesSecondVote } from "./correct_refusals.ts";

/** A vote, and the span in which it was cast. A node's vote for itself has no `request`. */
interface Vote extends Span {
  readonly isOwn: boolean;
  readonly request: Transit | undefined;
}

/** Two votes of one node in one term, in the order in which they were cast. */
interface DoubleVote {
  readonly history: History;
  readonly node: NodeId;
  readonly term: number;
  readonly earlier: Vote;
  readonly later: Vote;
  /** The span in which both votes were cast. */
  readonly span: Span;
}

/** Why a node has voted for two candidates in one term. */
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
    .filter((request) => request.message.term === term && history.replyTo(request)?.isPositive);
  for (const voter of new Set(granted.map(({ message }) => message.to))) {
    const votes = [rival, node].flatMap((leader) => voteFor(leader, voter, term, granted, history) ?? []);
    if (votes.length < 2) continue;
    const grants = votes.flatMap(({ request }) =>
      request === undefined ? [] : { line: request.line, note: `node ${voter} grants this request` }
    );
    return causesOfSecondVote(history, voter, term, votes)
      .map((cause) => ({ ...cause, proof: () => [...cause.proof?.(null) ?? [], ...grants] }));
  }
  return null;
}

/** The vote of `voter` for `leader`, or null if none of the `granted` requests shows one. */
function voteFor(
  leader: NodeId,
  voter: NodeId,
  term: number,
  granted: readonly Transit[],
  history: History,
): Vote | null {
  if (leader === voter) return ownVote(history, voter, term);
  const request = granted.find(({ message }) => message.from === leader && message.to === voter);
  return request === undefined ? null : { after: request.at, by: request.at, isOwn: false, request };
}

function ownVote(history: History, node: NodeId, term: number): Vote {
  const { after, by } = history.campaignOf(node, term);
  return { after, by, isOwn: true, request: undefined };
}

function causesOfSecondVote(history: History, node: NodeId, term: number, votes: readonly Vote[]): readonly Suspect[] {
  const [earlier, later] = votes.toSorted((a, b) => a.by - b.by);
  const span = { after: Math.min(earlier.after, later.after), by: later.by };
  const doubleVote = { history, node, term, earlier, later, span };
  // A node that campaigns after it has voted was already in that term, so its term is at fault and not its vote.
  const campaignsAfterVote = later.isOwn && later.after >= earlier.by;
  const hasReusedTerm = campaignsAfterVote || hasEntryOfOwnTerm(history, node, term);
  return hasReusedTerm ? causesOfReusedTerm(doubleVote) : causesOfForgottenVote(doubleVote);
}

/** Why a node campaigns in a term that it had already reached. */
function causesOfReusedTerm(doubleVote: DoubleVote): readonly Suspect[] {
  const { earlier, history, later, node, span, term } = doubleVote;
  const lostTerm = restartSuspects("term-not-persisted", history, node, span);
  const hadAdoptedTerm = history.sentBy(node).some(({ message, sentBy }) =>
    isResponse(message) && message.term >= term && sentBy > earlier.by && sentBy < later.by
  );
  const suspects = [
    lostTerm.known,
    suspectFallenTerm(doubleVote),
    suspect("term-not-incremented", true),
    lostTerm.hidden,
  ];
  return hadAdoptedTerm ? suspects : [suspectIgnoredTerm(doubleVote), ...suspects];
}

/** Why a node votes as if it had not voted. Bugs whose trigger the run shows come before checks that may be missing. */
function causesOfForgottenVote(doubleVote: DoubleVote): readonly Suspect[] {
  const { earlier, history, later, node, span, term } = doubleVote;
  const restart = restartSuspects("vote-not-persisted", history, node, span);
  const crash = history.latest("crash", node, { after: earlier.by, by: later.after });
  const leaderMessage = history.receivedBy(node, span)
    .findLast(({ message }) => message.term === term && isFromLeader(message));
  const triggered = [
    suspectAt("vote-not-persisted", crash, `${describeCrash(crash)} between sending the two votes`),
    restart.known,
    suspectFallenTerm(doubleVote),
    suspectReturnFromHigherTerm(doubleVote),
    suspectIgnoredTerm(doubleVote),
    suspectOldRequest(doubleVote),
    suspectAt("vote-cleared-in-term", leaderMessage, `node ${node} hears from the leader of that term`),
  ];

  const involvesOwnVote = earlier.isOwn || later.isOwn;
  const checksOwnVote = involvesOwnVote && refusesSecondVote(history, "own");
  const checksVote = checksOwnVote || refusesSecondVote(history, "other");
  const missingChecks = [
    suspect("own-vote-not-recorded", involvesOwnVote && checksVote && !checksOwnVote),
    suspect("vote-not-checked", !checksVote),
    suspect("term-not-incremented", later.isOwn),
  ];
  // The second request may itself clear the vote, if a handler steps down on an equal term.
  const cleared = suspect("vote-cleared-in-term", !checksVote || !missingChecks.some(isSupported));
  return [...triggered, ...missingChecks, ...unless(triggered, cleared), restart.hidden];
}

/** Between the votes, the node adopts a lower term, which clears its vote. */
function suspectFallenTerm({ earlier, history, later, node, term }: DoubleVote): Suspect {
  const request = answerInLowerTerm(history, node, term, { after: earlier.by, by: later.by });
  const note =
    `after its first vote, node ${node} gets a request of term ${request?.message.term}, and answers it in that term`;
  return suspectAt("lower-term-adopted", request, note);
}

/** The node has reached a higher term, and goes back to this one for its second vote. */
function suspectReturnFromHigherTerm({ history, later, node, term }: DoubleVote): Suspect {
  const startedAfter = history.lifeUntil(node, later.by).after;
  const inHigherTerm = history.sentBy(node)
    .filter(({ sentBy }) => sentBy >= startedAfter && sentBy < later.after)
    .find(({ message }) => message.term > term && hasRealTerm(message));
  const proof = history.replyTo(later.request)?.term === term ? inHigherTerm : undefined;
  return suspectAt("lower-term-adopted", proof, `node ${node} has sent this before its second vote`);
}

/** The node casts its first vote without adopting the term, so the vote is cleared when it later does. */
function suspectIgnoredTerm({ earlier, history, later, node, span, term }: DoubleVote): Suspect {
  // Some correct handlers answer with the term that they had before the request, and have the new one afterwards.
  const learnsTermOtherwise = history.receivedBy(node, span)
    .some(({ message }) => message.term >= term && message.type !== "RequestVote");
  const staysBehind = later.isOwn || learnsTermOtherwise || answerInOldTerm(history, later.request) !== undefined;
  const request = staysBehind ? answerInOldTerm(history, earlier.request) : undefined;
  return suspectAt("vote-request-term-ignored", request, `node ${node} answers this request in an earlier term`);
}

/** The node has moved on to a higher term, in which it has no vote yet, and grants the outdated request. */
function suspectOldRequest({ history, later, node, span, term }: DoubleVote): Suspect {
  const newer = history.receivedBy(node, span).find(({ message }) => message.term > term && hasRealTerm(message));
  const proof = history.replyTo(later.request)?.term === term ? undefined : newer;
  return suspectAt("old-request-accepted", proof, `node ${node} gets a message of term ${newer?.message.term}`);
}

/** A node can have an entry of the term in which it campaigns only if it was already in that term. */
function hasEntryOfOwnTerm(history: History, node: NodeId, term: number): boolean {
  return ofType(history.sentBy(node), "RequestVote").some(({ message }) =>
    message.term === term && message.last.term === term && message.last.index > 0
  );
}
