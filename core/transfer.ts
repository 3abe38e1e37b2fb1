// Leadership transfer (thesis §3.10): the leader brings the target up to date and then asks it to campaign at once.
import type { Option } from "fp-ts/lib/Option.js";
import { campaign, stepCampaign } from "./campaign.ts";
import { isQuorumActive, resetActivity } from "./check_quorum.ts";
import { isLearner, positionOf } from "./configuration.ts";
import { type DraftLeader, draftLeader } from "./draft.ts";
import { connectionTo, hasJustClosed } from "./early_election.ts";
import type { NodeId } from "./entry.ts";
import { avoidsStalls } from "./etcd_quirks.ts";
import { E, O } from "./fp_ts.ts";
import { type Handled, noEffects, refuse, withEffect } from "./handled.ts";
import { revokeLease } from "./lease.ts";
import type { ForwardedTransferLeader, Ticket, TimeoutNow, TransferLeader } from "./message.ts";
import type { Candidate, ElectionState, Follower, Leader, Node, PreCandidate, Transfer } from "./node.ts";
import type { Effect, Rejected, RejectReason } from "./outbox.ts";
import { voteResult } from "./quorum.ts";
import { Replication } from "./replicate.ts";
import { send } from "./send.ts";

type Request = TransferLeader | ForwardedTransferLeader;

/** Starts a leadership transfer, replacing any transfer to another node. */
export function stepTransferLeader(leader: Leader, request: Request): Handled {
  const { transferee } = request;
  if (positionOf(leader.configuration, transferee) < 0) return reject(leader, request, "TransfereeUnknown");
  if (isLearner(leader.configuration, transferee)) return reject(leader, request, "TransfereeIsLearner");
  if (O.isSome(leader.own.transfer) && leader.own.transfer.value.transferee === transferee) {
    return reject(leader, request, "AlreadyTransferring");
  }
  const replaced = O.match(() => [], (rejected: Rejected) => [rejected])(abortedTransfer(leader, "TransferReplaced"));
  const [after, effects] = transferee === leader.id
    ? reject({ ...leader, own: { ...leader.own, transfer: O.none } }, request, "AlreadyLeader")
    : startTransfer(leader, { transferee, ticket: ticketOf(request) });
  return [after, [...replaced, ...effects]];
}

/** Asks the target to campaign if it is up to date, and otherwise sends it the missing entries first. */
export function startTransfer(leader: Leader, transfer: Transfer): Handled {
  const position = positionOf(leader.configuration, transfer.transferee);
  const after = draftLeader(leader);
  const replication = new Replication(after);
  after.own.transfer = O.some(transfer);
  if (leader.own.progress[position].match === leader.log.lastIndex) {
    sendTimeoutNow(after, transfer.transferee, replication);
  } else replication.appendTo(position, true);
  restartTimer(after);
  return replication.handled();
}

/**
 * The election timer doubles as the transfer's timeout. It also schedules the quorum check, so restarting it must count
 * as a successful check. Otherwise repeated transfers would keep a leader without a quorum in office.
 */
function restartTimer(leader: DraftLeader): void {
  if (leader.options.checkQuorum && avoidsStalls(leader.options)) {
    if (!isQuorumActive(leader)) return;
    leader.own.progress = resetActivity(leader);
  }
  leader.electionElapsed = 0;
}

/**
 * Ends a transfer whose target has just closed its connection, instead of rejecting writes for a long timeout. The next
 * attempt need not back off. The lease stays revoked, because the target may be alive and have the `TimeoutNow`.
 */
export function reviewTransfer(before: Node, leader: Leader): Handled {
  const { election: { status }, own } = leader;
  const isLost = O.isSome(own.transfer) && hasJustClosed(before, leader, own.transfer.value.transferee);
  if (!isLost || status.hasLongTimeout !== true) return noEffects(leader);
  const after = { ...leader, own: { ...own, transfer: O.none, succession: { ...own.succession, attempt: O.none } } };
  const aborted = abortedTransfer(leader, "TransferTimedOut");
  return O.isSome(aborted) ? withEffect(after, aborted.value) : noEffects(after);
}

/** Whether a node with a long timeout would wait in vain for the election of `successor`, as connections have closed. */
export function isOutOfReach(node: Node, successor: NodeId): boolean {
  const { configuration, election: { status } } = node;
  const mayRun = (id: NodeId): boolean => connectionTo(node, id) !== "closed";
  return status.hasLongTimeout === true &&
    !(mayRun(successor) && voteResult(configuration, configuration.members.map(mayRun)) === "won");
}

/** Asks the up-to-date target of a transfer to campaign, which ends the leader's lease. */
export function sendTimeoutNow(leader: DraftLeader, to: NodeId, replication: Replication): void {
  leader.own.lease = revokeLease(leader);
  replication.emit(timeoutNow(leader, to));
}

/**
 * Campaigns at the leader's request, without a pre-vote. An unapplied configuration change prevents that, and the leader
 * asks only once, so with `retryTimeoutNow` the request is kept until the committed entries are applied.
 */
export function stepTimeoutNow(follower: Follower, { from }: Pick<TimeoutNow, "from">): Handled {
  const { applied, commit, election, options, term } = follower;
  const isApplying = applied < commit && !election.status.stalled;
  const mustWait = options.retryTimeoutNow === true && isApplying && E.isLeft(campaign(follower, "transfer"));
  if (mustWait) return noEffects(keepTimeoutNow(follower, O.some({ from, term })));
  return stepCampaign(keepTimeoutNow(follower, O.none), "transfer");
}

/** Handles a kept `TimeoutNow` again, or drops it if its term is over. */
export function retryTimeoutNow(node: Follower | PreCandidate | Candidate): Handled {
  const kept = node.election.timeoutNow;
  if (O.isNone(kept)) return noEffects(node);
  return node.role === "follower" && kept.value.term === node.term
    ? stepTimeoutNow(node, kept.value)
    : noEffects(keepTimeoutNow(node, O.none));
}

function keepTimeoutNow(node: Node, timeoutNow: ElectionState["timeoutNow"]): Node {
  return timeoutNow === node.election.timeoutNow ? node : { ...node, election: { ...node.election, timeoutNow } };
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

/** The message that asks `to` to campaign at once. */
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
