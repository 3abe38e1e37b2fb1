/**
 * Packets: what a frame of the peer protocol holds. The first byte says what it is.
 *
 * ```text
 * dialed side               accepted side
 * Hello                  →
 *                        ←  Welcome, or Refusal      (Refusal also →, where the one who called does not want the other)
 * Messages, Request      →                           on a connection for messages
 *                        ←  Response, NoResponse, Alive
 * Offer                  →                           on a connection for a snapshot
 *                        ←  Resume, or Declined
 * Chunk…, End            →
 *                        ←  Alive, then Arrived or Failed
 * ```
 *
 * `Hello`, `Welcome`, `Refusal` and the frame around them stay as they are for ever; everything else may be another in
 * another major version.
 *
 * @module
 */
import type { Bytes } from "../../../../core/entry.ts";
import type { InstallSnapshot, PeerMessage, Tagged } from "../../../../core/message.ts";
import type { Introduction, UnknownVersion } from "./handshake.ts";

/** The caller introduces itself. */
export interface Hello extends Tagged<"Hello"> {
  readonly introduction: Introduction | UnknownVersion;
}

/** The answer to `Hello`: the accepting node introduces itself. */
export interface Welcome extends Tagged<"Welcome"> {
  readonly introduction: Introduction | UnknownVersion;
}

/** One end does not want the other; the connection is closed. */
export interface Refusal extends Tagged<"Refusal"> {
  /** Why, for the log of the other one. */
  readonly reason: string;
  /** Identifies the refusing node, so that an empty dialer learns that a cluster exists. Since version 1.3. */
  readonly introduction?: Introduction | UnknownVersion;
}

/** A discovery probe or its answer. It replaces the handshake, and the connection closes afterwards. */
export interface Probe extends Tagged<"Probe"> {
  readonly payload: string;
}

/** Messages that left together. */
export interface Messages extends Tagged<"Messages"> {
  /** In the order in which they were sent. */
  readonly messages: readonly PeerMessage[];
}

/** A question. */
export interface RequestPacket extends Tagged<"Request"> {
  /** Counted from 1 on each connection. */
  readonly id: number;
  /** Opaque. */
  readonly payload: Bytes;
}

/** The answer to a question. */
export interface ResponsePacket extends Tagged<"Response"> {
  readonly id: number;
  readonly payload: Bytes;
}

/** There will be no answer to a question. */
export interface NoResponse extends Tagged<"NoResponse"> {
  readonly id: number;
}

/** Something came since the last time, and was taken. */
export type Alive = Tagged<"Alive">;

/** A snapshot is to be sent. */
export interface Offer extends Tagged<"Offer"> {
  /** The message that it belongs to. */
  readonly message: InstallSnapshot;
  /** The size of the file. */
  readonly size: number;
}

/** The snapshot is welcome. */
export interface Resume extends Tagged<"Resume"> {
  /** Where the file goes on: so much of it is already there. */
  readonly offset: number;
}

/** The snapshot is not wanted. */
export interface Declined extends Tagged<"Declined"> {
  readonly reason: string;
}

/** The next bytes of the file. */
export interface Chunk extends Tagged<"Chunk"> {
  readonly bytes: Bytes;
}

/** All of the file was sent. */
export type End = Tagged<"End">;

/** The snapshot is complete and durable. */
export type Arrived = Tagged<"Arrived">;

/** The snapshot arrived damaged, or could not be kept. */
export interface Failed extends Tagged<"Failed"> {
  /** Why. */
  readonly reason: string;
}

/** The content of a frame. */
export type Packet =
  | Hello
  | Welcome
  | Refusal
  | Probe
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
  | Failed;

/** It has no fields, so one is enough. */
export const ALIVE_PACKET: Alive = { type: "Alive" };
