// Sending a message without waiting for the disk.
import type { PeerMessage } from "./message.ts";
import type { Node } from "./node.ts";
import type { Refused, Send } from "./outbox.ts";

/**
 * Creates a `Send` effect. A message addressed to the node itself is refused, because only an input with a false sender
 * can cause one.
 */
export function send({ id }: Node, message: PeerMessage): Send | Refused {
  return message.to === id ? { type: "Refused", reason: { type: "FromItself" } } : { type: "Send", message };
}
