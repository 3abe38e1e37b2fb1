// Decides when buffered peer messages are written. Most are flushed at the end of the turn, in one write per peer.
// Three kinds are not urgent and wait briefly to share a write with later messages:
//
// - An empty `Append`, which only carries the commit index. With one sequential client, delaying it saves two of five
// writes. It is urgent while followers have clients of their own, who wait for that index, and if the leader's own clients
// wait for that follower's vote.
// - An `AppendResponse` that repeats the last acknowledged index.
// - A read `Heartbeat` to a follower that was not needed for the previous read quorum.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Heartbeat, HeartbeatResponse, PeerMessage } from "../../../../core/message.ts";
import type { Cancel, Clock } from "../../../base/clock/clock.ts";

/** The maximum delay of a non-urgent message. This is the shortest possible timer. */
const MAX_DELAY_MS = 1;

/** The maximum delay of a read heartbeat. If a preferred follower fails, one read round takes this much longer. */
const MAX_HEARTBEAT_DELAY_MS = 5;

/** How long after a forwarded request followers are assumed to have waiting clients. */
const RECENT_MS = 100;

export class FlushTiming {
  readonly #clock: Clock;
  readonly #rounds: Pick<RoundPeers, "isUrgent">;
  readonly #flush: (peers: ReadonlySet<NodeId>) => void;
  /** Peers to flush at the end of this turn. */
  readonly #urgent = new Set<NodeId>();
  /** Peers to flush when a timer fires. */
  readonly #late = new Set<NodeId>();
  /** The timers by duration. Null marks one that is about to be set. */
  readonly #timers = new Map<number, Cancel | null>();
  /** The index in the last `AppendResponse`. */
  #acknowledged = 0;
  /** When a follower last forwarded a client request. */
  #askedAt = -Infinity;
  /** Whether the leader's replies wait until this peer has applied their entries (`replica/ballots.ts`). */
  awaitsVoteOf: (peer: NodeId) => boolean = () => false;

  /** `flush` writes the buffered messages of the given peers. */
  constructor(
    clock: Clock,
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
    } else if (this.#mayDelay(message)) {
      this.#flushWithin(MAX_DELAY_MS, message.to);
    } else {
      this.#urgent.add(message.to);
    }
  }

  /** Schedules the flush of a ballot that was just buffered. */
  ballotSent(to: NodeId, isUrgent: boolean): void {
    if (isUrgent) this.#urgent.add(to);
    else this.#flushWithin(MAX_DELAY_MS, to);
  }

  /** Records that a follower forwarded a client request. */
  requestForwarded(): void {
    this.#askedAt = this.#clock.now();
  }

  get followersHaveClients(): boolean {
    return this.#askedAt > -Infinity && this.#clock.now() - this.#askedAt < RECENT_MS;
  }

  /** Flushes the peers that have urgent messages. */
  endTurn(): void {
    if (this.#urgent.size === 0) return;
    for (const id of this.#urgent) this.#late.delete(id);
    this.#flush(this.#urgent);
    this.#urgent.clear();
  }

  stop(): void {
    this.#late.clear();
    for (const cancel of this.#timers.values()) cancel?.();
  }

  #flushWithin(ms: number, to: NodeId): void {
    this.#late.add(to);
    if (this.#timers.has(ms)) return;
    this.#timers.set(ms, null);
    // A timer costs system calls, and usually this turn or the next one flushes the peer anyway. A client that gets its
    // reply in this turn schedules the next one only afterwards, hence the second `soon`.
    this.#clock.soon(() => this.#clock.soon(() => this.#setTimer(ms)));
  }

  #setTimer(ms: number): void {
    if (this.#late.size === 0) {
      this.#timers.delete(ms);
      return;
    }
    const cancel = this.#clock.after(ms, () => {
      this.#timers.delete(ms);
      if (this.#late.size > 0) this.#flush(this.#late);
      this.#late.clear();
    });
    this.#timers.set(ms, cancel);
  }

  #mayDelay(message: PeerMessage): boolean {
    if (message.type === "Append") {
      return message.entries.length === 0 && !this.followersHaveClients && !this.awaitsVoteOf(message.to);
    }
    if (message.type !== "AppendResponse" || O.isSome(message.hint)) return false;
    const isRepeated = message.index === this.#acknowledged;
    this.#acknowledged = message.index;
    return isRepeated;
  }
}

/**
 * Chooses the followers to contact first in a read round (thesis §6.4): those that completed the previous quorum. A round
 * needs only a majority, and waking the other followers is its largest cost.
 */
export class RoundPeers {
  /** The read position that identifies the current round. */
  #round = 0;
  #answered: NodeId[] = [];
  /** The followers in the previous quorum. Empty before the first round completes. */
  #lastQuorum: readonly NodeId[] = [];

  /** Records an outgoing heartbeat and returns whether it is urgent. */
  isUrgent({ read, to }: Heartbeat): boolean {
    if (O.isNone(read)) return true;
    if (read.value !== this.#round) {
      this.#round = read.value;
      this.#answered = [];
    }
    return this.#lastQuorum.length === 0 || this.#lastQuorum.includes(to);
  }

  answered({ from, read }: HeartbeatResponse): void {
    if (O.isSome(read) && read.value === this.#round) this.#answered.push(from);
  }

  /** Call when the current round has reached a quorum. */
  confirmed(): void {
    this.#lastQuorum = this.#answered;
    this.#answered = [];
  }
}
