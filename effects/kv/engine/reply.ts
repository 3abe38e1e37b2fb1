// Redis replies as data, independent of the protocol version.
import type { Bytes } from "../../../core/entry.ts";
import type { Tagged } from "../../../core/message.ts";
import { fromLatin1 } from "./words.ts";
import { formatDouble } from "./doubles.ts";

/** A simple string, without line breaks. */
export interface LineReply extends Tagged<"Line"> {
  /** One character per byte. */
  readonly text: string;
}

/** An error reply. */
export interface ErrorReply extends Tagged<"Error"> {
  /** An uppercase code and a message, one character per byte. */
  readonly text: string;
  /** Set if the cluster failed or was overloaded, as opposed to an invalid request. */
  readonly isFailure?: true;
  /** The command's log index, if known. */
  readonly index?: number;
}

/** An integer reply. */
export interface IntegerReply extends Tagged<"Integer"> {
  /** A signed 64-bit integer. */
  readonly value: number | bigint;
}

/** A binary-safe string. `Verbatim` is text for display. */
export interface BulkReply extends Tagged<"Bulk" | "Verbatim"> {
  /** The content. */
  readonly bytes: Bytes;
}

/**
 * Several replies. In RESP2, every kind is an array. `Pairs` is flat in RESP2 and an array of pairs in RESP3; `Entries` is an
 * array of pairs in RESP2 and a map in RESP3.
 */
export interface AggregateReply extends Tagged<"List" | "Set" | "Push" | "Map" | "Pairs" | "Entries"> {
  /** The elements. In `Map`, `Pairs` and `Entries`, names and values alternate. */
  readonly items: readonly RespReply[];
}

/** A double, boolean or big number, which only RESP3 has. */
export interface VersionedReply extends Tagged<"Versioned"> {
  /** The RESP3 line, including its type marker. */
  readonly resp3: string;
  /** The equivalent in RESP2. */
  readonly resp2: RespReply;
}

/** A blocking command found nothing. The state machine never waits: the caller retries when a key changes. */
export interface BlockedReply extends Tagged<"Blocked"> {
  /** How long the client wants to wait, in milliseconds; 0 means forever. */
  readonly timeoutMs: number;
  /** The request to retry, or empty to repeat the original one. */
  readonly retry: readonly Bytes[];
}

/** A RESP version. */
export type Protocol = 2 | 3;

/** A reply that changes how it and later replies are written to the connection. */
export interface SwitchReply extends Tagged<"Switch"> {
  /** The reply to write. */
  readonly reply: RespReply;
  /** The new protocol version. */
  readonly protocol?: Protocol;
  /** The number of replies to suppress, including this one. */
  readonly suppressed?: number;
}

/** A reply. `Nil` and `NoList` are RESP2's null string and null array; `Nothing` writes no bytes. */
export type RespReply =
  | LineReply
  | ErrorReply
  | IntegerReply
  | BulkReply
  | AggregateReply
  | VersionedReply
  | BlockedReply
  | SwitchReply
  | Tagged<"Nothing" | "Nil" | "NoList">;

export const OK: RespReply = { type: "Line", text: "OK" };
export const NOTHING: RespReply = { type: "Nothing" };
export const NIL: RespReply = { type: "Nil" };
export const NO_LIST: RespReply = { type: "NoList" };
export const ZERO: RespReply = { type: "Integer", value: 0 };
export const ONE: RespReply = { type: "Integer", value: 1 };

const UTF_8 = new TextEncoder();

export function line(text: string): RespReply {
  return { type: "Line", text };
}

/** `text` starts with the error code. */
export function error(text: string): ErrorReply {
  return { type: "Error", text };
}

/** An error caused by the cluster. The server appends the node, index and time for diagnosis. */
export function failure(text: string, index?: number): ErrorReply {
  const reply: ErrorReply = { type: "Error", text, isFailure: true };
  return index === undefined ? reply : { ...reply, index };
}

export function integer(value: number | bigint): RespReply {
  return { type: "Integer", value };
}

export function oneIf(condition: boolean): RespReply {
  return condition ? ONE : ZERO;
}

/** A bulk string, or nil. */
export function bulk(bytes: Bytes | undefined): RespReply {
  return bytes === undefined ? NIL : { type: "Bulk", bytes };
}

/** A UTF-8 bulk string. */
export function text(text: string): RespReply {
  return { type: "Bulk", bytes: UTF_8.encode(text) };
}

export function verbatim(text: string): RespReply {
  return { type: "Verbatim", bytes: UTF_8.encode(text) };
}

export function versioned(resp3: string, resp2: RespReply): RespReply {
  return { type: "Versioned", resp3, resp2 };
}

/** A double, or nil. */
export function double(value: number | undefined): RespReply {
  if (value === undefined) return NIL;
  const digits = formatDouble(value);
  return versioned(`,${digits}`, bulk(fromLatin1(digits)));
}

export function map(items: readonly RespReply[]): RespReply {
  return { type: "Map", items };
}

/** A map with these field names, in order. Fields whose value is undefined are omitted. */
export function mapOf(fields: Readonly<Record<string, RespReply | undefined>>): RespReply {
  return map(Object.entries(fields).flatMap(([name, value]) => value === undefined ? [] : [text(name), value]));
}

export function pairList(items: readonly RespReply[]): RespReply {
  return { type: "Pairs", items };
}

export function set(items: readonly RespReply[]): RespReply {
  return { type: "Set", items };
}

export function list(items: readonly RespReply[]): RespReply {
  return { type: "List", items };
}

/** Resolves a reply whose shape depends on the protocol version. */
export function forProtocol(reply: RespReply, protocol: Protocol): RespReply {
  if (reply.type === "Versioned" && protocol === 2) return reply.resp2;
  if (reply.type !== "Pairs" && reply.type !== "Entries") return reply;
  const { items, type } = reply;
  if (protocol === (type === "Pairs" ? 2 : 3)) return map(items);
  return list(Array.from({ length: items.length / 2 }, (_, i) => list(items.slice(2 * i, 2 * i + 2))));
}

/** The number of payload bytes in a reply. */
export function sizeOfReply(reply: RespReply): number {
  if ("bytes" in reply) return reply.bytes.length;
  if ("items" in reply) return reply.items.reduce((sum, item) => sum + sizeOfReply(item), 0);
  return "text" in reply ? reply.text.length : 0;
}
