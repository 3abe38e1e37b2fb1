// Voting (§5.2, §5.4.1), which is the same in every role. Every reason for withholding a vote is in this file.
//
// A node first decides whether to consider a request at all. An ignored request changes nothing, not even the term, so
// it cannot disturb a working leader. The node then adopts the request's term, and grants or refuses its vote.
import type { Either } from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import { noticeForRefused } from "./commit_notice.ts";
import type { Configuration } from "./configuration.ts";
import { isFromDeposedLeader, isRival, outranks } from "./early_election.ts";
import { type EntryId, idOrNone, type NodeId, sameId } from "./entry.ts";
import { checksPeers } from "./etcd_quirks.ts";
import { E, O, pipe } from "./fp_ts.ts";
import { ackWhenDurable, type Handled, noEffects, refuse } from "./handled.ts";
import { isPromised } from "./lease.ts";
import type { RequestPreVote, RequestVote } from "./message.ts";
import type { Node, PreCandidate, Votes } from "./node.ts";
import type { Effect } from "./outbox.ts";
import { type VoteResult, voteResult } from "./quorum.ts";
import { send } from "./send.ts";
import { adoptTerm, isAdoptable } from "./term.ts";

/** Why a vote is refused. */
export type WhyRefused =
  | { readonly type: "VotedForAnother"; readonly vote: NodeId }
  | { readonly type: "LeaderKnown"; readonly lead: NodeId }
  | { readonly type: "LogBehind" };

/** Why a node must not help elect a candidate. These reasons also keep the node itself from campaigning. */
export type WhyUnsupported =
  | { readonly type: "LacksLostEntries"; readonly lost: EntryId }
  | { readonly type: "EmptyLog" }
  | { readonly type: "HigherTermAnnounced"; readonly term: number };

/** Why a vote request is ignored. */
export type WhyIgnored =
  | { readonly type: "LeaderActive"; readonly lead: NodeId }
  | { readonly type: "Promised" }
  | WhyUnsupported;

/** Why a vote request gets no vote. */
export type WhyNoVote =
  | { readonly type: "StaleTerm"; readonly term: number }
  | { readonly type: "InvalidTerm" }
  | WhyIgnored
  | WhyRefused;

type Request = RequestVote | RequestPreVote;

/** Ignores the request, or grants or refuses a vote. The response is sent once the vote is durable. */
export function stepRequestVote(node: Node, request: RequestVote): Handled {
  return unlessIgnored(node, request, (voter) =>
    pipe(
      checkVote(voter, request),
      E.match(
        (why) => refuseVote(voter, request, why),
        () => respond(voteFor(voter, request), request, true),
      ),
    ));
}

/** Ignores the request, or reports whether the node would grant its vote, which binds it to nothing (thesis §9.6). */
export function stepRequestPreVote(node: Node, request: RequestPreVote): Handled {
  return unlessIgnored(node, request, (voter) =>
    pipe(
      checkVote(voter, request),
      E.match(
        (why) => isRival(voter, request) ? refuseRival(voter, request, why) : refuseVote(voter, request, why),
        () => respond(yieldToRival(voter, request), request, true),
      ),
    ));
}

/** The message with which a pre-candidate asks `to` for its pre-vote. */
export function requestPreVote(candidate: PreCandidate, to: NodeId): Effect {
  const { id: from, log: { last }, term } = candidate;
  return send(candidate, { type: "RequestPreVote", from, to, term: term + 1, last, transfer: false });
}

/** Refuses a rival and asks it again. It has ignored the first request if that arrived before it lost its leader. */
function refuseRival(node: PreCandidate, request: RequestPreVote, why: WhyRefused): Handled {
  if (node.term === 0) return noEffects(node); // a refusal needs a term, and there has been no leader to lose
  const [after, effects] = refuseVote(node, request, why);
  const hasAnswered = node.own.some(({ from }) => from === request.from);
  return [after, hasAnswered ? effects : [...effects, requestPreVote(node, request.from)]];
}

/** Counts a better rival against the node, even if the rival had granted its pre-vote before it began to campaign. */
function yieldToRival(node: Node, request: RequestPreVote): Node {
  if (!isRival(node, request)) return node;
  return { ...node, own: recordVote(node.own.filter(({ from }) => from !== request.from), request.from, false) };
}

/**
 * The node after `step(node, request)` has granted its vote, or the reason why it grants none.
 *
 * @category Reducer
 */
export function grantVote(node: Node, request: RequestVote): Either<WhyNoVote, Node> {
  return pipe(willingVoter(node, request), E.map((voter: Node) => voteFor(voter, request)));
}

/**
 * The reason why `step(node, request)` grants no vote, or none if it grants one.
 *
 * @category Reducer
 */
export function whyNoVote(node: Node, request: RequestVote | RequestPreVote): Option<WhyNoVote> {
  return pipe(willingVoter(node, request), E.match((why: WhyNoVote): Option<WhyNoVote> => O.some(why), () => O.none));
}

/** Takes a request through every check of `step`, and returns the node that is about to grant it. */
function willingVoter(node: Node, request: Request): Either<WhyNoVote, Node> {
  const { term } = request;
  if (term === 0 && checksPeers(node.options)) return E.left({ type: "InvalidTerm" });
  if (term !== 0 && term < node.term) return E.left({ type: "StaleTerm", term: node.term });
  if (term !== node.term && !isAdoptable(term)) return E.left({ type: "InvalidTerm" });
  return pipe(consider(node, request), E.tap((voter: Node) => checkVote(voter, request)));
}

/** The reason against a candidate for `term` whose log ends at `last`, from the facts that the host has reported. */
export function whyUnsupported({ election }: Node, term: number, last: EntryId): Option<WhyUnsupported> {
  const { announced, clusterExists, lost } = election;
  // The node may have acknowledged the lost entries, so a leader without them could lack a committed write.
  if (O.isSome(lost) && !isAsUpToDate(last, lost.value)) return O.some({ type: "LacksLostEntries", lost: lost.value });
  if (clusterExists && last.index === 0) return O.some({ type: "EmptyLog" });
  if (O.isSome(announced) && term <= announced.value.term) {
    return O.some({ type: "HigherTermAnnounced", term: announced.value.term });
  }
  return O.none;
}

/** Whether a log that ends at `last` is at least as up-to-date as one that ends at `other` (§5.4.1). */
export function isAsUpToDate(last: EntryId, other: EntryId): boolean {
  return last.term > other.term || (last.term === other.term && last.index >= other.index);
}

/** The end of the durable part of the node's log. */
export function durableEnd({ log, stable }: Node): EntryId {
  return { index: stable, term: log.termAt(stable) };
}

function unlessIgnored(node: Node, request: Request, answer: (voter: Node) => Handled): Handled {
  return pipe(consider(node, request), E.match(() => noEffects(node), answer));
}

/** Returns the reason to ignore the request, or else the node, which adopts a higher term except in a pre-vote. */
function consider(node: Node, request: Request): Either<WhyIgnored, Node> {
  const isNewTerm = request.type === "RequestVote" && request.term > node.term;
  return pipe(
    whyLoyal(node, request),
    O.alt((): Option<WhyIgnored> => whyUnsupported(node, request.term, request.last)),
    O.match((): Either<WhyIgnored, Node> => E.right(isNewTerm ? adoptTerm(node, request) : node), E.left),
  );
}

/**
 * Why the node ignores the request to protect a leader: it has just heard from one (§6, thesis §4.2.3), or its promise
 * is still running. Neither applies in a transfer, because the leader itself asked for that election.
 */
function whyLoyal(node: Node, request: Request): Option<WhyIgnored> {
  if (request.transfer) return O.none;
  const { electionElapsed, lead, options: { checkQuorum, electionTick } } = node;
  const isRecent = electionElapsed < electionTick && !isFromDeposedLeader(node, request);
  if (checkQuorum && request.term > node.term && O.isSome(lead) && isRecent) {
    return O.some({ type: "LeaderActive", lead: lead.value });
  }
  return isPromised(node) ? O.some({ type: "Promised" }) : O.none;
}

/** Records a vote for the sender of `request`, and resets the election timer. */
function voteFor(node: Node, request: RequestVote): Node {
  return { ...node, vote: idOrNone(request.from), electionElapsed: 0 };
}

/**
 * "If votedFor is null or candidateId, and candidate's log is at least as up-to-date as receiver's log" (Figure 2). The
 * node must already have adopted the term of a `RequestVote`.
 */
export function checkVote(node: Node, request: RequestVote | RequestPreVote): Either<WhyRefused, null> {
  return pipe(
    priorCommitment(node, request),
    O.match(() => checkLog(node, request), E.left),
  );
}

/** Adds a response to `votes`. Only the first response of each voter counts. */
export function recordVote(votes: Votes, from: NodeId, granted: boolean): Votes {
  return votes.some((vote) => vote.from === from) ? votes : [...votes, { from, granted }];
}

/**
 * The outcome of an election, or none while it is undecided (§5.2, §6). Votes of non-members are ignored, and
 * without any voter, an election is lost.
 *
 * @category Reducer
 */
export function tally(votes: Votes, configuration: Configuration): Option<"won" | "lost"> {
  if (configuration.voters.length === 0) return O.some("lost");
  const byMember = configuration.members.map((id) => votes.find(({ from }) => from === id)?.granted);
  return decided(voteResult(configuration, byMember));
}

const decided: (result: VoteResult) => Option<"won" | "lost"> = O.fromPredicate((result) => result !== "pending");

/**
 * The vote or known leader that rules out a vote for the sender in the requested term. In an early election, a node keeps
 * its pre-vote for itself unless the sender outranks it.
 */
function priorCommitment(node: Node, request: Request): Option<WhyRefused> {
  const goesFirst = request.type === "RequestPreVote" && isRival(node, request) && outranks(node, request);
  if (goesFirst) return votedForAnother(O.some(node.id));
  const isForFutureTerm = request.type === "RequestPreVote" && request.term > node.term;
  if (isForFutureTerm || sameId(node.vote, idOrNone(request.from))) return O.none;
  return O.isSome(node.vote) ? votedForAnother(node.vote) : leaderKnown(node.lead);
}

const votedForAnother = O.map((vote: NodeId): WhyRefused => ({ type: "VotedForAnother", vote }));
const leaderKnown = O.map((lead: NodeId): WhyRefused => ({ type: "LeaderKnown", lead }));

function checkLog(node: Node, request: Request): Either<WhyRefused, null> {
  return node.log.isUpToDate(request.last) ? E.right(null) : E.left({ type: "LogBehind" });
}

function refuseVote(node: Node, request: Request, why: WhyRefused): Handled {
  const [after, effects] = respond(node, request, false);
  const notice = why.type === "LogBehind" ? noticeForRefused(node, request.from) : O.none;
  return [after, O.isSome(notice) ? [...effects, notice.value] : effects];
}

// A grant carries the requested term: a pre-candidate would ignore a response with the voter's older term.
function respond(node: Node, request: Request, granted: boolean): Handled {
  const type = request.type === "RequestVote" ? "RequestVoteResponse" : "RequestPreVoteResponse";
  const term = granted ? request.term : node.term;
  if (term === 0) return refuse(node, { type: "TermMissing" });
  return ackWhenDurable(node, { type, from: node.id, to: request.from, term, granted });
}
