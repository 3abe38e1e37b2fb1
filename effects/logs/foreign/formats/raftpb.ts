// Translates the messages of etcd (raftpb), and of TinyKV and raft-rs (eraftpb), into the reducer's messages. The input
// is the `Fields` that were parsed from one line, whose names are in lower case and without underscores.
// `raftpb_fields.ts` decides what a missing field means.
import * as O from "fp-ts/lib/Option.js";
import { NO_MEMBERS } from "../../../../core/configuration.ts";
import { NO_BYTES, type NodeId, proposal } from "../../../../core/entry.ts";
import type { Message, MessageType } from "../../../../core/message.ts";
import { type Fields, integerField, MALFORMED, structField, textField } from "./fields.ts";
import { entriesOf, hintField, isRejection, numberField, requireReadable } from "./raftpb_fields.ts";

type TypeTable = readonly (readonly [number: number, name: string, type: MessageType])[];

const RAFTPB: TypeTable = [
  [0, "MsgHup", "Campaign"],
  [1, "MsgBeat", "Beat"],
  [2, "MsgProp", "Propose"],
  [3, "MsgApp", "Append"],
  [4, "MsgAppResp", "AppendResponse"],
  [5, "MsgVote", "RequestVote"],
  [6, "MsgVoteResp", "RequestVoteResponse"],
  [7, "MsgSnap", "InstallSnapshot"],
  [8, "MsgHeartbeat", "Heartbeat"],
  [9, "MsgHeartbeatResp", "HeartbeatResponse"],
  [14, "MsgTimeoutNow", "TimeoutNow"],
  [17, "MsgPreVote", "RequestPreVote"],
  [18, "MsgPreVoteResp", "RequestPreVoteResponse"],
];

const ERAFTPB: TypeTable = [
  [0, "MsgHup", "Campaign"],
  [1, "MsgBeat", "Beat"],
  [2, "MsgPropose", "Propose"],
  [3, "MsgAppend", "Append"],
  [4, "MsgAppendResponse", "AppendResponse"],
  [5, "MsgRequestVote", "RequestVote"],
  [6, "MsgRequestVoteResponse", "RequestVoteResponse"],
  [7, "MsgSnapshot", "InstallSnapshot"],
  [8, "MsgHeartbeat", "Heartbeat"],
  [9, "MsgHeartbeatResponse", "HeartbeatResponse"],
  [12, "MsgTimeoutNow", "TimeoutNow"],
  [17, "MsgRequestPreVote", "RequestPreVote"],
  [18, "MsgRequestPreVoteResponse", "RequestPreVoteResponse"],
];

/** Names are unambiguous, but numbers above 9 depend on the dialect. */
function typeTableOf(table: TypeTable): ReadonlyMap<string, MessageType> {
  return new Map([
    ...[...RAFTPB, ...ERAFTPB].map(([, name, type]) => [name, type] as const),
    ...table.map(([number, , type]) => [String(number), type] as const),
  ]);
}

const TYPES = { etcd: typeTableOf(RAFTPB), tinykv: typeTableOf(ERAFTPB) };

/** The name that a dialect gives to the type with this number. */
export function typeNameOf(dialect: "etcd" | "tinykv", number: number): string | undefined {
  return (dialect === "etcd" ? RAFTPB : ERAFTPB).find(([known]) => known === number)?.[1];
}

/** The named types that have no bearing on safety. Any other unknown name may be a damaged one. */
const IGNORED_TYPES =
  /^(?:\d+|Msg(?:Unreachable|SnapStatus|CheckQuorum|TransferLeader|ForgetLeader|(?:ReadIndex|Storage|(?:De)?Fortify)\w*))$/;

/** The dialect of a message, or null if `fields` is not a message. */
export function dialectOf(fields: Fields): "etcd" | "tinykv" | null {
  const from = textField(fields, "from");
  const to = textField(fields, "to");
  if (!/^\d+$/.test(to ?? from ?? "")) return null;
  const type = textField(fields, "msgtype") ?? textField(fields, "type");
  if (type === undefined) return from === to && fields.size === 2 ? "tinykv" : null;
  if (!/^(?:Msg\w+|\d\d?)$/.test(type)) return null;
  return fields.has("msgtype") ? "tinykv" : "etcd";
}

/**
 * Returns a message and its receiver, or null for a message that has no bearing on safety. `idOf` converts a logged node
 * id. Throws {@linkcode MALFORMED}.
 */
export function translateMessage(
  fields: Fields,
  idOf: (text: string) => NodeId,
): { readonly node: NodeId; readonly message: Message } | null {
  const type = messageTypeOf(fields);
  if (type === null) return null;
  const from = idOf(textField(fields, "from") ?? "0");
  const to = idOf(textField(fields, "to") ?? "0");

  // An absent field is node 0. A local message may name its node in either field.
  const node = to || from;
  if (type === "Campaign" || type === "Beat") return node === 0 ? null : { node, message: { type } };
  if (type === "Propose") {
    const entries = entriesOf(fields).map(({ data, type }) => proposal(data, type));
    return node === 0 ? null : { node, message: { type, ticket: 0, entries } };
  }

  // Unit tests of TinyKV and etcd make up messages without a receiver. No node of a cluster gets one.
  if (to === 0) {
    requireReadable(fields, "to");
    if (fields.has("to") || from !== 0) return null;
  }
  if (from === 0 || to === 0) throw MALFORMED;
  return { node, message: peerMessage(type, from, to, fields) };
}

/** Null for a type that has no bearing on safety. */
function messageTypeOf(fields: Fields): MessageType | null {
  const [name = "0", secondName] = fields.get("msgtype") ?? fields.get("type") ?? [];
  // A second type belongs to a second message on the line.
  if (/^Msg/.test(String(secondName))) throw MALFORMED;
  const type = TYPES[fields.has("msgtype") ? "tinykv" : "etcd"].get(String(name));
  if (type === undefined && !IGNORED_TYPES.test(String(name))) throw MALFORMED;
  return type ?? null;
}

function peerMessage(type: MessageType, from: NodeId, to: NodeId, fields: Fields): Message {
  const number = (name: string): number => numberField(type, fields, name);
  const term = number("term");
  const isRejected = isRejection(type, fields);
  switch (type) {
    case "Append":
      return {
        type,
        from,
        to,
        term,
        prev: { index: number("index"), term: number("logterm") },
        entries: entriesOf(requireReadable(fields, "entries")),
        commit: number("commit"),
      };
    case "AppendResponse":
      // The other fields of a rejection mean something different in each implementation, and may have underflowed.
      return isRejected
        ? {
          type,
          from,
          to,
          term,
          index: hintField(fields, "index"),
          hint: O.some({ index: hintField(fields, "rejecthint"), term: hintField(fields, "logterm") }),
        }
        : { type, from, to, term, index: number("index"), hint: O.none };
    case "RequestVote":
    case "RequestPreVote":
      return { type, from, to, term, last: { index: number("index"), term: number("logterm") }, transfer: false };
    case "RequestVoteResponse":
    case "RequestPreVoteResponse":
      return { type, from, to, term, granted: !isRejected };
    case "Heartbeat":
      return { type, from, to, term, commit: number("commit"), read: O.none };
    case "HeartbeatResponse":
      return { type, from, to, term, read: O.none };
    case "InstallSnapshot": {
      const metadata = structField(structField(fields, "snapshot") ?? fields, "metadata");
      if (metadata === undefined) throw MALFORMED;
      const last = { index: integerField(metadata, "index"), term: integerField(metadata, "term") };
      return { type, from, to, term, snapshot: { ...last, configuration: NO_MEMBERS, data: NO_BYTES } };
    }
    default:
      return { type: "TimeoutNow", from, to, term };
  }
}
