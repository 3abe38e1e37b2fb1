/**
 * The packets of the peer protocol. Each frame holds one packet, whose first byte is its type.
 *
 * ```text
 * dialed side               accepted side
 * Hello                  →
 *                        ←  Welcome, or Refusal      (the dialer may refuse a Welcome, too)
 * Messages, Request      →                           on a connection for messages
 *                        ←  Response, NoResponse, Alive
 * Offer                  →                           on a connection for a snapshot
 *                        ←  Resume, or Declined
 * Chunk…, End            →
 *                        ←  Alive, then Arrived or Failed
 * ```
 *
 * `Hello`, `Welcome`, `Refusal` and the framing must stay compatible across major versions.
 *
 * @module
 */
import type { Bytes } from "../../../../core/entry.ts";
import type { InstallSnapshot, PeerMessage, Tagged } from "../../../../core/message.ts";
import type { Introduction, UnknownVersion } from "./handshake.ts";

/** The dialer's introduction. */
export interface Hello extends Tagged<"Hello"> {
  readonly introduction: Introduction | UnknownVersion;
}

/** The answer to `Hello`: the accepting node introduces itself. */
export interface Welcome extends Tagged<"Welcome"> {
  readonly introduction: Introduction | UnknownVersion;
}

/** Rejects a handshake. The connection closes afterwards. */
export interface Refusal extends Tagged<"Refusal"> {
  /** For the other node's log. */
  readonly reason: string;
  /** Identifies the refusing node, so that an empty dialer learns that a cluster exists. Since version 1.3. */
  readonly introduction?: Introduction | UnknownVersion;
}

/** A discovery probe or its answer. It replaces the handshake, and the connection closes afterwards. */
export interface Probe extends Tagged<"Probe"> {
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

/** Offers a snapshot. */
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
export interface Failed extends Tagged<"Failed"> {
  readonly reason: string;
}

/** The payload of a frame. */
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

/** A shared instance, since the packet has no fields. */
export const ALIVE_PACKET: Alive = { type: "Alive" };
