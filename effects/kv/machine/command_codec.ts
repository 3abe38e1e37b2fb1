// The binary format of commands in the log.
//
// ```text
// command        first byte · the rest by kind
// first byte     the low 4 bits of the kind · family (2 bits) · the high 2 bits of the kind
//   Set            condition and whether the old value is wanted (1) · key · value to the end
//   SetMany        number of pairs · key, value of each
//   Delete         number of keys · each key
//   AppendValue    key · value to the end
//   Increment      key · number (8)
//   CompareAndSet  key · 0, or 1 and the expected value · value to the end
//   Take           key
//   SetNew         as SetMany
//   SetRange       key · offset · value to the end
//   AddDecimal     key · number to the end
//   Copy           1 if the other key may exist, and 2 if the first one is removed (1) · key · other key
//   SetLiving      condition and whether the old value is wanted (1) · lifetime · key · value to the end
//   Expire         condition (1) · lifetime · key
//   Transaction    see `transaction_codec.ts`
//   Publish        channel · message to the end
//   SetBit         1 if it is set, 0 if it is cleared (1) · offset · key
//   Clear          nothing
//   Run            see `engine/call_codec.ts`
// lifetime       kind (1) · duration or Unix time in milliseconds, if any
// ```
//
// Keys and values are length-prefixed, except for a value that extends to the end. The encoding is canonical, and the decoder
// accepts nothing else.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { Bytes } from "../../../core/entry.ts";
import type { Codec } from "../../machine/state_machine.ts";
import { isInstance } from "../../base/realm.ts";
import { readOption, writeOption } from "../../wire/option.ts";
import { decode, type Reader } from "../../wire/reader.ts";
import { Slab } from "../../wire/slab.ts";
import { Writer } from "../../wire/writer.ts";
import { readCalls, writeCalls } from "../engine/call_codec.ts";
import { COLUMN_FAMILIES, type ColumnFamily, type Pair } from "../store/pair.ts";
import type { KvCommand, Lifetime, Run, Set, Transaction } from "./command.ts";
import { readInt64, writeInt64 } from "./int64.ts";
import { type CommandCodec, readTransaction, writeTransaction } from "./transaction_codec.ts";

/** The maximum size of an encoded command, in bytes. It protects the decoder; a node's own limit is much lower. */
export const MAX_COMMAND_LENGTH = 0x2000_0000;

/** The codec for commands. `encode` throws if a command is malformed or too long, or an integer exceeds 64 bits. */
export const kvCommandCodec: Codec<KvCommand> = {
  encode: encodeCommand,
  decode: decodeCommand,
  readsWhatItWrites: true,
};

// Each of these is encoded as its index in its list, so new entries must be appended.
const KINDS = [
  "Set",
  "SetMany",
  "Delete",
  "AppendValue",
  "Increment",
  "CompareAndSet",
  "Take",
  "SetNew",
  "SetRange",
  "AddDecimal",
  "Copy",
  "SetLiving",
  "Expire",
  "Transaction",
  "Publish",
  "SetBit",
  "Clear",
  "Run",
] as const;
const CONDITIONS = ["always", "ifAbsent", "ifPresent"] as const;
const EXPIRE_CONDITIONS = ["always", "ifForever", "ifMortal", "ifEarlier", "ifLater", "ifMortalAndLater"] as const;
const LIFETIMES = ["Kept", "Forever", "For", "Until"] as const;
/** The kinds that exist only for the default column family. */
const DEFAULT_ONLY: ReadonlySet<string> = new globalThis.Set(["SetLiving", "Expire", "Transaction", "Publish", "Run"]);

// The first byte of a command.
const KIND_BITS = 0b1111;
const FAMILY_SHIFT = 4;
const FAMILY_BITS = 0b11;
/** The opcode's high bits are shifted past the two column-family bits. */
const HIGH_SHIFT = 2;

// The flags of `Set` and `SetLiving`.
const CONDITION_BITS = 0b11;
const RETURN_OLD = 0b100;

// The flags of `Copy`.
const MAY_EXIST = 1;
const REMOVE = 2;

/** A buffer that grew beyond this size is not reused. */
const MAX_RETAINED_BYTES = 1 << 20;

let commandWriter = new Writer(4096);

/** Separate slabs, because encoded and decoded commands have different lifetimes. */
const ENCODED_SLAB = new Slab();
const DECODED_SLAB = new Slab();

function encodeCommand(command: KvCommand): Bytes {
  const writer = commandWriter;
  writer.reset();
  writeCommand(writer, command);
  if (writer.length > MAX_RETAINED_BYTES) commandWriter = new Writer(4096);
  if (writer.length > MAX_COMMAND_LENGTH) throw new RangeError(`Cannot encode a command of ${writer.length} bytes.`);
  return ENCODED_SLAB.copy(writer.view());
}

function writeCommand(writer: Writer, command: KvCommand): void {
  const kind = codeOf(command.type, KINDS);
  const family = codeOf(command.cf, DEFAULT_ONLY.has(command.type) ? ["default"] : COLUMN_FAMILIES);
  writer.u8((kind & KIND_BITS) | (family << FAMILY_SHIFT) | ((kind & ~KIND_BITS) << HIGH_SHIFT));
  writeRest(writer, command);
}

/** Writes what follows the first byte. */
function writeRest(writer: Writer, command: KvCommand): void {
  switch (command.type) {
    case "Set":
      writer.u8(codeOf(command.condition, CONDITIONS) | (command.returnOld ? RETURN_OLD : 0));
      writer.bytes(checked(command.key));
      return writer.raw(checked(command.value));
    case "SetMany":
    case "SetNew":
      writer.varint(command.pairs.length);
      for (let i = 0; i < command.pairs.length; i++) {
        writer.bytes(checked(command.pairs[i].key));
        writer.bytes(checked(command.pairs[i].value));
      }
      return;
    case "Delete":
      writer.varint(command.keys.length);
      for (let i = 0; i < command.keys.length; i++) writer.bytes(checked(command.keys[i]));
      return;
    case "AppendValue":
      writer.bytes(checked(command.key));
      return writer.raw(checked(command.value));
    case "Increment":
      writer.bytes(checked(command.key));
      return writeInt64(writer, command.by);
    case "CompareAndSet":
      writer.bytes(checked(command.key));
      writeOption(writer, command.expected, (writer, value) => writer.bytes(checked(value)));
      return writer.raw(checked(command.value));
    case "Take":
      return writer.bytes(checked(command.key));
    case "SetRange":
      writer.bytes(checked(command.key));
      writer.varint(command.offset);
      return writer.raw(checked(command.value));
    case "AddDecimal":
      writer.bytes(checked(command.key));
      return writer.raw(checked(command.by));
    case "Copy":
      writer.u8((command.replace ? MAY_EXIST : 0) | (command.remove ? REMOVE : 0));
      writer.bytes(checked(command.key));
      return writer.bytes(checked(command.to));
    case "SetLiving":
      writer.u8(codeOf(command.condition, CONDITIONS) | (command.returnOld ? RETURN_OLD : 0));
      writeLifetime(writer, command.lifetime);
      writer.bytes(checked(command.key));
      return writer.raw(checked(command.value));
    case "Expire":
      writer.u8(codeOf(command.condition, EXPIRE_CONDITIONS));
      writeLifetime(writer, command.lifetime);
      return writer.bytes(checked(command.key));
    case "Transaction":
      return writeTransaction(writer, command, STEPS);
    case "Publish":
      writer.bytes(checked(command.channel));
      return writer.raw(checked(command.message));
    case "SetBit":
      writer.u8(command.on ? 1 : 0);
      writer.varint(command.offset);
      return writer.bytes(checked(command.key));
    case "Run":
      return writeCalls(writer, command.calls);
    case "Clear":
      return;
  }
}

function writeLifetime(writer: Writer, lifetime: Lifetime): void {
  writer.u8(codeOf(lifetime.type, LIFETIMES));
  if (lifetime.type === "For") writer.varint(lifetime.ms);
  if (lifetime.type === "Until") writer.varint(lifetime.time);
}

/** Untyped callers can pass anything, and an undecodable command in the log would stop every node. */
function codeOf<A>(name: A, list: readonly A[]): number {
  const index = list.indexOf(name);
  if (index < 0) throw new TypeError(`Cannot encode a command: expected one of ${list.join(", ")}, got ${name}.`);
  return index;
}

/** Like `codeOf`, this guards against untyped callers. */
function checked(bytes: Bytes): Bytes {
  if (isInstance(bytes, Uint8Array)) return bytes;
  throw new TypeError("Cannot encode a command: keys and values must be Uint8Arrays.");
}

function decodeCommand(bytes: Bytes): Either<string, KvCommand> {
  if (bytes.length > MAX_COMMAND_LENGTH) {
    return E.left(`Cannot read a command of ${bytes.length} bytes: it is too long.`);
  }
  // The decoded fields are views, and the caller may reuse `bytes`.
  const command = decode(DECODED_SLAB.copy(bytes), readCommand);
  return E.isLeft(command) ? E.left(command.left.message) : command;
}

function readCommand(reader: Reader): KvCommand {
  const first = reader.u8();
  const cf = COLUMN_FAMILIES.at((first >> FAMILY_SHIFT) & FAMILY_BITS);
  const type = kindOfOpcode(first);
  if (cf === undefined || type === undefined) throw reader.failure(`unknown opcode ${first}`);
  switch (type) {
    case "Set":
      return readSet(reader, cf);
    case "SetMany":
    case "SetNew":
      return { type, cf, pairs: Array.from({ length: reader.count(2) }, () => readPair(reader)) };
    case "Delete":
      return { type, cf, keys: Array.from({ length: reader.count() }, () => reader.bytes()) };
    case "AppendValue":
      return { type, cf, key: reader.bytes(), value: reader.remaining() };
    case "Increment":
      return { type, cf, key: reader.bytes(), by: readInt64(reader) };
    case "CompareAndSet":
      return { type, cf, key: reader.bytes(), expected: readOption(reader, readBytes), value: reader.remaining() };
    case "Take":
      return { type, cf, key: reader.bytes() };
    case "SetRange":
      return { type, cf, key: reader.bytes(), offset: reader.varint(), value: reader.remaining() };
    case "AddDecimal":
      return { type, cf, key: reader.bytes(), by: reader.remaining() };
    case "Copy": {
      const flags = reader.u8();
      if (flags > (MAY_EXIST | REMOVE)) throw reader.failure(`invalid copy flags ${flags}`);
      const replace = (flags & MAY_EXIST) !== 0;
      const remove = (flags & REMOVE) !== 0;
      return { type, cf, key: reader.bytes(), to: reader.bytes(), replace, remove };
    }
    case "SetBit": {
      const bit = reader.u8();
      if (bit > 1) throw reader.failure(`a bit must be 0 or 1, got ${bit}`);
      return { type, cf, on: bit === 1, offset: reader.varint(), key: reader.bytes() };
    }
    case "Clear":
      return { type, cf };
    default:
      if (cf !== "default") throw reader.failure(`${type} requires the default column family`);
      return readInDefault(reader, type);
  }
}

function kindOfOpcode(first: number): KvCommand["type"] | undefined {
  return KINDS.at((first & KIND_BITS) | ((first >> HIGH_SHIFT) & ~KIND_BITS));
}

function readSet(reader: Reader, cf: ColumnFamily): Set {
  const condition = readCondition(reader);
  return { type: "Set", cf, key: reader.bytes(), value: reader.remaining(), ...condition };
}

function readCondition(reader: Reader): Pick<Set, "condition" | "returnOld"> {
  const flags = reader.u8();
  const condition = CONDITIONS.at(flags & CONDITION_BITS);
  if (condition === undefined || flags > (RETURN_OLD | CONDITION_BITS)) {
    throw reader.failure(`invalid condition ${flags}`);
  }
  return { condition, returnOld: (flags & RETURN_OLD) !== 0 };
}

/** Reads the commands that exist only for the default column family. */
function readInDefault(reader: Reader, type: "SetLiving" | "Expire" | "Transaction" | "Publish" | "Run"): KvCommand {
  const cf = "default";
  switch (type) {
    case "SetLiving": {
      const condition = readCondition(reader);
      const lifetime = readLifetime(reader);
      return { type, cf, key: reader.bytes(), value: reader.remaining(), ...condition, lifetime };
    }
    case "Expire": {
      const code = reader.u8();
      const condition = EXPIRE_CONDITIONS.at(code);
      if (condition === undefined) throw reader.failure(`invalid condition ${code}`);
      return { type, cf, condition, lifetime: readLifetime(reader), key: reader.bytes() };
    }
    case "Transaction":
      return { type, cf, ...readTransaction(reader, STEPS) };
    case "Run":
      return { type, cf, calls: readCalls(reader) };
    case "Publish":
      return { type, cf, channel: reader.bytes(), message: reader.remaining() };
  }
}

function readLifetime(reader: Reader): Lifetime {
  const code = reader.u8();
  const type = LIFETIMES.at(code);
  switch (type) {
    case "Kept":
    case "Forever":
      return { type };
    case "For":
      return { type, ms: reader.varint() };
    case "Until":
      return { type, time: reader.varint() };
    case undefined:
      throw reader.failure(`invalid TTL kind ${code}`);
  }
}

/** Reads and writes the commands within a transaction. */
const STEPS: CommandCodec = { write: writeCommand, read: readStep };

/** Checks the opcode first, so that nested transactions cannot overflow the stack. */
function readStep(reader: Reader): Exclude<KvCommand, Transaction | Run> {
  const command = kindOfOpcode(reader.peek()) === "Transaction" ? null : readCommand(reader);
  if (command === null || command.type === "Transaction" || command.type === "Run") {
    throw reader.failure("transactions cannot be nested");
  }
  return command;
}

function readPair(reader: Reader): Pair {
  return { key: reader.bytes(), value: reader.bytes() };
}

function readBytes(reader: Reader): Bytes {
  return reader.bytes();
}
