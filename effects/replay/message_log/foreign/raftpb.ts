// Translates the messages of etcd (raftpb), and of TinyKV and raft-rs (eraftpb), into the reducer's messages.
import * as O from "fp-ts/lib/Option.js";
import { NO_MEMBERS } from "../../../../core/configuration.ts";
import { type Bytes, type Entry, entryAt, NO_BYTES, type NodeId, proposal } from "../../../../core/entry.ts";
import type { Message, MessageType } from "../../../../core/message.ts";
import { type Fields, type FieldValue, integerField, MALFORMED, structField, textField } from "./fields.ts";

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

/** The dialect of a message, or null if `fields` is not a message. */
export function dialectOf(fields: Fields): "etcd" | "tinykv" | null {
  const [from, to] = [textField(fields, "from"), textField(fields, "to")];
  if (!/^\d+$/.test(to ?? from ?? "")) return null;
  const type = textField(fields, "msgtype") ?? textField(fields, "type");
  if (type === undefined) return from === to && fields.size === 2 ? "tinykv" : null;
  return !/^(?:Msg\w+|\d\d?)$/.test(type) ? null : fields.has("msgtype") ? "tinykv" : "etcd";
}

/**
 * Returns a message and its receiver, or null for a type that has no bearing on safety. `idOf` converts a logged node
 * id. Throws {@linkcode MALFORMED}.
 */
export function translateMessage(
  fields: Fields,
  idOf: (text: string) => NodeId,
): { readonly node: NodeId; readonly message: Message } | null {
  const [name = "0", second] = fields.get("msgtype") ?? fields.get("type") ?? [];
  const type = TYPES[fields.has("msgtype") ? "tinykv" : "etcd"].get(String(name));
  // A second type belongs to a second message on the line. An unknown kind of append or vote cannot be ignored.
  if (/^Msg/.test(String(second)) || (type === undefined && /^Msg(?!Storage)\w*(?:App|Vote)/.test(String(name)))) {
    throw MALFORMED;
  }
  if (type === undefined) return null;
  const [from, to] = [idOf(textField(fields, "from") ?? "0"), idOf(textField(fields, "to") ?? "0")];
  const node = to || from;
  if (type === "Campaign" || type === "Beat") return node === 0 ? null : { node, message: { type } };
  if (type === "Propose") {
    const entries = entriesOf(fields).map(({ data, type }) => proposal(data, type));
    return node === 0 ? null : { node, message: { type, ticket: 0, entries } };
  }
  if (from === 0 || to === 0) throw MALFORMED;
  return { node, message: peerMessage(type, from, to, fields) };
}

function peerMessage(type: MessageType, from: NodeId, to: NodeId, fields: Fields): Message {
  const number = (name: string): number => integerField(fields, name);
  const term = number("term");
  const reject = textField(fields, "reject") ?? "false";
  if (reject !== "true" && reject !== "false") throw MALFORMED;
  switch (type) {
    case "Append":
      return {
        type,
        from,
        to,
        term,
        prev: { index: number("index"), term: number("logterm") },
        entries: entriesOf(fields),
        commit: number("commit"),
      };
    case "AppendResponse":
      // The other fields of a rejection mean something different in each implementation, and may have underflowed.
      return reject === "true"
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
      return { type, from, to, term, granted: reject === "false" };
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

function hintField(fields: Fields, name: string): number {
  return /^\d{1,15}$/.test(textField(fields, name) ?? "") ? integerField(fields, name) : 0;
}

function entriesOf(fields: Fields): readonly Entry[] {
  return (fields.get("entries") ?? []).map((entry) => {
    if (!(entry instanceof Map)) throw MALFORMED;
    const type = textField(entry, "entrytype") ?? textField(entry, "type") ?? "";
    const content = proposal(
      bytesOf(entry.get("data") ?? []),
      /^[12]$|ConfChange/.test(type) ? "confChange" : "normal",
    );
    return entryAt(content, integerField(entry, "index"), integerField(entry, "term"));
  });
}

/** `%+v` prints bytes as a list of numbers. */
function bytesOf(values: readonly FieldValue[]): Bytes {
  const [first = NO_BYTES] = values;
  return first instanceof Uint8Array ? first : new Uint8Array(values.map(Number));
}
