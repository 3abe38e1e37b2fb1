/**
 * Voting (§5.2, §5.4.1): the same in every role, because a higher term has already made the node a follower.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Configuration } from "./configuration.ts";
import { idOrNone, type NodeId, sameId } from "./entry.ts";
import { ackWhenDurable, type Handled, refuse } from "./handled.ts";
import type { RequestPreVote, RequestVote } from "./message.ts";
import type { Node, Votes } from "./node.ts";
import { type VoteResult, voteResult } from "./quorum.ts";

/** Why a vote is refused. */
export type WhyRefused =
  | { readonly type: "VotedForAnother"; readonly vote: NodeId }
  | { readonly type: "LeaderKnown"; readonly lead: NodeId }
  | { readonly type: "LogBehind" };

/** Grants or refuses a vote. The response is sent once the vote is durable. */
export function stepRequestVote(node: Node, request: RequestVote): Handled {
  return pipe(
    grantVote(node, request),
    E.match(
      () => respond(node, request, false),
      (voter) => respond(voter, request, true),
    ),
  );
}

/** Reports whether the node would grant its vote, without changing any state (thesis §9.6). */
export function stepRequestPreVote(node: Node, request: RequestPreVote): Handled {
  return respond(node, request, E.isRight(checkVote(node, request)));
}

/** Records a vote for the sender of `request` and resets the election timer, or returns the reason for refusing. */
export function grantVote(node: Node, request: RequestVote): Either<WhyRefused, Node> {
  return pipe(
    checkVote(node, request),
    E.map((): Node => ({ ...node, vote: idOrNone(request.from), electionElapsed: 0 })),
  );
}

/** "If votedFor is null or candidateId, and candidate's log is at least as up-to-date as receiver's log" (Figure 2). */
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

/** The outcome of an election, or none while it is undecided (§5.2, §6). Votes of non-members are ignored. */
export function tally(votes: Votes, configuration: Configuration): Option<"won" | "lost"> {
  const byMember = configuration.members.map((id) => votes.find(({ from }) => from === id)?.granted);
  return decided(voteResult(configuration, byMember));
}

const decided: (result: VoteResult) => Option<"won" | "lost"> = O.fromPredicate((result) => result !== "pending");

/** The vote or known leader that rules out a vote for the sender in the requested term. */
function priorCommitment(node: Node, request: RequestVote | RequestPreVote): Option<WhyRefused> {
  const isForFutureTerm = request.type === "RequestPreVote" && request.term > node.term;
  if (isForFutureTerm || sameId(node.vote, idOrNone(request.from))) return O.none;
  return O.isSome(node.vote) ? votedForAnother(node.vote) : leaderKnown(node.lead);
}

const votedForAnother = O.map((vote: NodeId): WhyRefused => ({ type: "VotedForAnother", vote }));
const leaderKnown = O.map((lead: NodeId): WhyRefused => ({ type: "LeaderKnown", lead }));

function checkLog(node: Node, request: RequestVote | RequestPreVote): Either<WhyRefused, null> {
  return node.log.isUpToDate(request.last) ? E.right(null) : E.left({ type: "LogBehind" });
}

// A grant carries the requested term: a pre-candidate would ignore a response with the voter's older term.
function respond(node: Node, request: RequestVote | RequestPreVote, granted: boolean): Handled {
  const type = request.type === "RequestVote" ? "RequestVoteResponse" : "RequestPreVoteResponse";
  const term = granted ? request.term : node.term;
  if (term === 0) return refuse(node, { type: "TermMissing" });
  return ackWhenDurable(node, { type, from: node.id, to: request.from, term, granted });
}
