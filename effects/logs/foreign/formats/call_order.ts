// Detects calls that are missing or logged out of order, as they are if the caller logs them without saying so.
//
// Such a log shows a follower that acknowledges entries before it gets them. A leader that merely sends entries again
// is harmless: the follower has received them before.
import type { EntryId, NodeId } from "../../../../core/entry.ts";
import type { GapKind } from "../../../checks/mod.ts";
import { LazyList } from "../../../base/collections/lazy_list.ts";
import { HeldEntries } from "../../events/held_entries.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";
import { type Events, handlerReplyOf, type LogEvent, messageOf } from "../../events/log_event.ts";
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
export function withOrderChecked(events: Events): Events {
  const order = new CallOrder(events);
  for (const event of events) {
    const gap = order.take(event);
    if (gap !== null) {
      const last: LogEvent = { node: 0, at: null, line: event.line, happened: { kind: "gap", gap } };
      return LazyList.concat([events, LazyList.of([last])]);
    }
  }
  return events;
}

class CallOrder {
  /** By `term leader follower`. */
  readonly #progress = new Map<string, Progress>();
  /** The entries that have reached each node. */
  readonly #held = new HeldEntries();
  readonly #snapshots = new Map<NodeId, number>();
  readonly #events: Events;
  #leaders: ReadonlySet<string> | undefined;
  /** The highest index that any append or snapshot carries. Index 1 may be a bootstrap entry, which is never sent. */
  #maxIndex = 1;

  constructor(events: Events) {
    this.#events = events;
  }

  /** A leader holds the entries of its term without receiving them. */
  #leads(node: NodeId, term: number): boolean {
    this.#leaders ??= new Set(
      this.#events.map(messageOf).map((message) => message?.type === "Append" ? `${message.from} ${message.term}` : ""),
    );
    return this.#leaders.has(`${node} ${term}`);
  }

  take(event: LogEvent): GapKind | null {
    const { happened } = event;
    const message = messageOf(event);
    if (message?.type !== "Append" && message?.type !== "InstallSnapshot") return null;
    const { from, term, to } = message;
    const progress = entryOf(
      this.#progress,
      `${term} ${from} ${to}`,
      () => ({ confirmed: 0, received: 0, uncertain: Infinity }),
    );
    const prev = message.type === "Append" ? message.prev.index : 0;
    const last = endOf(message);
    if (last > prev) this.#maxIndex = Math.max(this.#maxIndex, last);
    const reply = handlerReplyOf(event);
    if (happened.kind === "sent" && last > Math.max(prev, progress.received)) {
      progress.uncertain = Math.min(progress.uncertain, Math.max(prev, progress.received) + 1);
    }
    if (!reply?.isPositive || !reply.isOnSameLine) return null;
    if (message.type === "InstallSnapshot") this.#snapshots.set(to, Math.max(last, this.#snapshots.get(to) ?? 0));
    else {
      if (Math.min(message.commit, prev) > this.#maxIndex) return "neverSent";
      if (prev >= progress.uncertain) return "failedCall";
      for (const entry of message.entries) {
        const isLate = entry.index <= progress.confirmed && entry.index > (this.#snapshots.get(to) ?? 0);
        if (isLate && !this.#held.has(to, entry) && !this.#leads(to, entry.term)) return "outOfOrder";
        this.#held.add(to, entry);
      }
    }
    progress.confirmed = Math.max(progress.confirmed, prev);
    if (last > Math.max(prev, progress.received)) {
      progress.received = last;
      progress.uncertain = Infinity;
    }
    return null;
  }
}

/** Whether some node shows an entry that it neither wrote nor got in an append, as it would after a snapshot. */
export function showsUnsentEntry(events: Events): boolean {
  const led = new Set<string>();
  const held = new HeldEntries();
  return events.some((event) => {
    const message = messageOf(event);
    if (message?.type !== "Append" && message?.type !== "RequestVote") return false;
    const { from, term, to } = message;
    const lacks = (node: NodeId, entry: EntryId): boolean =>
      entry.term > 0 && !led.has(`${node} ${entry.term}`) && !held.has(node, entry);
    if (message.type === "RequestVote") return lacks(from, message.last);
    led.add(`${from} ${term}`);
    if (handlerReplyOf(event)?.isPositive === false) return false;
    for (const entry of message.entries) held.add(to, entry);
    return lacks(to, message.prev);
  });
}
