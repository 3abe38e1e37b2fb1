/**
 * Compares the reducer's messages with recorded ones.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { type Header, type NodeId, type PeerMessage, type Proposal, proposal } from "../../../core/mod.ts";
import { toBase64 } from "../../runtime/bytes.ts";
import { describeEntry, matchesEntry, matchesProposal, matchesSnapshot, toRecordedSnapshot } from "./entries.ts";
import type { RecordedEntry, RecordedMessage } from "./recorded_message.ts";
import type { RunCache } from "./run_cache.ts";
import { NO_RECORDED_ENTRIES, TRANSFER_CONTEXT } from "./message.ts";

/** Encodes a read position as a heartbeat context. An invalid position yields a string that matches no context. */
function encodeReadPosition(read: Option<number>): string | undefined {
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
      return makeScalarFields("MsgApp", message, prev.term, prev.index, commit);
    }
    case "AppendResponse": {
      const { index, hint } = message;
      return O.isSome(hint)
        ? makeScalarFields("MsgAppResp", message, hint.value.term, index, 0, true, hint.value.index)
        : makeScalarFields("MsgAppResp", message, 0, index);
    }
    case "RequestVote":
    case "RequestPreVote": {
      const { type, last, transfer } = message;
      const context = transfer ? TRANSFER_CONTEXT : undefined;
      const name = type === "RequestVote" ? "MsgVote" : "MsgPreVote";
      return makeScalarFields(name, message, last.term, last.index, 0, false, 0, context);
    }
    case "RequestVoteResponse":
      return makeScalarFields("MsgVoteResp", message, 0, 0, 0, !message.granted);
    case "RequestPreVoteResponse":
      return makeScalarFields("MsgPreVoteResp", message, 0, 0, 0, !message.granted);
    case "Heartbeat":
      return makeScalarFields(
        "MsgHeartbeat",
        message,
        0,
        0,
        message.commit,
        false,
        0,
        encodeReadPosition(message.read),
      );
    case "HeartbeatResponse":
      return makeScalarFields("MsgHeartbeatResp", message, 0, 0, 0, false, 0, encodeReadPosition(message.read));
    case "InstallSnapshot":
      return makeScalarFields("MsgSnap", message);
    case "ForwardedPropose":
      return makeScalarFields("MsgProp", message);
    case "ForwardedReadIndex":
      return makeScalarFields("MsgReadIndex", message);
    case "ReadIndexResponse":
      return makeScalarFields("MsgReadIndexResp", message, 0, message.index);
    case "ForwardedTransferLeader":
      return makeScalarFields("MsgTransferLeader", { ...message, from: message.transferee });
  }
  return makeScalarFields(`Msg${message.type}`, message); // TimeoutNow, and any type that etcd lacks
}

function makeScalarFields(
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
export function matchesMessage(message: PeerMessage, recorded: RecordedMessage, cache: RunCache): boolean {
  const ours = scalarFields(message);
  return ours.type === recorded.type && ours.from === (recorded.from ?? 0) && ours.to === (recorded.to ?? 0) &&
    ours.term === (recorded.term ?? 0) && ours.logTerm === (recorded.logTerm ?? 0) &&
    ours.index === (recorded.index ?? 0) && ours.commit === (recorded.commit ?? 0) &&
    ours.reject === (recorded.reject ?? false) && ours.rejectHint === (recorded.rejectHint ?? 0) &&
    (ours.context ?? "") === (recorded.context ?? "") && (recorded.vote ?? 0) === 0 &&
    (recorded.responses ?? NO_RECORDED_ENTRIES).length === 0 &&
    matchesEntries(message, recorded.entries ?? NO_RECORDED_ENTRIES, cache) &&
    matchesMessageSnapshot(message, recorded, cache);
}

function matchesEntries(message: PeerMessage, recorded: readonly RecordedEntry[], cache: RunCache): boolean {
  switch (message.type) {
    case "Append": {
      const { entries } = message;
      if (entries.length !== recorded.length) return false;
      for (let i = 0; i < entries.length; i++) if (!matchesEntry(entries[i], recorded[i], cache)) return false;
      return true;
    }
    case "ForwardedPropose":
      return matchesProposals(message.entries, recorded, cache);
    case "ForwardedReadIndex":
    case "ReadIndexResponse":
      return matchesProposals([proposal(message.context)], recorded, cache);
    default:
      return recorded.length === 0;
  }
}

function matchesProposals(
  proposals: readonly Proposal[],
  recorded: readonly RecordedEntry[],
  cache: RunCache,
): boolean {
  return proposals.length === recorded.length &&
    proposals.every((one, i) => matchesProposal(one, recorded[i], cache));
}

function matchesMessageSnapshot(message: PeerMessage, { snapshot }: RecordedMessage, cache: RunCache): boolean {
  return message.type === "InstallSnapshot"
    ? snapshot !== undefined && matchesSnapshot(message.snapshot, snapshot, cache)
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
  if (message.type === "InstallSnapshot") described.snapshot = toRecordedSnapshot(message.snapshot);
  return described;
}
