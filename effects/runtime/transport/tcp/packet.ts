// The packets of the peer protocol. Each frame holds one packet, whose first byte is its type.
//
// ```text
// dialed side               accepted side
// Hello                  →
//                        ←  Welcome, or Refusal      (the dialer may refuse a Welcome, too)
// Messages, Request      →                           on a connection for messages
//                        ←  Response, NoResponse, Alive
// Offer                  →                           on a connection for a snapshot
//                        ←  Resume, or Declined
// Chunk…, End            →
//                        ←  Alive, then Arrived or Failed
// ```
//
// `Hello`, `Welcome`, `Refusal` and the framing must stay compatible across major versions.
import type { Bytes } from "../../../../core/entry.ts";
import type { InstallSnapshot, PeerMessage, Tagged } from "../../../../core/message.ts";
import { type Reader, readPeerMessage, writeMessage, type Writer } from "../../../wire/mod.ts";
import { type Introduction, readIntroduction, type UnknownVersion, writeIntroduction } from "./handshake.ts";

/** The dialer's introduction. */
export interface Hello extends Tagged<"Hello"> {
  readonly introduction: Introduction | UnknownVersion;
}

/** The answer to `Hello`: the accepting node introduces itself. */
export interface Welcome extends Tagged<"Welcome"> {
  readonly introduction: Introduction | UnknownVersion;
}

/** Rejects a handshake. The connection closes afterwards. */
export interface RefusalPacket extends Tagged<"Refusal"> {
  /** For the other node's log. */
  readonly reason: string;
  /** Identifies the refusing node, so that an empty dialer learns that a cluster exists. Since version 1.3. */
  readonly introduction?: Introduction | UnknownVersion;
}

/** A discovery probe or its answer. It replaces the handshake, and the connection closes afterwards. */
export interface ProbePacket extends Tagged<"Probe"> {
  readonly payload: string;
}

/** A batch of Raft messages, in send order. */
export interface Messages extends Tagged<"Messages"> {
  readonly messages: readonly PeerMessage[];
}

/** A request with an opaque payload. */
export interface RequestPacket extends Tagged<"Request"> {
  /** Counted from 1 on each connection. */
  readonly id: number;
  readonly payload: Bytes;
}

/** The response to the request with the same id. */
export interface ResponsePacket extends Tagged<"Response"> {
  readonly id: number;
  readonly payload: Bytes;
}

/** Reports that a request will get no response. */
export interface NoResponse extends Tagged<"NoResponse"> {
  readonly id: number;
}

/** A keepalive that acknowledges received data. */
export type Alive = Tagged<"Alive">;

export interface Offer extends Tagged<"Offer"> {
  readonly message: InstallSnapshot;
  /** The file size, in bytes. */
  readonly size: number;
}

/** Accepts an offered snapshot. */
export interface Resume extends Tagged<"Resume"> {
  /** The number of bytes that the receiver already has. */
  readonly offset: number;
}

/** Declines an offered snapshot. */
export interface Declined extends Tagged<"Declined"> {
  readonly reason: string;
}

/** The next bytes of the snapshot file. */
export interface Chunk extends Tagged<"Chunk"> {
  readonly bytes: Bytes;
}

/** Marks the end of the snapshot file. */
export type End = Tagged<"End">;

/** The snapshot is complete and durable. */
export type Arrived = Tagged<"Arrived">;

/** The snapshot arrived corrupt or could not be stored. */
export interface FailedPacket extends Tagged<"Failed"> {
  readonly reason: string;
}

/** The payload of a frame. */
export type Packet =
  | Hello
  | Welcome
  | RefusalPacket
  | ProbePacket
  | Messages
  | RequestPacket
  | ResponsePacket
  | NoResponse
  | Alive
  | Offer
  | Resume
  | Declined
  | Chunk
  | End
  | Arrived
  | FailedPacket;

/** A shared instance, since the packet has no fields. */
export const ALIVE_PACKET: Alive = { type: "Alive" };

// ---- Encoding and decoding ----

// Codes are part of the wire format and must never be reused.
const HELLO = 1;
const WELCOME = 2;
const REFUSAL = 3;
const MESSAGES = 4;
const REQUEST = 5;
const RESPONSE = 6;
const NO_RESPONSE = 7;
const ALIVE = 8;
const OFFER = 9;
const RESUME = 10;
const DECLINED = 11;
const CHUNK = 12;
const END = 13;
const ARRIVED = 14;
const FAILED = 15;
const PROBE = 16;

/** Reasons are truncated to this length so that they fit in a handshake frame. */
const MAX_REASON_LENGTH = 500;

/** Starts a `Messages` packet. The caller appends the messages. */
export function beginMessages(writer: Writer): void {
  writer.u8(MESSAGES);
}

export function writePacket(writer: Writer, packet: Packet): void {
  switch (packet.type) {
    case "Hello":
      return writeIntroduced(writer, HELLO, packet.introduction);
    case "Welcome":
      return writeIntroduced(writer, WELCOME, packet.introduction);
    case "Refusal":
      writeReason(writer, REFUSAL, packet.reason);
      if (packet.introduction && "from" in packet.introduction) writeIntroduction(writer, packet.introduction);
      return;
    case "Probe":
      writer.u8(PROBE);
      return writer.string(packet.payload);
    case "Messages":
      beginMessages(writer);
      for (const message of packet.messages) writeMessage(writer, message);
      return;
    case "Request":
      return writePayload(writer, REQUEST, packet);
    case "Response":
      return writePayload(writer, RESPONSE, packet);
    case "NoResponse":
      return writeNumber(writer, NO_RESPONSE, packet.id);
    case "Alive":
      return writer.u8(ALIVE);
    case "Offer":
      writeNumber(writer, OFFER, packet.size);
      return writeMessage(writer, packet.message);
    case "Resume":
      return writeNumber(writer, RESUME, packet.offset);
    case "Declined":
      return writeReason(writer, DECLINED, packet.reason);
    case "Chunk":
      writer.u8(CHUNK);
      return writer.raw(packet.bytes);
    case "End":
      return writer.u8(END);
    case "Arrived":
      return writer.u8(ARRIVED);
    case "Failed":
      return writeReason(writer, FAILED, packet.reason);
  }
}

/** Reads a packet. Its byte fields are views of the input. */
export function readPacket(reader: Reader): Packet {
  const code = reader.u8();
  switch (code) {
    case HELLO:
      return { type: "Hello", introduction: readIntroduction(reader) };
    case WELCOME:
      return { type: "Welcome", introduction: readIntroduction(reader) };
    case REFUSAL:
      return {
        type: "Refusal",
        reason: reader.string().slice(0, MAX_REASON_LENGTH),
        ...reader.rest > 0 ? { introduction: readIntroduction(reader) } : {},
      };
    case PROBE:
      return { type: "Probe", payload: reader.string() };
    case MESSAGES:
      return { type: "Messages", messages: readMessages(reader) };
    case REQUEST:
      return { type: "Request", id: reader.varint(), payload: reader.remaining() };
    case RESPONSE:
      return { type: "Response", id: reader.varint(), payload: reader.remaining() };
    case NO_RESPONSE:
      return { type: "NoResponse", id: reader.varint() };
    case ALIVE:
      return ALIVE_PACKET;
    case OFFER:
      return { type: "Offer", size: reader.varint(), message: readInstallSnapshot(reader) };
    case RESUME:
      return { type: "Resume", offset: reader.varint() };
    case DECLINED:
      return { type: "Declined", reason: reader.string().slice(0, MAX_REASON_LENGTH) };
    case CHUNK:
      return { type: "Chunk", bytes: reader.remaining() };
    case END:
      return { type: "End" };
    case ARRIVED:
      return { type: "Arrived" };
    case FAILED:
      return { type: "Failed", reason: reader.string().slice(0, MAX_REASON_LENGTH) };
  }
  throw reader.failure(`unknown packet type ${code}`);
}

/** Whether the packet is consumed synchronously, so that its bytes need not be copied out of the read buffer. */
export function isConsumedImmediately(payload: Bytes): boolean {
  return payload.length > 0 && payload[0] === CHUNK;
}

function readMessages(reader: Reader): readonly PeerMessage[] {
  const messages: PeerMessage[] = [];
  while (reader.rest > 0) messages.push(readPeerMessage(reader));
  return messages;
}

function readInstallSnapshot(reader: Reader): InstallSnapshot {
  const message = readPeerMessage(reader);
  if (message.type !== "InstallSnapshot") throw reader.failure(`expected InstallSnapshot, got ${message.type}`);
  return message;
}

function writeIntroduced(writer: Writer, code: number, introduction: Introduction | UnknownVersion): void {
  writer.u8(code);
  if (!("unknownVersion" in introduction)) writeIntroduction(writer, introduction); // UnknownVersion is never sent
}

function writeReason(writer: Writer, code: number, reason: string): void {
  writer.u8(code);
  writer.string(reason.slice(0, MAX_REASON_LENGTH));
}

function writeNumber(writer: Writer, code: number, value: number): void {
  writer.u8(code);
  writer.varint(value);
}

function writePayload(writer: Writer, code: number, { id, payload }: RequestPacket | ResponsePacket): void {
  writer.u8(code);
  writer.varint(id);
  writer.raw(payload);
}
