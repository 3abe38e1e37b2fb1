// Recognizes the reports among a node's recorded steps. A report, such as `Persisted`, tells the reducer that the host has
// completed some work, so `rerun` waits for it and does not give it to the host.
import type { Node } from "../../../core/mod.ts";
import { isSelfAddressed } from "../../../core/message_origin.ts";
import type { Message } from "../../recorder/mod.ts";

/** The inputs that a host produces by itself, besides the messages that wait for its writes. */
const REPORTS: readonly Message["type"][] = ["Applied", "ApplyConfChange", "SnapshotStatus", "SnapshotUnavailable"];

/**
 * Whether the host must produce `message` itself. A snapshot that the host takes is an input, but one that it restores
 * is a report.
 */
export function isReport(message: Message, before: Node): boolean {
  const isRestore = message.type === "SnapshotAvailable" && message.index === before.log.snapshot.index;
  return isSelfAddressed(message) || isRestore || REPORTS.includes(message.type);
}

/** Whether `message` reports a later write than one that follows it. */
export function overtakes(message: Message, following: Message): boolean {
  if (message.type === "Persisted" && following.type === "Persisted") {
    return following.term <= message.term && following.last.term <= message.last.term &&
      following.last.index < message.last.index;
  }
  return message.type === "AppendResponse" && following.type === "AppendResponse" && isSelfAddressed(following) &&
    following.term === message.term && following.index < message.index;
}
