// Lists the messages that a step sends, and classifies a received one by origin: a peer, the node itself, or its host.
import type { Append, Heartbeat, InstallSnapshot, Message, PeerMessage, Persisted } from "./message.ts";
import type { Outbox } from "./outbox.ts";

/** Whether a message comes from a peer of the node that receives it. */
export function isFromPeer(message: Message): message is PeerMessage {
  return "from" in message && message.from !== message.to;
}

/** Whether a node sent a message to itself: its own vote or acknowledgement, or `Persisted`. */
export function isSelfAddressed(message: Message): message is PeerMessage | Persisted {
  return message.type === "Persisted" || ("from" in message && message.from === message.to);
}

export function isFromLeader(message: Message): message is Append | Heartbeat | InstallSnapshot {
  return message.type === "Append" || message.type === "Heartbeat" || message.type === "InstallSnapshot";
}

/**
 * Calls `take` for every message in an outbox, including those to the node itself. `waits` is true for messages that
 * are held until a disk write completes.
 */
export function forEachSent(outbox: Outbox, take: (message: PeerMessage | Persisted, waits: boolean) => void): void {
  for (let i = 0; i < outbox.length; i++) {
    const effect = outbox[i];
    if (effect.type === "Send") take(effect.message, false);
    else if (effect.type === "Persist") { for (let j = 0; j < effect.then.length; j++) take(effect.then[j], true); }
  }
}
