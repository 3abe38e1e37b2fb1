// Converts recorded etcd messages to reducer inputs.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { HostMessage, Message, Node, NodeId } from "../../core/mod.ts";
import { NO_SNAPSHOT, type RunCache, toEntries, toProposals, toSnapshot } from "./entries.ts";
import { isValidReadContext } from "./foreign_fields.ts";
import type { RecordedMessage } from "./recorded_message.ts";

/** Marks a message that is addressed to a storage thread and is not a reducer input. */
export type Unrepresentable = "NoInput";

/** Converts a recorded message to zero, one or two equivalent inputs for `node`. */
export function toMessages(
  recorded: RecordedMessage,
  node: Pick<Node, "id" | "term" | "role">,
  cache: RunCache,
): Either<Unrepresentable, readonly Message[]> {
  const { type, entries = [], term = 0 } = recorded;
  switch (type) {
    case "MsgReadIndexResp": // without exactly one entry to identify the read, only the term has an effect
      if (entries.length !== 1) return term > node.term ? E.right([termOnlyMessage(node.id, term)]) : NO_INPUTS;
      break;
    case "MsgStorageAppend":
    case "MsgStorageApply":
      return E.left("NoInput");
    case "MsgStorageApplyResp":
      if (entries.length === 0) return term > node.term ? E.right([termOnlyMessage(node.id, term)]) : NO_INPUTS;
      break;
  }
  // etcd forwards a request with its original sender, or with the node's own ID if it has none.
  const unnamed = type === "MsgTransferLeader" && recorded.from === undefined && node.role === "follower";
  const message = toMessage(unnamed ? { ...recorded, from: node.id } : recorded, node.id, cache);
  if (term === node.term || !isHostMessage(message)) return E.right([message]);
  // Term 0 skips the term check, so such a Persisted counts for the current term.
  if (term === 0) return E.right([message.type === "Persisted" ? { ...message, term: node.term } : message]);
  // etcd applies the term rules (§5.1) to local messages too, if they carry a term.
  if (term < node.term) return message.type === "Persisted" ? E.right([message]) : NO_INPUTS;
  return E.right([termOnlyMessage(node.id, term), message]);
}

const NO_INPUTS: Either<Unrepresentable, readonly Message[]> = E.right([]);

/** A message whose only effect is to raise the receiver's term. */
function termOnlyMessage(to: NodeId, term: number): Message {
  return { type: "RequestVoteResponse", from: 0, to, term, granted: false };
}

/** Whether a message is a local request from the host, which has no sender and no term. */
export function isHostMessage(message: Message): message is HostMessage {
  return !("from" in message);
}

/** Converts one message for node `id`, without applying the term rules. */
export function toMessage(recorded: RecordedMessage, id: NodeId, cache: RunCache): Message {
  const { index = 0, logTerm = 0, commit = 0, reject = false, entries = [], context } = recorded;
  const from = typeof recorded.from === "number" ? recorded.from : 0;
  const to = typeof recorded.to === "number" ? recorded.to : 0;
  const term = recorded.term ?? 0;
  switch (recorded.type) {
    case "MsgApp":
      return {
        type: "Append",
        from,
        to,
        term,
        prev: { index, term: logTerm },
        entries: toEntries(entries, cache),
        commit,
      };
    case "MsgAppResp": {
      const hint = reject ? O.some({ index: recorded.rejectHint ?? 0, term: logTerm }) : O.none;
      return { type: "AppendResponse", from, to, term, index, hint };
    }
    case "MsgHeartbeat":
      return {
        type: "Heartbeat",
        from,
        to,
        term,
        commit,
        read: isValidReadContext(context) ? decodeReadPosition(context, cache) : O.none,
      };
    case "MsgHeartbeatResp":
      return { type: "HeartbeatResponse", from, to, term, read: decodeReadPosition(context, cache) };
    case "MsgVote":
      return {
        type: "RequestVote",
        from,
        to,
        term,
        last: { index, term: logTerm },
        transfer: context === TRANSFER_CONTEXT,
      };
    case "MsgPreVote":
      return {
        type: "RequestPreVote",
        from,
        to,
        term,
        last: { index, term: logTerm },
        transfer: context === TRANSFER_CONTEXT,
      };
    case "MsgVoteResp":
      return { type: "RequestVoteResponse", from, to, term, granted: !reject };
    case "MsgPreVoteResp":
      return { type: "RequestPreVoteResponse", from, to, term, granted: !reject };
    case "MsgSnap": {
      const snapshot = recorded.snapshot === undefined ? NO_SNAPSHOT : toSnapshot(recorded.snapshot, cache);
      return { type: "InstallSnapshot", from, to, term, snapshot };
    }
    case "MsgTimeoutNow":
      return { type: "TimeoutNow", from, to, term };
    case "MsgProp": {
      const proposals = toProposals(entries, cache);
      return recorded.from === undefined || from === id
        ? { type: "Propose", ticket: cache.ticket(), entries: proposals }
        : { type: "ForwardedPropose", from, to, term, entries: proposals };
    }
    case "MsgReadIndex": {
      const data = entries[0]?.data;
      return recorded.from === undefined
        ? { type: "ReadIndex", ticket: cache.ticket(data), context: cache.bytes(data) }
        : { type: "ForwardedReadIndex", from, to, term, context: cache.bytes(data) };
    }
    case "MsgReadIndexResp":
      return { type: "ReadIndexResponse", from, to, term, index, context: cache.bytes(entries[0].data) };
    case "MsgTransferLeader":
      return term === 0
        ? { type: "TransferLeader", ticket: cache.ticket(), transferee: from }
        : { type: "ForwardedTransferLeader", from, to, term, transferee: from };
    case "MsgHup":
      return { type: "Campaign" };
    case "MsgBeat":
      return { type: "Beat" };
    case "MsgCheckQuorum":
      return { type: "CheckQuorum" };
    case "MsgForgetLeader":
      return { type: "ForgetLeader" };
    case "MsgUnreachable":
      return { type: "Unreachable", peer: from };
    case "MsgSnapStatus":
      return { type: "SnapshotStatus", peer: from, arrived: !reject };
    case "MsgStorageAppendResp": {
      const snapshot = recorded.snapshot === undefined ? O.none : O.some(recorded.snapshot.index);
      return { type: "Persisted", term, last: { index, term: logTerm }, snapshot };
    }
    case "MsgStorageApplyResp":
      return { type: "Applied", index: entries[entries.length - 1].index ?? 0 };
    case "MsgStorageAppend":
    case "MsgStorageApply":
      throw new Error(`${recorded.type} is not a reducer input.`);
  }
}

/** The context of a campaign that a leadership transfer has started: "CampaignTransfer". */
export const TRANSFER_CONTEXT = "Q2FtcGFpZ25UcmFuc2Zlcg==";

/** Decodes a heartbeat context: 8 bytes, little-endian. A shorter one yields the invalid position -1. */
function decodeReadPosition(context: string | undefined, cache: RunCache): Option<number> {
  if (context === undefined || context === "") return O.none;
  const bytes = cache.bytes(context);
  if (bytes.length < 8) return O.some(-1);
  let position = 0;
  for (let i = 7; i >= 0; i--) position = position * 256 + bytes[i];
  return O.some(position);
}
