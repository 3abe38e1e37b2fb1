// Finds the protobuf message on a line of etcd, TinyKV or raft-rs. It may be JSON or text, and may be wrapped in the
// records of structured loggers. `raftpb.ts` then translates its fields.
import type { NodeId } from "../../../../core/entry.ts";
import type { NodeNames } from "../../events/log_event.ts";
import { isTraceEvent } from "./etcd_trace.ts";
import { type Fields, type FieldValue, MALFORMED, type Struct } from "./fields.ts";
import { dialectOf } from "./raftpb.ts";
import { parseJsonObjects } from "./struct_json.ts";
import { parseProtobufText } from "./struct_text.ts";

/** How many layers of structured logging may wrap a message. */
export const MAX_WRAPPERS = 2;

/** raft-rs logs a message before it sets the sender and, except in votes, the term. */
const RAFT_RS_SEND = /\bSending from (\d{1,20}) to \d/;

/** A second match means that a line break was lost. */
const MESSAGE_TYPE = /type\\?"?: ?\\?"?(?:Msg\w{1,40}|\d{1,2})\\?"?[ ,]{1,2}\\?"?(?:to|from)\\?"?: ?\\?"?\d/gi;

/** A longer id is treated as a name, and gets a number of its own. */
const MAX_PLAIN_ID_DIGITS = 6;

/** The first protobuf message in a line, as JSON or as text, within up to `MAX_WRAPPERS` records of loggers. */
export function findProtobuf(text: string, objects: readonly Struct[], depth: number): Fields | null {
  for (const { fields } of objects) {
    const found = findInFields(fields, depth);
    if (found !== null) return found;
  }
  const fields = parseProtobufText(text);
  return fields !== null && dialectOf(fields) !== null ? fields : null;
}

function findInFields(fields: Fields, depth: number): Fields | null {
  if (dialectOf(fields) !== null || isTraceEvent(fields)) return fields;
  if (depth === MAX_WRAPPERS) return null;
  for (const [value] of fields.values()) {
    const found = findInValue(value, depth + 1);
    if (found !== null) return found;
  }
  return null;
}

function findInValue(value: FieldValue | undefined, depth: number): Fields | null {
  if (value instanceof Map) return findInFields(value, depth);
  return typeof value === "string" && value.includes(":") ? findProtobuf(value, parseJsonObjects(value), depth) : null;
}

/** Whether a lost line break has joined two protobuf messages. Only a message to the storage nests others. */
export function hasSeveralMessages(text: string): boolean {
  return (text.match(MESSAGE_TYPE)?.length ?? 0) > 1 && !text.includes("MsgStorage");
}

/**
 * Converts a decimal id. etcd prints its 64-bit ids in hexadecimal everywhere but in messages, so they are named that
 * way.
 */
export function nodeIdOf(id: string, names: NodeNames, { isEtcd }: { readonly isEtcd: boolean }): NodeId {
  if (!/^\d{1,20}$/.test(id)) throw MALFORMED;
  if (id.length <= MAX_PLAIN_ID_DIGITS || Number(id) === 0) return Number(id);
  return names.idOf(BigInt(id).toString(isEtcd ? 16 : 10));
}

/** The sender, if the line is one on which raft-rs logs a send. */
export function raftRsSenderIn(text: string): string | undefined {
  const sender = text.includes("Sending from") ? RAFT_RS_SEND.exec(text)?.[1] : undefined;
  // Every logger of raft-rs has the node's id, so a line without it is incomplete.
  if (sender !== undefined && !text.includes("raft_id")) throw MALFORMED;
  return sender;
}
