// Recognizes and describes RaftKV commands in entry payloads.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import type { KvCommand, Lifetime, Set, TransactionStep } from "../../kv/machine/command.ts";
import type { Pair } from "../../kv/store/pair.ts";
import { kvCommandCodec } from "../../kv/machine/command_codec.ts";
import { decodeEnvelope, type Envelope, MAX_ENTRY_KIND } from "../../runtime/session/envelope.ts";
import { isStamped, readStamp } from "../../runtime/session/stamp.ts";
import { quoted } from "../../describe/quoted.ts";

/** The maximum number of keys shown per command. */
const MAX_SHOWN_KEYS = 3;
/** The length of the nonce in a request to open a session. */
const NONCE_LENGTH = 8;
/** The length of the serial number that the simulator prefixes to each command. */
const SERIAL_NUMBER_LENGTH = 4;
/** Opcodes of commands in the default column family are below this value. */
const OPCODE_LIMIT = 16;

/**
 * Describes the RaftKV command in `data` and its session. Returns null if `data` is not a RaftKV entry.
 */
export function describeKvData(data: Bytes): string | null {
  const stamped = isStamped(data) ? readStamp(data) : null;
  if (stamped !== null && E.isRight(stamped) && stamped.right.data.length === 0) return "advance the clock";
  const envelope = decodeValidEnvelope(data);
  switch (envelope?.type) {
    case undefined:
      return null;
    case "Open":
      return "open a session, whose ID is the log index";
    case "Close":
      return `close session ${envelope.session}`;
    case "Plain":
      return decodeCommand(envelope.command);
    case "InSession":
    case "Keyed": {
      const command = decodeCommand(envelope.command);
      return command === null ? null : `${command} for ${describeRequestId(envelope)}`;
    }
  }
}

/**
 * Returns the identity by which the request in `data` is deduplicated (session and sequence number, or idempotency
 * key), or null if it has none.
 */
export function kvRequestIn(data: Bytes): string | null {
  const envelope = decodeValidEnvelope(data);
  if (envelope === null || envelopeCommand(envelope) === null) return null;
  switch (envelope.type) {
    case "InSession":
      return `request ${envelope.sequence} of session ${envelope.session}`;
    case "Keyed":
      return `the request with idempotency key ${quoted(new TextEncoder().encode(envelope.key))}`;
    default: // not deduplicated
      return null;
  }
}

/** Decodes the RaftKV command in `data`, or returns null. */
export function decodeKvEntry(data: Bytes): KvCommand | null {
  const envelope = decodeValidEnvelope(data);
  return envelope !== null && "command" in envelope
    ? decodeAfterSerialNumber(envelope.command) ?? decodePlainCommand(envelope.command)
    : null;
}

/** The bytes of the command in an entry of `startNode`, or null if the entry has none. */
export function commandIn(data: Bytes): Bytes | null {
  const envelope = decodeValidEnvelope(data);
  return envelope !== null && "command" in envelope ? envelope.command : null;
}

/** A short description of a RaftKV command. */
export function describeKvCommand(command: KvCommand): string {
  return `${describeCommand(command)}${command.cf === "default" ? "" : ` in column family ${command.cf}`}`;
}

/** Decodes a session envelope. Returns null for values that a node never produces. */
function decodeValidEnvelope(data: Bytes): Envelope | null {
  if (data.length === 0 || data[0] > MAX_ENTRY_KIND) return null; // avoids building a decode error for every foreign entry
  const stamped = isStamped(data) ? readStamp(data) : null;
  const read = decodeEnvelope(stamped !== null && E.isRight(stamped) ? stamped.right.data : data);
  if (E.isLeft(read)) return null;
  const envelope = read.right;
  switch (envelope.type) {
    case "Open":
      return envelope.nonce.length === NONCE_LENGTH ? envelope : null;
    case "Close":
      return envelope.session > 0 ? envelope : null;
    case "InSession": {
      const { acknowledged, sequence, session } = envelope;
      return session > 0 && sequence > acknowledged ? envelope : null;
    }
    case "Plain":
    case "Keyed":
      return envelope;
  }
}

function envelopeCommand(envelope: Envelope): string | null {
  return "command" in envelope ? decodeCommand(envelope.command) : null;
}

function describeRequestId(envelope: Extract<Envelope, { readonly type: "InSession" | "Keyed" }>): string {
  return envelope.type === "InSession"
    ? `session ${envelope.session}, request ${envelope.sequence}`
    : `the request with idempotency key ${quoted(new TextEncoder().encode(envelope.key))}`;
}

function decodeCommand(bytes: Bytes): string | null {
  const command = decodeAfterSerialNumber(bytes) ?? decodePlainCommand(bytes);
  return command === null ? null : describeKvCommand(command);
}

/**
 * Decodes a command after the simulator's serial number. Tried first, because the same bytes can also decode as a plain
 * command with an unprintable key or value.
 */
function decodeAfterSerialNumber(bytes: Bytes): KvCommand | null {
  return bytes.length > SERIAL_NUMBER_LENGTH && bytes[SERIAL_NUMBER_LENGTH] < OPCODE_LIMIT
    ? decodePlainCommand(bytes.subarray(SERIAL_NUMBER_LENGTH))
    : null;
}

function decodePlainCommand(bytes: Bytes): KvCommand | null {
  const command = kvCommandCodec.decode(bytes);
  return E.isRight(command) && hasKeys(command.right) ? command.right : null;
}

/** Filters out false matches: foreign payloads, especially zeros, can decode as commands with empty keys. */
function hasKeys(command: KvCommand): boolean {
  switch (command.type) {
    case "SetMany":
    case "SetNew":
      return command.pairs.length > 0 && command.pairs.every(({ key }) => key.length > 0);
    case "Delete":
      return command.keys.length > 0 && command.keys.every((key) => key.length > 0);
    case "Transaction":
      return command.steps.length > 0 &&
        command.steps.every((step) => "keys" in step ? step.keys.length > 0 : hasKeys(step));
    case "Publish":
      return command.channel.length > 0;
    case "Run":
      return command.calls.length > 0;
    case "Clear":
      return true; // its opcode is distinctive enough
    default:
      return command.key.length > 0;
  }
}

function describeCommand(command: KvCommand): string {
  switch (command.type) {
    case "Set":
      return `put ${formatPair(command)}${describeCondition(command)}`;
    case "SetMany":
      return `put ${formatTruncatedList(command.pairs.map(formatPair))}`;
    case "Delete":
      return `delete ${formatTruncatedList(command.keys.map(quoted))}`;
    case "AppendValue":
      return `append ${quoted(command.value)} to ${quoted(command.key)}`;
    case "Increment":
      return `add ${command.by} to ${quoted(command.key)}`;
    case "CompareAndSet": {
      const expected = O.isSome(command.expected)
        ? `its value is ${quoted(command.expected.value)}`
        : "the key does not exist";
      return `put ${formatPair(command)} if ${expected}`;
    }
    case "Take":
      return `get and delete ${quoted(command.key)}`;
    case "SetNew":
      return `put ${formatTruncatedList(command.pairs.map(formatPair))} if none of the keys exists`;
    case "SetRange":
      return `put ${quoted(command.value)} into ${quoted(command.key)} from byte ${command.offset} on`;
    case "SetBit":
      return `${command.on ? "set" : "clear"} bit ${command.offset} of ${quoted(command.key)}`;
    case "AddDecimal":
      return `add ${new TextDecoder().decode(command.by)} to ${quoted(command.key)}`;
    case "Copy": {
      const what = `${command.remove ? "move" : "copy"} ${quoted(command.key)} to ${quoted(command.to)}`;
      return command.replace ? what : `${what} if the target does not exist`;
    }
    case "SetLiving":
      return `put ${formatPair(command)}${describeCondition(command)}${describeTtl(command.lifetime)}`;
    case "Expire":
      return `update ${quoted(command.key)}${describeTtl(command.lifetime)}`;
    case "Transaction":
      return `transaction: ${formatTruncatedList(command.steps.map(describeStep))}`;
    case "Run":
      return `run ${formatTruncatedList(command.calls.flatMap(({ requests }) => requests.map(describeRequest)))}`;
    case "Clear":
      return "delete every key";
    case "Publish":
      return `publish ${quoted(command.message)} on ${quoted(command.channel)}`;
  }
}

function describeRequest(words: readonly Bytes[]): string {
  const shown = words.slice(0, 5).map((word, i) =>
    i === 0 ? quoted(word).replaceAll('"', "").toUpperCase() : quoted(word)
  );
  return `${shown.join(" ")}${words.length > shown.length ? " …" : ""}`;
}

function describeStep(step: TransactionStep): string {
  switch (step.type) {
    case "Get":
    case "GetLengths":
    case "GetDeadlines":
      return `read ${formatTruncatedList(step.keys.map(quoted))}`;
    default:
      return describeCommand(step);
  }
}

function describeTtl(lifetime: Lifetime): string {
  switch (lifetime.type) {
    case "Kept":
      return " with its current TTL";
    case "Forever":
      return " with no TTL";
    case "For":
      return ` with a TTL of ${lifetime.ms} ms`;
    case "Until":
      return ` to expire at ${new Date(lifetime.time).toISOString()}`;
  }
}

function describeCondition({ condition }: Pick<Set, "condition">): string {
  if (condition === "always") return "";
  return condition === "ifAbsent" ? " if the key does not exist" : " if the key exists";
}

function formatPair({ key, value }: Pair): string {
  return `${quoted(key)} = ${quoted(value)}`;
}

function formatTruncatedList(list: readonly string[]): string {
  const rest = list.length - MAX_SHOWN_KEYS;
  return `${list.slice(0, MAX_SHOWN_KEYS).join(", ")}${rest > 0 ? ` and ${rest} more` : ""}`;
}
