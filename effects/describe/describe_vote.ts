// Explains a vote with the terms and indexes that decided it. The playground, the viewer and the commands all use these
// words.
import * as O from "fp-ts/lib/Option.js";
import type { Message, RequestPreVote, RequestVote } from "../../core/message.ts";
import type { Node } from "../../core/node.ts";
import type { Outbox } from "../../core/outbox.ts";
import { whyNoVote } from "../../core/vote.ts";
import { many, milliseconds, position } from "./describe.ts";
import { forEachSent } from "../../core/message_origin.ts";
import type { NodeId } from "../../core/entry.ts";

type Request = RequestVote | RequestPreVote;

export function isVoteRequest(message: Message): message is Request {
  return message.type === "RequestVote" || message.type === "RequestPreVote";
}

/**
 * What `voter` does with a request, and why: `votes for node 2 in term 2, because …`. `voter` is the state before the
 * step, and `outbox` is the step's result.
 */
export function describeVote(voter: Node, request: Request, outbox: Outbox): string {
  const verb = verbFor(voter, request, outbox);
  return `${verb} for node ${request.from} in term ${request.term}, because ${reasonForVote(voter, request)}`;
}

function verbFor(voter: Node, request: Request, outbox: Outbox): string {
  const isPreVote = request.type === "RequestPreVote";
  if (O.isNone(whyNoVote(voter, request))) return isPreVote ? "would vote" : "votes";
  const sent: Message[] = [];
  forEachSent(outbox, (message) => sent.push(message));
  if (!sent.some((message) => "granted" in message)) return "ignores the request to vote";
  return isPreVote ? "would not vote" : "refuses to vote";
}

/** Why `voter` grants, refuses or ignores a request, as a clause. */
export function reasonForVote(voter: Node, request: Request): string {
  const why = O.toNullable(whyNoVote(voter, request));
  switch (why?.type) {
    case undefined:
      return reasonToGrant(voter, request);
    case "StaleTerm":
      return `it is already in term ${why.term}`;
    case "InvalidTerm":
      return `no election has the term ${request.term}`;
    case "LeaderActive":
      return describeActiveLeader(voter, why.lead);
    case "Promised":
      return describePromise(voter);
    case "LacksLostEntries":
      return `it lost log entries up to ${position(why.lost)} to corruption, and the candidate's log ends at ` +
        position(request.last);
    case "EmptyLog":
      return "the candidate's log is empty, although the cluster already has a log";
    case "HigherTermAnnounced":
      return `it is waiting for a restored node that starts in term ${why.term} to campaign`;
    case "VotedForAnother":
      if (request.term > voter.term) return "it is campaigning too, and goes first by priority or ID";
      return `it has voted for ${why.vote === voter.id ? "itself" : `node ${why.vote}`} in term ${voter.term}`;
    case "LeaderKnown":
      return `it knows that node ${why.lead} leads term ${voter.term}`;
    case "LogBehind":
      return compareLogs(voter, request, "less up to date than");
  }
}

function reasonToGrant(voter: Node, request: Request): string {
  const isRepeated = voter.term === request.term && O.toNullable(voter.vote) === request.from;
  const vote = `it has ${isRepeated ? "voted for no other node" : "not voted"} in term ${request.term}`;
  return `${vote}, and ${compareLogs(voter, request, "at least as up to date as")}`;
}

function compareLogs(voter: Node, { from, last }: Request, relation: string): string {
  return `node ${from}'s log (${position(last)}) is ${relation} its own (${position(voter.log.last)})`;
}

function describeActiveLeader({ electionElapsed, id }: Node, leader: NodeId): string {
  if (leader === id) return "it is the leader and recently heard from a majority";
  const when = electionElapsed === 0 ? "just" : many(electionElapsed, "tick");
  return `it has heard from leader ${leader} ${when} before, within the election timeout`;
}

/** A promise that was just renewed has its full duration left, although the node has not started to count it yet. */
function describePromise({ election, options: { promiseMs = 0 } }: Node): string {
  const { isPromiseRenewed, promisedMs, shortPromise } = election;
  const isRenewed = isPromiseRenewed || shortPromise?.isRenewed;
  const left = milliseconds(Math.max(promisedMs, shortPromise?.remainingMs ?? 0, isRenewed ? promiseMs : 0));
  return `it promised at its last heartbeat or restart not to vote for another ${left}, which protects leases`;
}
