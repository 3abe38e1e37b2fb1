// The binary format of calls and Redis replies. Numbers are varints; lists and byte strings are length-prefixed.
//
// ```text
// Run    engine version (1) · calls
// call   flags (1): 1 multi, 2 retry, 4 watched, 8 limits, 16 ticket, 32 disk full, 64 guest, 128 allowance ·
//        requests · [key, token of each] · [ticket] · [four sizes of the allowance] · [four limits]
// reply  type (1) · the fields of that type
// ```
//
// `Run` is the command of kind 17. The semantics and limits of commands and of Lua are part of this format.
import type { Bytes } from "../../../core/entry.ts";
import { isInstance } from "../../base/realm.ts";
import type { Reader } from "../../wire/reader.ts";
import type { Writer } from "../../wire/writer.ts";
import { readInt64, writeInt64 } from "../machine/int64.ts";
import type { Call } from "./call.ts";
import type { RespReply } from "./reply.ts";
import { asLatin1, fromLatin1 } from "./words.ts";

/** Raise this, behind a new cluster version, whenever the same request would produce a different state. */
const ENGINE_VERSION = 1;

const MULTI = 1;
const RETRY = 2;
const WATCHED = 4;
const LIMITS = 8;
const TICKET = 16;
const DISK_FULL = 32;
const GUEST = 64;
const ALLOWANCE = 128;

/** A reply's type is encoded as its index here, so new types must be appended. */
const TYPES = [
  "Line",
  "Error",
  "Integer",
  "Bulk",
  "Verbatim",
  "List",
  "Set",
  "Push",
  "Map",
  "Pairs",
  "Entries",
  "Versioned",
  "Blocked",
  "Nothing",
  "Nil",
  "NoList",
] as const;
const MAX_DEPTH = 256;

export function writeCalls(writer: Writer, calls: readonly Call[]): void {
  writer.u8(ENGINE_VERSION);
  writeList(writer, calls, writeCall);
}

function writeCall(writer: Writer, call: Call): void {
  const { allowance, limits, requests, ticket, watched } = call;
  writer.u8(flagsOf(call));
  writeList(writer, requests, (_, words) => writeList(writer, words, writeWord));
  if (watched) {
    writeList(writer, watched, (_, { key, token }) => {
      writeWord(writer, key);
      writer.varint(token);
    });
  }
  if (ticket) writer.bytes(fromLatin1(ticket));
  if (allowance) {
    const { growthBytes, smallGrowthBytes, prepaidBytes, writeBytes } = allowance;
    writeLimits(writer, growthBytes, smallGrowthBytes, prepaidBytes, writeBytes);
  }
  if (limits) writeLimits(writer, limits.maxAppendedBytes, limits.maxScanCount, limits.maxKeys, limits.maxCursors);
}

function flagsOf(call: Call): number {
  let flags = 0;
  if (call.multi) flags |= MULTI;
  if (call.isRetry) flags |= RETRY;
  if (call.watched) flags |= WATCHED;
  if (call.limits) flags |= LIMITS;
  if (call.ticket) flags |= TICKET;
  if (call.isDiskFull) flags |= DISK_FULL;
  if (call.isGuest) flags |= GUEST;
  if (call.allowance) flags |= ALLOWANCE;
  return flags;
}

function writeLimits(writer: Writer, ...limits: readonly number[]): void {
  for (const limit of limits) writer.varint(Math.min(Math.floor(limit), Number.MAX_SAFE_INTEGER));
}

export function readCalls(reader: Reader): readonly Call[] {
  const version = reader.u8();
  if (version !== ENGINE_VERSION) throw reader.failure(`unknown engine version ${version}`);
  return readList(reader, readCall);
}

function readCall(reader: Reader): Call {
  const flags = reader.u8();
  const call: { -readonly [Field in keyof Call]: Call[Field] } = { requests: readList(reader, readWords) };
  if (flags & MULTI) call.multi = true;
  if (flags & RETRY) call.isRetry = true;
  if (flags & DISK_FULL) call.isDiskFull = true;
  if (flags & GUEST) call.isGuest = true;
  if (flags & WATCHED) call.watched = readList(reader, () => ({ key: reader.bytes(), token: reader.varint() }));
  if (flags & TICKET) call.ticket = asLatin1(reader.bytes());
  if (call.ticket === "") throw reader.failure("a ticket must not be empty");
  if (flags & ALLOWANCE) {
    call.allowance = {
      growthBytes: reader.varint(),
      smallGrowthBytes: reader.varint(),
      prepaidBytes: reader.varint(),
      writeBytes: reader.varint(),
    };
  }
  if (flags & LIMITS) {
    call.limits = {
      maxAppendedBytes: reader.varint(),
      maxScanCount: reader.varint(),
      maxKeys: reader.varint(),
      maxCursors: reader.varint(),
    };
  }
  return call;
}

export function writeRespReply(writer: Writer, reply: RespReply): void {
  if (reply.type === "Switch") return writeRespReply(writer, reply.reply);
  writer.u8(TYPES.indexOf(reply.type));
  if ("text" in reply) writer.bytes(fromLatin1(reply.text));
  else if ("bytes" in reply) writer.bytes(reply.bytes);
  else if ("items" in reply) writeList(writer, reply.items, writeRespReply);
  else if (reply.type === "Integer") writeInt64(writer, BigInt(reply.value));
  else if (reply.type === "Versioned") {
    writer.bytes(fromLatin1(reply.resp3));
    writeRespReply(writer, reply.resp2);
  } else if (reply.type === "Blocked") {
    writer.varint(reply.timeoutMs);
    writeList(writer, reply.retry, writeWord);
  }
}

export function readRespReply(reader: Reader, depth = 0): RespReply {
  if (depth > MAX_DEPTH) throw reader.failure(`a reply is nested deeper than ${MAX_DEPTH} levels`);
  const code = reader.u8();
  const type = TYPES.at(code);
  switch (type) {
    case undefined:
      throw reader.failure(`unknown Redis reply type ${code}`);
    case "Line":
    case "Error":
      return { type, text: asLatin1(reader.bytes()) };
    case "Integer": {
      const value = readInt64(reader);
      return { type, value: Number.isSafeInteger(Number(value)) ? Number(value) : value };
    }
    case "Bulk":
    case "Verbatim":
      return { type, bytes: reader.copiedBytes() };
    case "Versioned":
      return { type, resp3: asLatin1(reader.bytes()), resp2: readRespReply(reader, depth + 1) };
    case "Blocked":
      return { type, timeoutMs: reader.varint(), retry: readList(reader, () => reader.copiedBytes()) };
    case "Nothing":
    case "Nil":
    case "NoList":
      return { type };
    default:
      return { type, items: readList(reader, () => readRespReply(reader, depth + 1)) };
  }
}

export function writeList<A>(writer: Writer, items: readonly A[], write: (writer: Writer, item: A) => void): void {
  writer.varint(items.length);
  for (const item of items) write(writer, item);
}

export function readList<A>(reader: Reader, read: (reader: Reader) => A): readonly A[] {
  const items = new Array<A>(reader.count());
  for (let i = 0; i < items.length; i++) items[i] = read(reader);
  return items;
}

function writeWord(writer: Writer, word: Bytes): void {
  if (!isInstance(word, Uint8Array)) {
    throw new TypeError(`Cannot encode a request: each word must be a Uint8Array, got ${typeof word}.`);
  }
  writer.bytes(word);
}

function readWords(reader: Reader): readonly Bytes[] {
  return readList(reader, () => reader.bytes());
}
