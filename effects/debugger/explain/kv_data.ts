// Recognizes RaftKV commands in entry payloads. A payload has up to three layers: a stamp with the leader's time, an envelope
// that identifies the request, and the command. A recording does not say which state machine it is from, so each layer is
// checked for values that RaftKV never produces.
import * as E from "fp-ts/lib/Either.js";
import type { Bytes } from "../../../core/entry.ts";
import type { KvCommand } from "../../kv/machine/command.ts";
import { kvCommandCodec } from "../../kv/machine/command_codec.ts";
import { decodeEnvelope, type Envelope, MAX_ENTRY_KIND } from "../../runtime/session/envelope.ts";
import { isStamped, readStamp } from "../../runtime/session/stamp.ts";
import { quoted } from "../../describe/quoted.ts";
import { describeKvCommand } from "./describe_kv_command.ts";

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
  if (afterStamp(data)?.length === 0) return "advance the clock";
  const envelope = decodeValidEnvelope(data);
  switch (envelope?.type) {
    case undefined:
      return null;
    case "Open":
      return "open a session, whose ID is the log index";
    case "Close":
      return `close session ${envelope.session}`;
    case "Erase":
      return "erase deleted data";
    case "Plain":
      return describeEncoded(envelope.command);
    case "InSession":
    case "Keyed": {
      const command = describeEncoded(envelope.command);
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
  if (envelope === null || !("command" in envelope) || decodeCommand(envelope.command) === null) return null;
  switch (envelope.type) {
    case "InSession":
      return `request ${envelope.sequence} of session ${envelope.session}`;
    case "Keyed":
      return describeRequestId(envelope);
    default: // not deduplicated
      return null;
  }
}

/** Decodes the RaftKV command in `data`, or returns null. */
export function decodeKvEntry(data: Bytes): KvCommand | null {
  const bytes = commandIn(data);
  return bytes === null ? null : decodeCommand(bytes);
}

/** The bytes of the command in an entry of `startNode`, or null if the entry has none. */
export function commandIn(data: Bytes): Bytes | null {
  const envelope = decodeValidEnvelope(data);
  return envelope !== null && "command" in envelope ? envelope.command : null;
}

/** Decodes a session envelope. Returns null for values that a node never produces. */
function decodeValidEnvelope(data: Bytes): Envelope | null {
  if (data.length === 0 || data[0] > MAX_ENTRY_KIND) return null; // avoids building a decode error for every foreign entry
  const read = decodeEnvelope(afterStamp(data) ?? data);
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
    case "Erase":
    case "Plain":
    case "Keyed":
      return envelope;
  }
}

function describeRequestId(envelope: Extract<Envelope, { readonly type: "InSession" | "Keyed" }>): string {
  return envelope.type === "InSession"
    ? `session ${envelope.session}, request ${envelope.sequence}`
    : `the request with idempotency key ${quoted(new TextEncoder().encode(envelope.key))}`;
}

function describeEncoded(bytes: Bytes): string | null {
  const command = decodeCommand(bytes);
  return command === null ? null : describeKvCommand(command);
}

function decodeCommand(bytes: Bytes): KvCommand | null {
  return decodeAfterSerialNumber(bytes) ?? decodePlainCommand(bytes);
}

/** The data after the stamp, or null if there is no valid stamp. */
function afterStamp(data: Bytes): Bytes | null {
  if (!isStamped(data)) return null;
  const stamped = readStamp(data);
  return E.isRight(stamped) ? stamped.right.data : null;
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
