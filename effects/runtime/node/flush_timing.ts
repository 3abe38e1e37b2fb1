/**
 * Decides when buffered peer messages are written. Most are flushed at the end of the turn, in one write per peer.
 * Three kinds are not urgent and wait briefly to share a write with later messages:
 *
 * - An empty `Append`, which only carries the commit index. With one sequential client, delaying it saves two of five
 * writes. It is urgent while followers have clients of their own, who wait for that index.
 * - An `AppendResponse` that repeats the last acknowledged index.
 * - A read `Heartbeat` to a follower that was not needed for the previous read quorum.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { PeerMessage } from "../../../core/message.ts";
import type { Cancel, Clock } from "../clock/clock.ts";
import type { RoundPeers } from "./leader/round_peers.ts";

/** The maximum delay of a non-urgent message. This is the shortest possible timer. */
const MAX_DELAY_MS = 1;

/** The maximum delay of a read heartbeat. If a preferred follower fails, one read round takes this much longer. */
const MAX_HEARTBEAT_DELAY_MS = 5;

/** How long after a forwarded request followers are assumed to have waiting clients. */
const RECENT_MS = 100;

export class FlushTiming {
  readonly #clock: Pick<Clock, "after" | "now">;
  readonly #rounds: Pick<RoundPeers, "isUrgent">;
  readonly #flush: (peers: ReadonlySet<NodeId>) => void;
  /** Peers to flush at the end of this turn. */
  readonly #urgent = new Set<NodeId>();
  /** Peers to flush when a timer fires. */
  readonly #late = new Set<NodeId>();
  /** The running timers, by duration. */
  readonly #timers = new Map<number, Cancel>();
  #acknowledged = 0;
  #askedAt = -Infinity;

  /** `flush` writes the buffered messages of the given peers. */
  constructor(
    clock: Pick<Clock, "after" | "now">,
    rounds: Pick<RoundPeers, "isUrgent">,
    flush: (peers: ReadonlySet<NodeId>) => void,
  ) {
    this.#clock = clock;
    this.#rounds = rounds;
    this.#flush = flush;
  }

  /** Schedules the flush of a message that was just buffered. */
  sent(message: PeerMessage): void {
    if (message.type === "Heartbeat" && !this.#rounds.isUrgent(message)) {
      this.#flushWithin(MAX_HEARTBEAT_DELAY_MS, message.to);
    } else if (this.#mayDelay(message)) this.#flushWithin(MAX_DELAY_MS, message.to);
    else this.#urgent.add(message.to);
  }

  /** Records that a follower forwarded a client request. */
  requestForwarded(): void {
    this.#askedAt = this.#clock.now();
  }

  /** Flushes the peers that have urgent messages. */
  endTurn(): void {
    if (this.#urgent.size === 0) return;
    for (const id of this.#urgent) this.#late.delete(id);
    this.#flush(this.#urgent);
    this.#urgent.clear();
  }

  stop(): void {
    for (const cancel of this.#timers.values()) cancel();
  }

  #flushWithin(ms: number, to: NodeId): void {
    this.#late.add(to);
    if (this.#timers.has(ms)) return;
    this.#timers.set(
      ms,
      this.#clock.after(ms, () => {
        this.#timers.delete(ms);
        if (this.#late.size > 0) this.#flush(this.#late);
        this.#late.clear();
      }),
    );
  }

  #mayDelay(message: PeerMessage): boolean {
    if (message.type === "Append") {
      return message.entries.length === 0 && this.#clock.now() - this.#askedAt >= RECENT_MS;
    }
    if (message.type !== "AppendResponse" || O.isSome(message.hint)) return false;
    const isRepeated = message.index === this.#acknowledged;
    this.#acknowledged = message.index;
    return isRepeated;
  }
}
