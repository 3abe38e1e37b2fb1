// Finds the messages that a node's reducer sent on one link, and that never arrived. A link is a sender, a receiver and
// a message type. `stray_message.ts` looks among them for the original of a stray message, which is one that arrived
// without having been sent.
import type { PeerMessage } from "../../../core/message.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import { forEachSent, isFromPeer } from "../../../core/message_origin.ts";
import { MessageKeys } from "../../wire/message_keys.ts";
import { type Events, type LogEvent, peerMessageOf } from "../events/log_event.ts";
import type { LogFold } from "../fold/log_fold.ts";
import { dataDigestOf } from "../parse/process_log.ts";

/** Equal messages on one link. `line` is the input that produced the first of them. */
export interface Copies {
  readonly message: PeerMessage;
  readonly line: number;
  /** The number of copies that were sent and have not arrived. */
  missing: number;
  hasArrived: boolean;
}

/** Bounds the memory for a link that loses many messages. */
const MAX_MISSING = 10_000;

/** In a joined run, the original may be placed after the stray message. The search continues for this many lines. */
const LOOKAHEAD_LINES = 4_096;

/** The messages of the same type and link that are sent and do not arrive. Null if `stray` itself is sent before `line`. */
export function missingOnLink(
  stray: PeerMessage,
  line: number,
  events: Events,
  fold: LogFold,
): readonly Copies[] | null {
  const inFlight = new MessagesInFlight();
  const strayKey = inFlight.keyOf(stray);
  let receiversLastLine = 0;
  for (const event of events) {
    if (event.line > line + LOOKAHEAD_LINES) break;
    if (event.node === stray.to) receiversLastLine = event.line;
    const received = peerMessageOf(event);
    if (received !== null && isOnSameLink(received, stray)) inFlight.arrived(received);
    if (event.node !== stray.from) continue;

    for (const message of sentInStep(event, fold)) {
      if (isOnSameLink(message, stray)) inFlight.sent(message, event.line);
    }
    if (event.line < line && inFlight.byKey.has(strayKey)) return null;
    inFlight.forgetOldestIfFull();
  }
  // A message that is sent after the receiver's last step had no chance to arrive.
  return [...inFlight.byKey.values()].filter((copies) => copies.line < receiversLastLine);
}

function isOnSameLink(a: PeerMessage, b: PeerMessage): boolean {
  return a.type === b.type && a.from === b.from && a.to === b.to;
}

/** Steps the event's node, and returns the messages that its reducer sends. */
function sentInStep(event: LogEvent, fold: LogFold): readonly PeerMessage[] {
  const sent: PeerMessage[] = [];
  for (const { outbox } of fold.take(event)) {
    forEachSent(outbox, (message) => {
      if (isFromPeer(message)) sent.push(message);
    });
  }
  return sent;
}

/** The messages on one link that were sent more often than they have arrived. */
class MessagesInFlight {
  readonly byKey: Map<number, Copies> = new Map();
  readonly #keys = new MessageKeys();
  /** An entry is deleted when its last copy arrives. This lets a repetition of that message still count as known. */
  #lastArrival: number | undefined;

  keyOf(message: PeerMessage): number {
    return this.#keys.hashOf(message, message.to) + dataDigestOf(message);
  }

  sent(message: PeerMessage, line: number): void {
    const key = this.keyOf(message);
    const hasArrived = key === this.#lastArrival;
    entryOf(this.byKey, key, () => ({ message, line, missing: 0, hasArrived })).missing++;
  }

  arrived(message: PeerMessage): void {
    this.#lastArrival = this.keyOf(message);
    const copies = this.byKey.get(this.#lastArrival);
    if (copies === undefined) return;
    copies.hasArrived = true;
    copies.missing--;
    if (copies.missing === 0) this.byKey.delete(this.#lastArrival);
  }

  forgetOldestIfFull(): void {
    if (this.byKey.size <= MAX_MISSING) return;
    for (const key of [...this.byKey.keys()].slice(0, MAX_MISSING / 2)) this.byKey.delete(key);
  }
}
