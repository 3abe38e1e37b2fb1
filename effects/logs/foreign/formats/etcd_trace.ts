// Translates the events that etcd-io/raft passes to a `TraceLogger` when it is built with the `with_tla` tag, such as
//
//   {"name":"ReceiveAppendEntriesRequest","nid":"2","state":{"term":1,…},"msg":{"type":"MsgApp","entries":1,…}}
//
// `nid` is the node that writes the event. `msg` is a raftpb message, but with a count in place of its entries.
import * as O from "fp-ts/lib/Option.js";
import { entryAt, NO_BYTES, type NodeId, proposal } from "../../../../core/entry.ts";
import type { Message } from "../../../../core/message.ts";
import { type Fields, integerField, MALFORMED, type Reading, structField, textField } from "./fields.ts";
import { translateMessage } from "./raftpb.ts";

/** A trace gives only the number of entries, and no rule uses them. The limit keeps short lines from filling the heap. */
const MAX_ENTRIES = 8;

export function isTraceEvent(fields: Fields): boolean {
  return fields.has("nid") && fields.has("name") && fields.has("state");
}

/** Returns null for events that the checker does not use. Throws {@linkcode MALFORMED}. */
export function translateTraceEvent(
  event: Fields,
  idOf: (text: string) => NodeId,
): Reading | null {
  const name = textField(event, "name") ?? "";
  const node = idOf(textField(event, "nid") ?? "");
  const state = structField(event, "state");
  const fields = structField(event, "msg");
  if (node === 0 || state === undefined) throw MALFORMED;
  if (name === "InitState") return { node, happened: { kind: "marker", marker: "start" } };
  if (name === "BecomeLeader") {
    // To the checker, a heartbeat without a receiver is just a claim to lead.
    const term = integerField(state, "term");
    const heartbeat: Message = { type: "Heartbeat", from: node, to: 0, term, commit: 0, read: O.none };
    return { node, happened: { kind: "sent", sent: heartbeat } };
  }
  const message = fields === undefined ? null : messageOf(fields, idOf);
  if (message === null || !("to" in message)) return null;
  return name.startsWith("Receive")
    ? { node: message.to, happened: { kind: "message", message } }
    : { node, happened: { kind: "sent", sent: message } };
}

function messageOf(fields: Fields, idOf: (text: string) => NodeId): Message | null {
  const count = integerField(fields, "entries");
  // For a snapshot, `entries` holds its index.
  const snapshotMetadata: Fields = new Map([["index", [String(count)]]]);
  const raftpbFields: Fields = new Map(fields).set("entries", []).set("metadata", [snapshotMetadata]);
  const message = translateMessage(raftpbFields, idOf)?.message;
  if (message?.type !== "Append") return message ?? null;

  // Placeholders, without data and with an unknown term.
  const entries = Array.from(
    { length: Math.min(count, MAX_ENTRIES) },
    (_, i) => entryAt(proposal(NO_BYTES), message.prev.index + 1 + i, 0),
  );
  return { ...message, entries };
}
