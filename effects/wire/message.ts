// Encodes reducer messages. The network carries only peer messages; recordings also hold host messages.
//
// ```text
// peer message   tag (1) · from · to · term · fields
// host message   tag (1) · fields
// with flags     tag + 128 (1) · the rest as above · the flags (`flags` in codec.ts)
// with a reason  255 (1) · `moveReason` · the host message as above
// with `among`   254 (1) · count · ids · the `Resign` as above
// ```
//
// Fields are encoded in the order of `message_table.ts`. The most frequent messages have specialized code for speed. In
// an `Append`, the commit index precedes the entries, which are encoded relative to `prev`.
import type { Either } from "fp-ts/lib/Either.js";
import type { Bytes } from "../../core/entry.ts";
import type { Header, HostMessage, Message, MessageType, PeerMessage, Tagged } from "../../core/message.ts";
import { BOOLEAN, BYTES, type Codec, flags, FLOAT64, list, option, OPTIONAL_VARINT, VARINT } from "./codec.ts";
import { readConfChange, readConfiguration, writeConfChange, writeConfiguration } from "./configuration.ts";
import { readEntries, readEntryId, readProposals, writeEntries, writeEntryId, writeProposals } from "./entry.ts";
import { buildMessage, forEachField } from "./message_fields.ts";
import {
  type Extra,
  extraOf,
  type FlagName,
  FLAGS,
  flagsOf,
  type HasOnly,
  type HeaderName,
  IGNORE_REASONS,
  isPeerType,
  type Kind,
  mayHaveReason,
  MESSAGE_TYPES,
  type Values,
} from "./message_table.ts";
import { readOption, readOptionalNumber, writeOption, writeOptionalNumber } from "./option.ts";
import { decode, type Reader } from "./reader.ts";
import { readSnapshot, writeSnapshot } from "./snapshot.ts";
import type { WireError } from "./wire_error.ts";
import type { Writer } from "./writer.ts";

/** The codec of the flags of a message whose type is not known statically. */
interface MessageFlags extends Codec<object> {
  readonly names: readonly string[];
  isUsedBy(message: object): boolean;
}

const FLAG_CODECS: Readonly<Record<string, MessageFlags>> = Object.fromEntries(
  MESSAGE_TYPES.names.map((type) => [type, flags(...flagsOf(type))]),
);
const HEARTBEAT_FLAGS = flags(FLAGS.Heartbeat[0], FLAGS.Heartbeat[1]);

const APPEND = MESSAGE_TYPES.code("Append");
const APPEND_RESPONSE = MESSAGE_TYPES.code("AppendResponse");
const HEARTBEAT = MESSAGE_TYPES.code("Heartbeat");
const HEARTBEAT_RESPONSE = MESSAGE_TYPES.code("HeartbeatResponse");
const TICK = MESSAGE_TYPES.code("Tick");
const PROPOSE = MESSAGE_TYPES.code("Propose");
const PERSISTED = MESSAGE_TYPES.code("Persisted");
const APPLIED = MESSAGE_TYPES.code("Applied");

/** Added to the tag of a message that has at least one of its flags. */
const FLAGGED = 128;

/** The byte that announces each extra. No message may have the tag 126 or 127, because `FLAGGED` would give these. */
const PREFIXES: Readonly<Record<Extra, number>> = { moveReason: 255, among: 254 };

const IDS = list(VARINT);

/** Whether each tag belongs to a peer message. */
const IS_PEER_TAG: readonly boolean[] = Array.from({ length: 256 }, (_, tag) => {
  const type = MESSAGE_TYPES.name(tag % FLAGGED);
  return type !== undefined && isPeerType(type);
});

export function writeMessage(writer: Writer, message: Message): void {
  switch (message.type) {
    case "Append":
      message satisfies HasOnly<HeaderName | "prev" | "entries" | "commit">;
      writeHeader(writer, APPEND, message);
      writeEntryId(writer, message.prev);
      writer.varint(message.commit);
      writeEntries(writer, message.entries, message.prev);
      return;
    case "AppendResponse":
      message satisfies HasOnly<HeaderName | "index" | "hint">;
      writeHeader(writer, APPEND_RESPONSE, message);
      writer.varint(message.index);
      writeOption(writer, message.hint, writeEntryId);
      return;
    case "Heartbeat": {
      message satisfies HasOnly<HeaderName | "commit" | "read" | FlagName<"Heartbeat">>;
      const isFlagged = HEARTBEAT_FLAGS.isUsedBy(message);
      writeHeader(writer, isFlagged ? HEARTBEAT + FLAGGED : HEARTBEAT, message);
      writer.varint(message.commit);
      writeOptionalNumber(writer, message.read);
      if (isFlagged) HEARTBEAT_FLAGS.write(writer, message);
      return;
    }
    case "HeartbeatResponse":
      message satisfies HasOnly<HeaderName | "read">;
      writeHeader(writer, HEARTBEAT_RESPONSE, message);
      writeOptionalNumber(writer, message.read);
      return;
    case "Tick":
      message satisfies HasOnly<"random">;
      writer.u8(TICK);
      writer.f64(message.random);
      return;
    case "Propose":
      message satisfies HasOnly<"ticket" | "entries">;
      writer.u8(PROPOSE);
      writer.varint(message.ticket);
      writeProposals(writer, message.entries);
      return;
    case "Persisted":
      message satisfies HasOnly<"term" | "last" | "snapshot">;
      writer.u8(PERSISTED);
      writer.varint(message.term);
      writeEntryId(writer, message.last);
      writeOptionalNumber(writer, message.snapshot);
      return;
    case "Applied":
      message satisfies HasOnly<"index">;
      writer.u8(APPLIED);
      writer.varint(message.index);
      return;
  }
  if ("moveReason" in message && typeof message.moveReason === "string" && mayHaveReason(message.type)) {
    writer.u8(PREFIXES.moveReason);
    writer.string(message.moveReason);
  }
  if ("among" in message && message.among !== undefined && extraOf(message.type) === "among") {
    writer.u8(PREFIXES.among);
    IDS.write(writer, message.among);
  }
  const flags = FLAG_CODECS[message.type];
  const isFlagged = flags.isUsedBy(message);
  const tag = MESSAGE_TYPES.code(message.type) + (isFlagged ? FLAGGED : 0);
  if ("from" in message) writeHeader(writer, tag, message);
  else writer.u8(tag);
  forEachField(message, (kind, value) => CODECS[kind].write(writer, value));
  if (isFlagged) flags.write(writer, message);
}

/** Reads a peer or host message. Byte fields are views of the input. */
export function readMessage(reader: Reader): Message {
  const tag = reader.peek();
  if (tag === PREFIXES.moveReason) return readWithReason(reader);
  if (tag === PREFIXES.among) return readRestricted(reader);
  return IS_PEER_TAG[tag] ? readPeerMessage(reader) : readHostMessage(reader);
}

function readRestricted(reader: Reader): HostMessage {
  reader.u8();
  const among = IDS.read(reader);
  const message = readHostMessage(reader);
  if (extraOf(message.type) !== "among") throw reader.failure(`a ${message.type} with a list of successors`);
  return Object.assign(message, { among });
}

function readWithReason(reader: Reader): HostMessage {
  reader.u8();
  const moveReason = reader.string();
  const message = readHostMessage(reader);
  if (!mayHaveReason(message.type)) throw reader.failure(`a ${message.type} with a reason`);
  return Object.assign(message, { moveReason });
}

/** Reads a peer message and rejects host messages. Byte fields are views of the input. */
export function readPeerMessage(reader: Reader): PeerMessage {
  const tag = reader.u8();
  const from = reader.varint();
  const to = reader.varint();
  const term = reader.varint();
  switch (tag) {
    case APPEND: {
      const prev = readEntryId(reader);
      const commit = reader.varint();
      return { type: "Append", from, to, term, prev, entries: readEntries(reader, prev), commit };
    }
    case APPEND_RESPONSE: {
      const index = reader.varint();
      return { type: "AppendResponse", from, to, term, index, hint: readOption(reader, readEntryId) };
    }
    case HEARTBEAT: {
      const commit = reader.varint();
      return { type: "Heartbeat", from, to, term, commit, read: readOptionalNumber(reader) };
    }
    case HEARTBEAT + FLAGGED: {
      const commit = reader.varint();
      const read = readOptionalNumber(reader);
      const flags = HEARTBEAT_FLAGS.read(reader);
      if (!HEARTBEAT_FLAGS.isUsedBy(flags)) throw missingFlags(reader, "Heartbeat");
      return { type: "Heartbeat", from, to, term, commit, read, ...flags };
    }
    case HEARTBEAT_RESPONSE:
      return { type: "HeartbeatResponse", from, to, term, read: readOptionalNumber(reader) };
  }
  const type = typeOf(tag);
  if (type === undefined || !isPeerType(type)) throw reader.failure(`unknown peer message type ${tag}`);
  return readFields(reader, tag, { type, from, to, term });
}

/** Decodes one peer message and rejects host messages. Byte fields are views of `bytes`. */
export function decodePeerMessage(bytes: Bytes): Either<WireError, PeerMessage> {
  return decode(bytes, readPeerMessage);
}

function readHostMessage(reader: Reader): HostMessage {
  const tag = reader.u8();
  switch (tag) {
    case TICK:
      return { type: "Tick", random: reader.f64() };
    case PROPOSE:
      return { type: "Propose", ticket: reader.varint(), entries: readProposals(reader) };
    case PERSISTED: {
      const term = reader.varint();
      const last = readEntryId(reader);
      return { type: "Persisted", term, last, snapshot: readOptionalNumber(reader) };
    }
    case APPLIED:
      return { type: "Applied", index: reader.varint() };
  }
  const type = typeOf(tag);
  if (type === undefined) throw reader.failure(`unknown host message type ${tag}`);
  return readFields(reader, tag, { type });
}

function typeOf(tag: number): MessageType | undefined {
  const type = MESSAGE_TYPES.name(tag % FLAGGED);
  return type !== undefined && tag >= FLAGGED && FLAG_CODECS[type].names.length === 0 ? undefined : type;
}

function readFields<M extends Message>(reader: Reader, tag: number, start: Tagged<MessageType> & Partial<Header>): M {
  const message = buildMessage<M>(start, (kind) => CODECS[kind].read(reader));
  if (tag < FLAGGED) return message;
  const flags = FLAG_CODECS[start.type].read(reader);
  if (Object.keys(flags).length === 0) throw missingFlags(reader, start.type);
  return Object.assign(message, flags);
}

function missingFlags(reader: Reader, type: MessageType): WireError {
  return reader.failure(`a ${type} that announces flags but has none`);
}

function writeHeader(writer: Writer, tag: number, { from, to, term }: Header): void {
  writer.u8(tag);
  writer.varint(from);
  writer.varint(to);
  writer.varint(term);
}

const CODECS: { readonly [K in Kind]: Codec<Values[K]> } = {
  whole: VARINT,
  real: FLOAT64,
  node: VARINT,
  boolean: BOOLEAN,
  bytes: BYTES,
  position: { write: writeEntryId, read: readEntryId },
  entries: { write: (writer, value) => writeEntries(writer, value), read: (reader) => readEntries(reader) },
  proposals: { write: writeProposals, read: readProposals },
  snapshot: { write: writeSnapshot, read: readSnapshot },
  configuration: { write: writeConfiguration, read: readConfiguration },
  confChange: { write: writeConfChange, read: readConfChange },
  peerMessage: { write: writeMessage, read: readPeerMessage },
  whyIgnored: IGNORE_REASONS,
  "whole?": OPTIONAL_VARINT,
  "position?": option({ write: writeEntryId, read: readEntryId }),
};
