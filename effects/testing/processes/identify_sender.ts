/**
 * Identifies the node that opened a peer connection from its handshake.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import type { Bytes, NodeId } from "../../../core/entry.ts";
import { readPacket } from "../../runtime/transport/tcp/packet_codec.ts";
import { decode, frameAt } from "../../runtime/wire/mod.ts";

/**
 * Reads the sender's ID from the first bytes of a connection. Returns 0 if they are invalid, undefined if incomplete.
 */
export type IdentifySender = (bytes: Bytes) => NodeId | undefined;

/** The maximum size of a handshake in bytes. */
const MAX_HANDSHAKE_BYTES = 4_096;

/** Reads the sender's ID from the TCP transport's handshake frame. TLS is not supported. */
export function identifySender(bytes: Bytes): NodeId | undefined {
  const frame = frameAt(bytes, 0, MAX_HANDSHAKE_BYTES);
  if (frame.type === "CutShort") return undefined;
  if (frame.type !== "Frame") return 0; // the receiving node reports the error
  const packet = decode(frame.payload, readPacket);
  if (E.isLeft(packet) || packet.right.type !== "Hello") return 0;
  const { introduction } = packet.right;
  return "from" in introduction ? introduction.from : 0;
}
