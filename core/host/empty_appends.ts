// Which appends `startHost` omits. After each commit, the reducer sends every peer an empty append with the new commit index.
// If a caller then proposes its next command at once, that command's append carries the index too. For one caller, the empty
// appends and their responses are half of all messages.
import { payloadSize } from "../entry.ts";
import type { Append, PeerMessage } from "../message.ts";

/** The commit index must not arrive later than it would have, so the next append must be about as quick to carry. */
const MAX_BYTES = 4_096;

export function isEmptyAppend(message: PeerMessage): message is Append {
  return message.type === "Append" && message.entries.length === 0;
}

/** Whether `next`, a later message to the same peer, has every effect that `empty` would have. */
export function replaces(next: PeerMessage, empty: Append): boolean {
  if (next.type !== "Append" || next.term !== empty.term || next.prev.index !== empty.prev.index) return false;
  // Concurrent callers already share their messages. On sockets without TCP_NODELAY, omitting theirs causes more pauses.
  return next.entries.length <= 1 && payloadSize(next.entries) <= MAX_BYTES;
}
