// Foreign fields: fields that are invalid for a message's type. Correct nodes never send them. etcd forwards or stores
// them unread, and the reducer's messages cannot represent them.
import { fromBase64 } from "../../effects/base/bytes.ts";
import type { RecordedEntry, RecordedMessage, RecordedMessageType } from "./recorded_message.ts";

type Field = keyof RecordedMessage;

const VALID_FIELDS: { readonly [T in RecordedMessageType]: readonly Field[] } = {
  MsgHup: [],
  MsgBeat: [],
  MsgCheckQuorum: [],
  MsgForgetLeader: [],
  MsgUnreachable: ["from"],
  MsgSnapStatus: ["from", "reject"],
  MsgStorageAppend: [],
  MsgStorageAppendResp: ["from", "to", "term", "index", "logTerm", "snapshot"],
  MsgStorageApply: [],
  MsgStorageApplyResp: ["from", "to", "entries"],
  MsgProp: ["from", "to", "entries"],
  MsgApp: ["from", "to", "term", "index", "logTerm", "entries", "commit"],
  MsgAppResp: ["from", "to", "term", "index", "logTerm", "reject", "rejectHint"],
  MsgVote: ["from", "to", "term", "index", "logTerm", "context"],
  MsgVoteResp: ["from", "to", "term", "reject"],
  MsgPreVote: ["from", "to", "term", "index", "logTerm", "context"],
  MsgPreVoteResp: ["from", "to", "term", "reject"],
  MsgSnap: ["from", "to", "term", "snapshot"],
  MsgHeartbeat: ["from", "to", "term", "commit", "context"],
  MsgHeartbeatResp: ["from", "to", "term", "context"],
  MsgTimeoutNow: ["from", "to", "term"],
  MsgTransferLeader: ["from", "to", "term"],
  MsgReadIndex: ["from", "to", "term", "entries"],
  MsgReadIndexResp: ["from", "to", "term", "index", "entries"],
};

export function withoutForeignFields(message: RecordedMessage): RecordedMessage {
  let own: readonly Field[] = VALID_FIELDS[message.type];
  if (message.type === "MsgReadIndex" && message.from === undefined) own = ["entries"]; // a local request
  const kept = Object.fromEntries(
    Object.entries(message).filter(([member]) => member === "type" || own.some((one) => one === member)),
  );
  const { entries } = message;
  if (entries !== undefined && message.type === "MsgProp") kept.entries = entries.map(proposalOnly);
  if (message.type === "MsgHeartbeat" || message.type === "MsgHeartbeatResp") {
    if (!isValidReadContext(message.context)) delete kept.context;
  }
  if (message.type === "MsgReadIndex" || message.type === "MsgReadIndexResp") kept.entries = [dataOnly(entries)];
  return { ...kept, type: message.type };
}

export function hasForeignField(message: RecordedMessage): boolean {
  return JSON.stringify(withoutForeignFields(message)) !== JSON.stringify(message);
}

/** Whether a heartbeat context is empty or a valid read position: 8 bytes, little-endian, below 2^53. */
export function isValidReadContext(context: string | undefined): boolean {
  if (context === undefined || context === "") return true;
  if (context.length !== 12) return false;
  const bytes = fromBase64(context);
  return bytes.length === 8 && bytes[7] === 0 && bytes[6] < 32;
}

/** A proposal has no index or term. */
function proposalOnly({ type, data }: RecordedEntry): RecordedEntry {
  return { ...(type === undefined ? {} : { type }), ...(data === undefined ? {} : { data }) };
}

/** A read is identified by the data of its only entry. */
function dataOnly(entries: readonly RecordedEntry[] | undefined): RecordedEntry {
  const data = entries?.[0]?.data;
  return data === undefined || data === "" ? {} : { data };
}
