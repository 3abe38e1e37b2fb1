// Validates the addressing of received messages.
import type { NodeId } from "../../../core/entry.ts";
import type { PeerMessage } from "../../../core/message.ts";

/** Describes the protocol violation in a message received from `from`, or returns an empty string. */
export function checkMessage(message: PeerMessage, from: NodeId, to: NodeId): string {
  if (message.from !== from) return `The peer sent a message that claims to be from node ${message.from}.`;
  if (message.to !== to) return `The peer sent a message addressed to node ${message.to}.`;
  return message.type === "InstallSnapshot" ? "The peer sent InstallSnapshot without a snapshot file." : "";
}
