// Appending and forwarding client proposals (§5.3).
import type { Either } from "fp-ts/lib/Either.js";
import { accepted } from "./append.ts";
import { isJoint, positionOf } from "./configuration.ts";
import { decodeConfChange } from "./conf_change_bytes.ts";
import { type DraftLeader, draftLeader } from "./draft.ts";
import { EMPTY_PROPOSAL, entryAt, isConfChange, NO_BYTES, payloadSize, type Proposal, proposal } from "./entry.ts";
import { E, O } from "./fp_ts.ts";
import { type Handled, noEffects, persistThen, refuse, withEffect } from "./handled.ts";
import type { ForwardedPropose, Propose } from "./message.ts";
import type { Candidate, Follower, Leader, PreCandidate } from "./node.ts";
import type { Rejected, RejectReason } from "./outbox.ts";
import { Replication } from "./replicate.ts";
import { send } from "./send.ts";

type Request = Propose | ForwardedPropose;

/** Appends the proposals to the leader's log and replicates them (§5.3). */
export function stepPropose(leader: Leader, request: Request): Handled {
  if (request.entries.length === 0) return refuse(leader, { type: "EmptyProposal" });
  if (!hasBytePayloads(request.entries)) return refuse(leader, { type: "PayloadNotBytes" });
  if (positionOf(leader.configuration, leader.id) < 0) return withEffect(leader, rejection(request, "NotAMember"));
  if (O.isSome(leader.own.transfer)) return withEffect(leader, rejection(request, "TransferInProgress"));
  if (!request.entries.some(isConfChange)) return append(leader, request, request.entries, leader.own.pendingConfIndex);
  const checked = checkConfChanges(leader, request.entries);
  if (E.isLeft(checked)) return refuse(leader, { type: "UnreadableConfChange" });
  const { entries, pendingConfIndex, reasons } = checked.right;
  const handled = append(leader, request, entries, pendingConfIndex);
  const refused = handled[1].length > 0 && handled[1][0].type === "Refused";
  return reasons.length === 0 || refused
    ? handled
    : [handled[0], [...handled[1], ...reasons.map((why) => rejection(request, why))]];
}

/** Whether every payload is a byte array. A JSON round trip yields plain objects, which would corrupt the log. */
function hasBytePayloads(entries: readonly Proposal[]): boolean {
  return entries.every(({ data }) => ArrayBuffer.isView(data));
}

function append(
  leader: Leader,
  request: Request,
  entries: readonly Proposal[],
  pendingConfIndex: number,
): Handled {
  const size = payloadSize(entries);
  const after = draftLeader(leader);
  const { own } = after;
  own.pendingConfIndex = pendingConfIndex;
  // The limit never rejects an empty proposal or the only uncommitted one. As in etcd, a configuration change that is
  // rejected here still updates `pendingConfIndex`.
  if (own.uncommittedSize > 0 && size > 0 && own.uncommittedSize + size > leader.options.maxUncommittedSize) {
    return withEffect(after, rejection(request, "UncommittedSizeExceeded"));
  }
  own.uncommittedSize += size;
  const replication = appendProposals(after, entries);
  if (request.type === "Propose") {
    const { ticket } = request;
    replication.emit({ type: "Appended", ticket, first: leader.log.lastIndex + 1, count: entries.length });
  }
  return replication.handled();
}

/** Forwards a proposal to the leader, unless forwarding is disabled (thesis §6.2). */
export function forwardPropose(follower: Follower, request: Request): Handled {
  if (O.isNone(follower.lead)) return dropPropose(follower, request);
  if (follower.options.disableProposalForwarding) return withEffect(follower, rejection(request, "ForwardingDisabled"));
  const own = request.type === "Propose";
  if (!own && request.term !== 0) return refuse(follower, { type: "TermOnForwarded" });
  const from = own ? follower.id : request.from;
  const to = follower.lead.value;
  return withEffect(
    follower,
    send(follower, { type: "ForwardedPropose", from, to, term: 0, entries: request.entries }),
  );
}

/** Rejects a proposal because no leader is known. */
export function dropPropose(node: Follower | PreCandidate | Candidate, request: Request): Handled {
  return withEffect(node, rejection(request, "NoLeader"));
}

/** Appends a new leader's no-op entry. Committing it also commits all earlier entries (§5.4.2, §8). */
export function appendNoop(leader: Leader): Handled {
  return appendProposals(draftLeader(leader), NOOP).handled();
}

/** Proposes leaving a joint configuration with `autoLeave`, once that configuration is applied (§6). */
export function proposeAutoLeave(leader: Leader): Handled {
  const { configuration, id, applied, own } = leader;
  if (!configuration.autoLeave || applied < own.pendingConfIndex) return noEffects(leader);
  // During a leadership transfer, leave it to a later tick or the next leader.
  if (positionOf(configuration, id) < 0 || O.isSome(own.transfer)) return noEffects(leader);
  const after = draftLeader(leader);
  after.own.pendingConfIndex = leader.log.lastIndex + 1;
  return appendProposals(after, LEAVE_JOINT).handled();
}

const NOOP: readonly Proposal[] = [proposal(NO_BYTES)];
const LEAVE_JOINT: readonly Proposal[] = [proposal(NO_BYTES, "confChangeV2")];

// "The leader appends the command to its log as a new entry, then issues AppendEntries RPCs in parallel" (§5.3). The
// leader counts towards the quorum only after its own write is durable.
function appendProposals(leader: DraftLeader, proposals: readonly Proposal[]): Replication {
  const first = leader.log.lastIndex + 1;
  leader.log = leader.log.append(proposals.map((proposed, i) => entryAt(proposed, first + i, leader.term)));
  const replication = new Replication(leader);
  replication.emit(persistThen(leader, accepted(leader, leader.id, leader.log.lastIndex)));
  replication.appendToAll(true);
  return replication;
}

interface Checked {
  readonly entries: readonly Proposal[];
  readonly pendingConfIndex: number;
  /** Why changes were replaced by empty entries. */
  readonly reasons: readonly RejectReason[];
}

// Only one configuration change may be pending (§6). Any other is replaced by an empty entry.
function checkConfChanges(leader: Leader, entries: readonly Proposal[]): Either<"Unreadable", Checked> {
  let { pendingConfIndex } = leader.own;
  const checked: Proposal[] = [];
  const reasons: RejectReason[] = [];
  for (const entry of entries) {
    let accepted = entry;
    if (isConfChange(entry)) {
      const change = decodeConfChange(entry);
      if (E.isLeft(change)) return E.left("Unreadable");
      const reason = confChangeRejection(leader, pendingConfIndex, change.right.changes.length === 0);
      if (reason !== null && !leader.options.disableConfChangeValidation) {
        accepted = EMPTY_PROPOSAL;
        reasons.push(reason);
      } else {
        pendingConfIndex = leader.log.lastIndex + checked.length + 1;
      }
    }
    checked.push(accepted);
  }
  return E.right({ entries: checked, pendingConfIndex, reasons });
}

function confChangeRejection(leader: Leader, pendingConfIndex: number, leaves: boolean): RejectReason | null {
  if (pendingConfIndex > leader.applied) return "ConfChangePending";
  const joint = isJoint(leader.configuration);
  if (joint && !leaves) return "ConfChangeWhileJoint";
  return !joint && leaves ? "ConfChangeNotJoint" : null;
}

function rejection(request: Request, reason: RejectReason): Rejected {
  return { type: "Rejected", ticket: request.type === "Propose" ? O.some(request.ticket) : O.none, reason };
}
