// Detects that a log of whole calls (a request and its response on one line) lacks calls, or has them out of order.
//
// That happens if the leader logs each call when it returns, instead of the follower when it handles it. If the call
// with entry 5 returns after the call with entry 6, the follower seems to acknowledge entry 5 before it has received
// it. The rules that need a complete log would blame the follower, so a gap is added that turns them off. A leader that
// merely sends entries again is harmless: the follower has received them before.
import type { EntryId, NodeId } from "../../../../core/entry.ts";
import type { Append } from "../../../../core/message.ts";
import type { GapKind } from "../../../checks/mod.ts";
import { LazyList } from "../../../base/collections/lazy_list.ts";
import { HeldEntries } from "../../events/held_entries.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";
import { type Events, handlerReplyOf, type LogEvent, messageOf } from "../../events/log_event.ts";
import { endOf } from "./request_index.ts";

/** What one follower has shown in one leader's term. */
interface Progress {
  /** The highest index that it has accepted as the previous entry of an append. */
  confirmed: number;
  /** The highest index that a successful call has carried to it. */
  received: number;
  /** The lowest index after `received` that a failed call carried. That call may or may not have arrived. */
  uncertain: number;
}

function noProgress(): Progress {
  return { confirmed: 0, received: 0, uncertain: Infinity };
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
  /** The index of each node's latest snapshot. */
  readonly #snapshots = new Map<NodeId, number>();
  readonly #events: Events;
  /** The `node term` pairs of all leaders. Computed on demand. */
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

  /** Returns the kind of gap that this event reveals, if any. */
  take(event: LogEvent): GapKind | null {
    const message = messageOf(event);
    if (message?.type !== "Append" && message?.type !== "InstallSnapshot") return null;
    const { from, term, to } = message;
    const progress = entryOf(this.#progress, `${term} ${from} ${to}`, noProgress);
    const prev = message.type === "Append" ? message.prev.index : 0;
    const last = endOf(message);
    if (last > prev) this.#maxIndex = Math.max(this.#maxIndex, last);

    const firstNew = Math.max(prev, progress.received) + 1;
    const hasNewEntries = last >= firstNew;
    if (event.happened.kind === "sent" && hasNewEntries) progress.uncertain = Math.min(progress.uncertain, firstNew);

    const reply = handlerReplyOf(event);
    if (!reply?.isPositive || !reply.isOnSameLine) return null;
    if (message.type === "Append") {
      const gap = this.#takeAcceptedAppend(message, progress);
      if (gap !== null) return gap;
    } else {
      this.#snapshots.set(to, Math.max(last, this.#snapshots.get(to) ?? 0));
    }

    progress.confirmed = Math.max(progress.confirmed, prev);
    if (hasNewEntries) {
      progress.received = last;
      progress.uncertain = Infinity;
    }
    return null;
  }

  #takeAcceptedAppend({ commit, entries, prev, to }: Append, progress: Progress): GapKind | null {
    // The follower holds a committed entry that no call has carried.
    if (Math.min(commit, prev.index) > this.#maxIndex) return "neverSent";
    // The follower holds an entry that only a failed call has carried.
    if (prev.index >= progress.uncertain) return "failedCall";
    for (const entry of entries) {
      const isAlreadyConfirmed = entry.index <= progress.confirmed && entry.index > (this.#snapshots.get(to) ?? 0);
      if (isAlreadyConfirmed && !this.#held.has(to, entry) && !this.#leads(to, entry.term)) return "outOfOrder";
      this.#held.add(to, entry);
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
