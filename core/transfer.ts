/**
 * Leadership transfer (thesis §3.10): the leader brings the target up to date and then asks it to campaign at once.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { isLearner, positionOf } from "./configuration.ts";
import { draftLeader } from "./draft.ts";
import type { NodeId } from "./entry.ts";
import { type Handled, noEffects, refuse, withEffect } from "./handled.ts";
import type { ForwardedTransferLeader, Ticket, TransferLeader } from "./message.ts";
import type { Candidate, Follower, Leader, Node, PreCandidate } from "./node.ts";
import type { Effect, Rejected, RejectReason } from "./outbox.ts";
import { Replication } from "./replicate.ts";
import { send } from "./send.ts";

type Request = TransferLeader | ForwardedTransferLeader;

/** Starts a leadership transfer, replacing any transfer to another node. */
export function stepTransferLeader(leader: Leader, request: Request): Handled {
  const { transferee } = request;
  const position = positionOf(leader.configuration, transferee);
  if (position < 0) return reject(leader, request, "TransfereeUnknown");
  if (isLearner(leader.configuration, transferee)) return reject(leader, request, "TransfereeIsLearner");
  if (O.isSome(leader.own.transfer) && leader.own.transfer.value.transferee === transferee) {
    return reject(leader, request, "AlreadyTransferring");
  }
  const after = draftLeader(leader);
  const replication = new Replication(after);
  const replaced = abortedTransfer(leader, "TransferReplaced");
  if (O.isSome(replaced)) replication.emit(replaced.value);
  if (transferee === leader.id) {
    after.own.transfer = O.none;
    const refusal = rejection(request, "AlreadyLeader");
    if (O.isSome(refusal)) replication.emit(refusal.value);
    return replication.handled();
  }
  // The election timer doubles as the transfer's timeout.
  after.electionElapsed = 0;
  after.own.transfer = O.some({ transferee, ticket: ticketOf(request) });
  if (leader.own.progress[position].match === leader.log.lastIndex) replication.emit(timeoutNow(leader, transferee));
  else replication.appendTo(position, true);
  return replication.handled();
}

/** Forwards a transfer request to the leader. */
export function forwardTransferLeader(follower: Follower, request: Request): Handled {
  if (O.isNone(follower.lead)) return dropTransferLeader(follower, request);
  if (request.type === "ForwardedTransferLeader" && request.term !== 0) {
    return refuse(follower, { type: "TermOnForwarded" });
  }
  const { id: from, term } = follower;
  const to = follower.lead.value;
  return withEffect(
    follower,
    send(follower, { type: "ForwardedTransferLeader", from, to, term, transferee: request.transferee }),
  );
}

/** Rejects a transfer request because no leader is known. */
export function dropTransferLeader(node: Follower | PreCandidate | Candidate, request: Request): Handled {
  return reject(node, request, "NoLeader");
}

/** The rejection for an aborted transfer. None unless the leader's own host requested the transfer. */
export function abortedTransfer({ own: { transfer } }: Leader, reason: RejectReason): Option<Rejected> {
  if (O.isNone(transfer) || O.isNone(transfer.value.ticket)) return O.none;
  return O.some({ type: "Rejected", ticket: transfer.value.ticket, reason });
}

/** Asks an up-to-date transfer target to campaign. */
export function timeoutNow(leader: Leader, to: NodeId): Effect {
  return send(leader, { type: "TimeoutNow", from: leader.id, to, term: leader.term });
}

function reject(node: Node, request: Request, reason: RejectReason): Handled {
  const refusal = rejection(request, reason);
  return O.isNone(refusal) ? noEffects(node) : withEffect(node, refusal.value);
}

function rejection(request: Request, reason: RejectReason): Option<Rejected> {
  const ticket = ticketOf(request);
  return O.isNone(ticket) ? O.none : O.some({ type: "Rejected", ticket, reason });
}

function ticketOf(request: Request): Option<Ticket> {
  return request.type === "TransferLeader" ? O.some(request.ticket) : O.none;
}
