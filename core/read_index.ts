// Linearizable reads without writing to the log (§8, thesis §6.4): the leader notes its commit index, makes sure that it
// still leads, and the read may be served once that index is applied.
//
// A deposed leader may not know that it is deposed, so it needs one of three proofs: a round of heartbeats (`ReadIndex`),
// a lease (`LeaseRead`), or the request of a follower that completes its quorum (`WitnessedRead`).
import type { Option } from "fp-ts/lib/Option.js";
import { hasCommittedInTerm } from "./commit.ts";
import { isSingleton, isVoter } from "./configuration.ts";
import { type DraftLeader, draftLeader } from "./draft.ts";
import type { NodeId } from "./entry.ts";
import { avoidsStalls, checksEveryRead, checksPeers } from "./etcd_quirks.ts";
import { O } from "./fp_ts.ts";
import { type Handled, noEffects, refuse, withEffect } from "./handled.ts";
import { asksForShortPromises, leaseMs } from "./lease.ts";
import type { LeaseRead, ReadIndexResponse, Ticket, WitnessedRead } from "./message.ts";
import type { Candidate, Follower, Leader, Node, PreCandidate, ReadAck, ReadRequest, Reads } from "./node.ts";
import type { Effect } from "./outbox.ts";
import { quorumMatch, voteResult } from "./quorum.ts";
import { Replication } from "./replicate.ts";
import { send } from "./send.ts";

/** Handles a read request on the leader. A sole voter needs nobody's confirmation. */
export function stepReadIndex(leader: Leader, request: ReadRequest): Handled {
  if (isSingleton(leader.configuration) && (mayServeReads(leader) || !checksEveryRead(leader.options))) {
    return withEffect(leader, answer(leader, request, leader.commit));
  }
  const after = draftLeader(leader);
  // The commit index may be stale until the leader commits an entry in its term (§8), so defer the read.
  if (!hasCommittedInTerm(leader)) {
    after.heldReads = [...leader.heldReads, request];
    return noEffects(after);
  }
  const replication = new Replication(after);
  serve(after, request, replication);
  return replication.handled();
}

/** Confirms a read at once if the node's lease is still running. A short promise may have ended unnoticed. */
export function stepLeaseRead(node: Node, { elapsedMs, ticket }: LeaseRead): Handled {
  if (!(elapsedMs >= 0)) return refuse(node, { type: "NotADuration" });
  return confirmIf(!asksForShortPromises(node) && leaseMs(node) > elapsedMs, node, ticket);
}

/**
 * Confirms a read at once if the leader and the witness form a quorum in the leader's term, as they do among three
 * voters. A later leader needs the vote of one of them, so none can have committed anything before the witness's reads
 * started. This says nothing about reads on other nodes, which may have started later.
 */
export function stepWitnessedRead(node: Node, { term, ticket, witness }: WitnessedRead): Handled {
  const { configuration, id } = node;
  const votes = configuration.members.map((member) => member === id || member === witness);
  return confirmIf(term === node.term && voteResult(configuration, votes) === "won", node, ticket);
}

/**
 * Whether the node is a leader that knows the cluster's commit index. A sole voter that has restarted may have applied
 * more than its stored commit index, and a leader that has left a single other voter behind may have been replaced.
 */
export function mayServeReads(node: Node): boolean {
  const { configuration, id } = node;
  return node.role === "leader" && hasCommittedInTerm(node) &&
    (!isSingleton(configuration) || isVoter(configuration, id));
}

function confirmIf(isProven: boolean, node: Node, ticket: Ticket): Handled {
  if (!isProven || !mayServeReads(node)) return noEffects(node);
  return withEffect(node, { type: "ReadReady", ticket, index: node.commit });
}

/** Forwards a read request to the leader. */
export function forwardReadIndex(follower: Follower, request: ReadRequest): Handled {
  if (O.isNone(follower.lead)) return dropReadIndex(follower, request);
  const own = request.type === "ReadIndex";
  if (!own && request.term !== 0) return refuse(follower, { type: "TermOnForwarded" });
  const from = own ? follower.id : request.from;
  const to = follower.lead.value;
  return withEffect(
    follower,
    send(follower, { type: "ForwardedReadIndex", from, to, term: 0, context: request.context }),
  );
}

/** Rejects a local read, or drops a forwarded one, because no leader is known. */
export function dropReadIndex(node: Follower | PreCandidate | Candidate, request: ReadRequest): Handled {
  if (request.type === "ForwardedReadIndex") return noEffects(node);
  return withEffect(node, { type: "Rejected", ticket: O.some(request.ticket), reason: "NoLeader" });
}

/** Passes the leader's response to a forwarded read on to the host. */
export function stepReadIndexResponse(follower: Follower, { context, index }: ReadIndexResponse): Handled {
  return withEffect(follower, { type: "ForwardedReadReady", context, index });
}

/** Resumes deferred reads once the leader has committed an entry in its term. */
export function releaseHeldReads(leader: DraftLeader, replication: Replication): void {
  if (leader.heldReads.length === 0 || !hasCommittedInTerm(leader)) return;
  const held = leader.heldReads;
  leader.heldReads = [];
  for (const request of held) serve(leader, request, replication);
}

/** Completes the reads that waited only for members or commits that the new configuration does not need. */
export function reconsiderReads(leader: DraftLeader, replication: Replication): void {
  if (!avoidsStalls(leader.options)) return;
  releaseHeldReads(leader, replication);
  confirmOwnReads(leader, replication);
}

/** The position of the last pending read. A heartbeat response that echoes it acknowledges all earlier reads too. */
export function lastReadPosition(reads: Reads): Option<number> {
  return reads.pending.length === 0 ? O.none : O.some(reads.confirmed + reads.pending.length);
}

/**
 * Records that `from` acknowledged the reads up to `position`, and completes the reads that now have a quorum. Returns
 * false if the position is invalid.
 */
export function confirmReads(
  leader: DraftLeader,
  from: NodeId,
  position: number,
  replication: Replication,
): boolean {
  const { confirmed, pending, acks: before } = leader.own.reads;
  // Such an acknowledgement would count for the next reads, which start after it was sent.
  if (position > confirmed + pending.length && checksPeers(leader.options)) return false;
  const acks = acknowledgeReads(before, from, position);
  const count = Math.max(quorumPosition(leader, acks) - confirmed, 0);
  if (!(Number.isInteger(position) && position >= 0) || count > pending.length) return false;
  leader.own.reads = { confirmed: confirmed + count, pending: pending.slice(count), acks };
  for (const { index, request } of pending.slice(0, count)) replication.emit(answer(leader, request, index));
  return true;
}

function serve(leader: DraftLeader, request: ReadRequest, replication: Replication): void {
  switch (leader.options.readOnlyOption) {
    case "safe": {
      const { confirmed, pending, acks } = leader.own.reads;
      const position = confirmed + pending.length + 1;
      leader.own.reads = {
        confirmed,
        pending: [...pending, { index: leader.commit, request }],
        acks: acknowledgeReads(acks, leader.id, position),
      };
      replication.heartbeatToAll(O.some(position));
      // A sole voter may get no response at all. It gets here with a deferred read, or in a joint configuration.
      if (leader.configuration.voters.length === 1 && avoidsStalls(leader.options)) {
        confirmOwnReads(leader, replication);
      }
      return;
    }
    case "leaseBased": // trusts the last quorum check, which may be out of date (thesis §6.4.1)
      replication.emit(answer(leader, request, leader.commit));
      return;
  }
}

/** Completes the pending reads for which the acknowledgements so far, with the leader's own, are a quorum. */
function confirmOwnReads(leader: DraftLeader, replication: Replication): void {
  const position = lastReadPosition(leader.own.reads);
  if (O.isSome(position)) confirmReads(leader, leader.id, position.value, replication);
}

function answer(node: Node, request: ReadRequest, index: number): Effect {
  if (request.type === "ReadIndex") return { type: "ReadReady", ticket: request.ticket, index };
  const { from: to, context } = request;
  if (to === node.id) return { type: "ForwardedReadReady", context, index };
  return send(node, { type: "ReadIndexResponse", from: node.id, to, term: node.term, context, index });
}

function acknowledgeReads(acks: readonly ReadAck[], from: NodeId, position: number): readonly ReadAck[] {
  const known = acks.find((ack) => ack.from === from);
  if (known === undefined) return [...acks, { from, position }];
  return known.position >= position ? acks : acks.map((ack) => ack === known ? { from, position } : ack);
}

function quorumPosition({ configuration }: Leader, acks: readonly ReadAck[]): number {
  return quorumMatch(
    configuration,
    configuration.members.map((id) => ({ match: acks.find((ack) => ack.from === id)?.position ?? 0 })),
  );
}
