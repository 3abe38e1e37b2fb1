// The binary format of replies, which the session table caches so that a retry gets the original reply.
//
// ```text
// reply     kind (1) · the rest by kind
//   Written   bit 4 of the kind: written; bit 5: there is an old value, which reaches to the end
//   Count     number
//   Integer   number (8)
//   Failed    reason (1)
//   Value     value to the end
//   Executed  bit 4 of the kind: executed; bit 5: the index of the failed expectation follows · number of replies · each with
//             its length
//   Ran       number of replies · each as in `engine/call_codec.ts`
// only inside a transaction
//   Values    number · for each 1 and the value, or 0
//   Lengths   number · for each 1 and the length, or 0
//   Deadlines number · for each 0 (no key), 1 (no TTL), or 2 and the deadline
// ```
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import type { Codec } from "../../machine/state_machine.ts";
import { Enumeration } from "../../wire/enumeration.ts";
import { readOption, readOptionalNumber, writeOption, writeOptionalNumber } from "../../wire/option.ts";
import { decode, Reader } from "../../wire/reader.ts";
import { Slab } from "../../wire/slab.ts";
import { Writer } from "../../wire/writer.ts";
import { readList, readRespReply, writeList, writeRespReply } from "../engine/call_codec.ts";
import type { Executed, Failed, KvReply } from "./command.ts";
import { MAX_COMMAND_LENGTH } from "./command_codec.ts";
import { readInt64, writeInt64 } from "./int64.ts";

/** The codec for replies. */
export const kvReplyCodec: Codec<KvReply> = { encode: encodeReply, decode: decodeReply };

const WRITTEN = 0;
const COUNT = 1;
const INTEGER = 2;
const FAILED = 3;
const VALUE = 4;
const EXECUTED = 5;
const VALUES = 6;
const LENGTHS = 7;
const DEADLINES = 8;
const RAN = 9;
const CONDITION_HELD = 16;
const HAS_OLD = 32;
const HAS_UNEXPECTED = 32;

const REASONS = new Enumeration<Failed["reason"]>("reason", {
  NotAnInteger: 0,
  Overflow: 1,
  TooLong: 2,
  NotADecimal: 3,
  NoKey: 4,
  Exists: 5,
  NoDeadlines: 6,
  CannotClear: 7,
  WrongType: 8,
});

/** The most frequent replies, encoded once. */
const ENCODED_WRITTEN = Uint8Array.of(WRITTEN | CONDITION_HELD);
const ENCODED_NOT_WRITTEN = Uint8Array.of(WRITTEN);

/** A maximal value plus its type byte. */
const MAX_REPLY_LENGTH = MAX_COMMAND_LENGTH + 1;

const replyWriter = new Writer(4096);
const ENCODED_REPLY_SLAB = new Slab();
const DECODED_REPLY_SLAB = new Slab();

function encodeReply(reply: KvReply): Bytes {
  if (reply.type === "Written" && O.isNone(reply.old)) return reply.written ? ENCODED_WRITTEN : ENCODED_NOT_WRITTEN;
  const writer = replyWriter;
  writer.reset();
  writeReply(writer, reply);
  return ENCODED_REPLY_SLAB.copy(writer.view());
}

type AnyReply = KvReply | Executed["replies"][number];

function writeReply(writer: Writer, reply: AnyReply): void {
  switch (reply.type) {
    case "Written":
      writer.u8(WRITTEN | (reply.written ? CONDITION_HELD : 0) | (O.isSome(reply.old) ? HAS_OLD : 0));
      if (O.isSome(reply.old)) writer.raw(reply.old.value);
      return;
    case "Count":
      writer.u8(COUNT);
      return writer.varint(reply.count);
    case "Integer":
      writer.u8(INTEGER);
      return writeInt64(writer, reply.value);
    case "Failed":
      writer.u8(FAILED);
      return REASONS.write(writer, reply.reason);
    case "Value":
      writer.u8(VALUE);
      return writer.raw(reply.value);
    case "Executed":
      writer.u8(
        EXECUTED | (reply.executed ? CONDITION_HELD : 0) | (reply.unexpected === undefined ? 0 : HAS_UNEXPECTED),
      );
      if (reply.unexpected !== undefined) writer.varint(reply.unexpected);
      return writeList(writer, reply.replies, writeNested);
    case "Ran":
      writer.u8(RAN);
      return writeList(writer, reply.replies, (_, respReply) => writeRespReply(writer, respReply));
    case "Values":
      writer.u8(VALUES);
      return writeList(writer, reply.values, (writer, value) => writeOption(writer, value, writeBytes));
    case "Lengths":
      writer.u8(LENGTHS);
      return writeList(writer, reply.lengths, writeOptionalNumber);
    case "Deadlines":
      writer.u8(DEADLINES);
      return writeList(writer, reply.deadlines, writeDeadline);
  }
}

function writeNested(writer: Writer, reply: AnyReply): void {
  const nested = new Writer(64);
  writeReply(nested, reply);
  writer.bytes(nested.view());
}

function writeBytes(writer: Writer, bytes: Bytes): void {
  writer.bytes(bytes);
}

function writeDeadline(writer: Writer, deadline: Option<number>): void {
  const tag = O.isNone(deadline) ? 0 : deadline.value === Infinity ? 1 : 2;
  writer.u8(tag);
  if (O.isSome(deadline) && deadline.value < Infinity) writer.varint(deadline.value);
}

function decodeReply(bytes: Bytes): Either<string, KvReply> {
  if (bytes.length > MAX_REPLY_LENGTH) return E.left(`Cannot read a reply of ${bytes.length} bytes: it is too long.`);
  const reply = decode(bytes, readWhole);
  return E.isLeft(reply) ? E.left(reply.left.message) : reply;
}

function readWhole(reader: Reader): KvReply {
  const reply = readReply(reader);
  if (reply.type === "Values" || reply.type === "Lengths" || reply.type === "Deadlines") {
    throw reader.failure(`${reply.type} is valid only inside a transaction`);
  }
  return reply;
}

function readReply(reader: Reader): AnyReply {
  const first = reader.u8();
  switch (first) {
    case WRITTEN:
    case WRITTEN | CONDITION_HELD:
      return { type: "Written", written: first !== WRITTEN, old: O.none };
    case WRITTEN | HAS_OLD:
    case WRITTEN | CONDITION_HELD | HAS_OLD:
      return {
        type: "Written",
        written: (first & CONDITION_HELD) !== 0,
        old: O.some(DECODED_REPLY_SLAB.copy(reader.remaining())),
      };
    case COUNT:
      return { type: "Count", count: reader.varint() };
    case INTEGER:
      return { type: "Integer", value: readInt64(reader) };
    case FAILED:
      return { type: "Failed", reason: REASONS.read(reader) };
    case VALUE:
      return { type: "Value", value: DECODED_REPLY_SLAB.copy(reader.remaining()) };
    case EXECUTED:
    case EXECUTED | CONDITION_HELD:
      return { type: "Executed", executed: first !== EXECUTED, replies: readList(reader, readNested) };
    case EXECUTED | HAS_UNEXPECTED: {
      const unexpected = reader.varint();
      return { type: "Executed", executed: false, replies: readList(reader, readNested), unexpected };
    }
    case RAN:
      return { type: "Ran", replies: readList(reader, () => readRespReply(reader)) };
    case VALUES:
      return { type: "Values", values: readList(reader, (reader) => readOption(reader, readCopy)) };
    case LENGTHS:
      return { type: "Lengths", lengths: readList(reader, readOptionalNumber) };
    case DEADLINES:
      return { type: "Deadlines", deadlines: readList(reader, readDeadline) };
    default:
      throw reader.failure(`unknown reply type ${first}`);
  }
}

function readNested(reader: Reader): Executed["replies"][number] {
  const nested = new Reader(reader.bytes());
  const reply = readReply(nested);
  nested.end();
  if (reply.type === "Executed" || reply.type === "Ran") throw reader.failure("transactions cannot be nested");
  return reply;
}

function readCopy(reader: Reader): Bytes {
  return DECODED_REPLY_SLAB.copy(reader.bytes());
}

function readDeadline(reader: Reader): Option<number> {
  const kind = reader.u8();
  if (kind > 2) throw reader.failure(`invalid deadline kind ${kind}`);
  return kind === 0 ? O.none : O.some(kind === 1 ? Infinity : reader.varint());
}
