/**
 * Compares the reducer's messages with recorded ones.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { type Header, type NodeId, type PeerMessage, type Proposal, proposal } from "../../../core/mod.ts";
import { toBase64 } from "../../runtime/bytes.ts";
import { describeEntry, fromSnapshot, isEntry, isProposal, isSnapshot } from "./entries.ts";
import type { RecordedEntry, RecordedMessage } from "./recorded_message.ts";
import type { RunMemory } from "./run_memory.ts";
import { NONE, TRANSFER } from "./message.ts";

/** Encodes a read position as a heartbeat context. An invalid position yields a string that matches no context. */
function fromPosition(read: Option<number>): string | undefined {
  if (O.isNone(read)) return undefined;
  const position = read.value;
  if (!Number.isSafeInteger(position) || position < 0) return `position ${position}`;
  if (position !== lastPosition) {
    const bytes = new Uint8Array(8);
    for (let i = 0, rest = position; i < 8; i++, rest = Math.floor(rest / 256)) bytes[i] = rest % 256;
    lastPosition = position;
    lastContext = toBase64(bytes);
  }
  return lastContext;
}

// Cached, because all heartbeats of a round share one context.
let lastPosition = 0;

let lastContext = "AAAAAAAAAAA=";

/** A message's scalar fields in the recorded form. */
export interface ScalarFields {
  readonly type: string;
  readonly from: NodeId;
  readonly to: NodeId;
  readonly term: number;
  readonly logTerm: number;
  readonly index: number;
  readonly commit: number;
  readonly reject: boolean;
  readonly rejectHint: number;
  readonly context: string | undefined;
}

export function scalarFields(message: PeerMessage): ScalarFields {
  switch (message.type) {
    case "Append": {
      const { prev, commit } = message;
      return members("MsgApp", message, prev.term, prev.index, commit);
    }
    case "AppendResponse": {
      const { index, hint } = message;
      return O.isSome(hint)
        ? members("MsgAppResp", message, hint.value.term, index, 0, true, hint.value.index)
        : members("MsgAppResp", message, 0, index);
    }
    case "RequestVote":
    case "RequestPreVote": {
      const { type, last, transfer } = message;
      const context = transfer ? TRANSFER : undefined;
      const name = type === "RequestVote" ? "MsgVote" : "MsgPreVote";
      return members(name, message, last.term, last.index, 0, false, 0, context);
    }
    case "RequestVoteResponse":
      return members("MsgVoteResp", message, 0, 0, 0, !message.granted);
    case "RequestPreVoteResponse":
      return members("MsgPreVoteResp", message, 0, 0, 0, !message.granted);
    case "Heartbeat":
      return members("MsgHeartbeat", message, 0, 0, message.commit, false, 0, fromPosition(message.read));
    case "HeartbeatResponse":
      return members("MsgHeartbeatResp", message, 0, 0, 0, false, 0, fromPosition(message.read));
    case "InstallSnapshot":
      return members("MsgSnap", message);
    case "ForwardedPropose":
      return members("MsgProp", message);
    case "ForwardedReadIndex":
      return members("MsgReadIndex", message);
    case "ReadIndexResponse":
      return members("MsgReadIndexResp", message, 0, message.index);
    case "ForwardedTransferLeader":
      return members("MsgTransferLeader", { ...message, from: message.transferee });
  }
  return members(`Msg${message.type}`, message); // TimeoutNow, and any type that etcd lacks
}

function members(
  type: string,
  { from, to, term }: Header,
  logTerm = 0,
  index = 0,
  commit = 0,
  reject = false,
  rejectHint = 0,
  context?: string,
): ScalarFields {
  return { type, from, to, term, logTerm, index, commit, reject, rejectHint, context };
}

/** Whether `message` equals the recorded one in every field. */
export function isMessage(message: PeerMessage, recorded: RecordedMessage, memory: RunMemory): boolean {
  const ours = scalarFields(message);
  return ours.type === recorded.type && ours.from === (recorded.from ?? 0) && ours.to === (recorded.to ?? 0) &&
    ours.term === (recorded.term ?? 0) && ours.logTerm === (recorded.logTerm ?? 0) &&
    ours.index === (recorded.index ?? 0) && ours.commit === (recorded.commit ?? 0) &&
    ours.reject === (recorded.reject ?? false) && ours.rejectHint === (recorded.rejectHint ?? 0) &&
    (ours.context ?? "") === (recorded.context ?? "") && (recorded.vote ?? 0) === 0 &&
    (recorded.responses ?? NONE).length === 0 && hasEntries(message, recorded.entries ?? NONE, memory) &&
    hasSnapshot(message, recorded, memory);
}

function hasEntries(message: PeerMessage, recorded: readonly RecordedEntry[], memory: RunMemory): boolean {
  switch (message.type) {
    case "Append": {
      const { entries } = message;
      if (entries.length !== recorded.length) return false;
      for (let i = 0; i < entries.length; i++) if (!isEntry(entries[i], recorded[i], memory)) return false;
      return true;
    }
    case "ForwardedPropose":
      return areProposals(message.entries, recorded, memory);
    case "ForwardedReadIndex":
    case "ReadIndexResponse":
      return areProposals([proposal(message.context)], recorded, memory);
    default:
      return recorded.length === 0;
  }
}

function areProposals(
  proposals: readonly Proposal[],
  recorded: readonly RecordedEntry[],
  memory: RunMemory,
): boolean {
  return proposals.length === recorded.length &&
    proposals.every((one, i) => isProposal(one, recorded[i], memory));
}

function hasSnapshot(message: PeerMessage, { snapshot }: RecordedMessage, memory: RunMemory): boolean {
  return message.type === "InstallSnapshot"
    ? snapshot !== undefined && isSnapshot(message.snapshot, snapshot, memory)
    : snapshot === undefined;
}

/** Converts a message to the recorded form, for reports. */
export function describeMessage(message: PeerMessage): unknown {
  const present = Object.entries(scalarFields(message)).filter(([, value]) => value !== 0 && value !== false && value);
  const described: { [member: string]: unknown } = Object.fromEntries(present);
  if ("entries" in message && message.entries.length > 0) described.entries = message.entries.map(describeEntry);
  if (message.type === "ForwardedReadIndex" || message.type === "ReadIndexResponse") {
    described.entries = [{ data: toBase64(message.context) }];
  }
  if (message.type === "InstallSnapshot") described.snapshot = fromSnapshot(message.snapshot);
  return described;
}
