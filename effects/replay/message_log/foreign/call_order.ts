// Detects calls that are missing or logged out of order, as they are if the caller logs them without saying so.
//
// Such a log shows a follower that acknowledges entries before it gets them. A leader that merely sends entries again
// is harmless: the follower has received them before.
import type { EntryId, NodeId } from "../../../../core/entry.ts";
import { GAPS } from "../gaps.ts";
import { type LogEvent, messageOf } from "../log_event.ts";
import { endOf } from "./pair_responses.ts";

/** What one follower has shown in one leader's term. */
interface Progress {
  /** The highest index that it acknowledged as a previous entry, and that was sent to it in a successful call. */
  confirmed: number;
  received: number;
  /** The lowest index after `received` that a failed call carried. */
  uncertain: number;
}

/** Returns the events of one group, followed by a gap if their order shows one. */
export function withOrderChecked(events: readonly LogEvent[]): readonly LogEvent[] {
  const order = new CallOrder(events);
  for (const event of events) {
    const gap = order.take(event);
    if (gap !== null) return [...events, { node: 0, at: null, line: event.line, happened: { gap } }];
  }
  return events;
}

class CallOrder {
  readonly #progress = new Map<string, Progress>();
  /** `node index/term` for each entry that has reached a node. */
  readonly #held = new Set<string>();
  readonly #snapshots = new Map<NodeId, number>();
  /** `node term` for each leader, which holds the entries of its term without receiving them. */
  readonly #leaders = new Set<string>();
  /** The highest index that any append or snapshot carries. Index 1 may be a bootstrap entry, which is never sent. */
  #maxIndex = 1;

  constructor(events: readonly LogEvent[]) {
    for (const message of events.map(messageOf)) {
      if (message?.type === "Append") this.#leaders.add(`${message.from} ${message.term}`);
    }
  }

  take(event: LogEvent): string | null {
    const [{ happened }, message] = [event, messageOf(event)];
    if (message?.type !== "Append" && message?.type !== "InstallSnapshot") return null;
    const { from, term, to } = message;
    const key = `${term} ${from} ${to}`;
    const progress = this.#progress.get(key) ?? { confirmed: 0, received: 0, uncertain: Infinity };
    this.#progress.set(key, progress);
    const [prev, last] = [message.type === "Append" ? message.prev.index : 0, endOf(message)];
    if (last > prev) this.#maxIndex = Math.max(this.#maxIndex, last);
    const reply = "message" in happened ? happened.reply : undefined;
    if ("sent" in happened && last > Math.max(prev, progress.received)) {
      progress.uncertain = Math.min(progress.uncertain, Math.max(prev, progress.received) + 1);
    }
    if (!reply?.isPositive || !reply.isOnSameLine) return null;
    if (message.type === "InstallSnapshot") this.#snapshots.set(to, Math.max(last, this.#snapshots.get(to) ?? 0));
    else {
      if (Math.min(message.commit, prev) > this.#maxIndex) return GAPS.neverSent;
      if (prev >= progress.uncertain) return GAPS.failedCall;
      for (const { index, term } of message.entries) {
        const entry = `${to} ${index}/${term}`;
        const isNew = !this.#held.has(entry) && !this.#leaders.has(`${to} ${term}`) &&
          index > (this.#snapshots.get(to) ?? 0);
        if (isNew && index <= progress.confirmed) return GAPS.outOfOrder;
        this.#held.add(entry);
      }
    }
    progress.confirmed = Math.max(progress.confirmed, prev);
    if (last > Math.max(prev, progress.received)) [progress.received, progress.uncertain] = [last, Infinity];
    return null;
  }
}

/** Whether some node shows an entry that it neither wrote nor got in an append, as it would after a snapshot. */
export function showsUnsentEntry(events: readonly LogEvent[]): boolean {
  const known = new Set<string>();
  return events.some((event) => {
    const [{ happened }, message] = [event, messageOf(event)];
    if (message?.type !== "Append" && message?.type !== "RequestVote") return false;
    const { from, term, to } = message;
    const lacks = (node: NodeId, entry: EntryId): boolean =>
      entry.term > 0 && !known.has(`${node} ${entry.term}`) && !known.has(`${node} ${entry.index}/${entry.term}`);
    if (message.type === "RequestVote") return lacks(from, message.last);
    known.add(`${from} ${term}`);
    if ("reply" in happened && happened.reply?.isPositive === false) return false;
    for (const entry of message.entries) known.add(`${to} ${entry.index}/${entry.term}`);
    return lacks(to, message.prev);
  });
}
