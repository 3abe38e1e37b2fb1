// Classifies a received message by origin: a peer, the node itself, or its host.
import type { Message, PeerMessage, Persisted } from "../../../core/message.ts";

/** Whether a message comes from a peer of the node that receives it. */
export function isFromPeer(message: Message): message is PeerMessage {
  return "from" in message && message.from !== message.to;
}

/** Whether a node sent a message to itself: its own vote or acknowledgement, or `Persisted`. */
export function isSelfAddressed(message: Message): message is PeerMessage | Persisted {
  return message.type === "Persisted" || ("from" in message && message.from === message.to);
}
