// Delivers ticks at a steady rate from a monotonic clock.
//
// Ticks missed in a short pause are delivered late, but before any message that is received later: otherwise they would
// count against an election timer that the message has just reset. The ticks of a long pause are dropped. A follower
// must get the chance to hear from a live leader before it campaigns, and a leader must not reset its followers'
// election timers with a burst of heartbeats just before stepping down.
import { type ElectionPace, NORMAL_PACE, paceMessage, paceTick } from "../../../../core/election_pace.ts";
import type { Beat, PeerMessage, Tick } from "../../../../core/message.ts";
import type { Persist } from "../../../../core/outbox.ts";
import type { Cancel, Clock } from "../../../base/clock/clock.ts";
import type { Random } from "../../../base/random/random.ts";
import type { Engine } from "./engine.ts";

export interface TickerParts {
  readonly engine: Pick<Engine, "node">;
  /** Puts a tick into the inbox. The turn is left to `onTick` and to the caller of `catchUp`. */
  readonly deliver: (tick: Tick | Beat) => void;
  /** The writes that are not durable yet, among which may be a vote. */
  readonly writes: () => readonly Persist[];
  /** Whether the election timer must not advance now. A leader still sends its heartbeats. */
  readonly isTimerStopped: () => boolean;
  readonly clock: Clock;
  readonly random: Random;
  readonly tickMs: number;
  /** Called each time the timer fires, after the ticks are delivered. */
  readonly onTick: () => void;
}

/** Absorbs floating-point error, so that a punctual timer always finds its tick due. */
const TICK_EPSILON = 1e-6;

export class Ticker {
  readonly #parts: TickerParts;
  #cancel: Cancel = () => {};
  #last: number;
  #pace: ElectionPace = NORMAL_PACE;

  constructor(parts: TickerParts) {
    this.#parts = parts;
    this.#last = parts.clock.now();
    this.#schedule(this.#last);
  }

  /** Delivers the missed ticks. The latest tick that is due is left to the timer. */
  catchUp(now: number = this.#parts.clock.now()): void {
    const { engine, tickMs } = this.#parts;
    const due = this.#due(now);
    if (due <= 1) return;
    this.#last += (due - 1) * tickMs;
    const { electionTick, heartbeatTick } = engine.node.options;
    for (let count = due > electionTick / 2 ? heartbeatTick : due; count > 1; count--) this.#deliver();
  }

  /** Call before the reducer gets these messages. */
  received(messages: readonly PeerMessage[]): void {
    this.catchUp();
    for (const message of messages) this.#pace = paceMessage(this.#pace, this.#parts.engine.node, message);
  }

  stop(): void {
    this.#cancel();
  }

  #due(now: number): number {
    return Math.floor((now - this.#last) / this.#parts.tickMs + TICK_EPSILON);
  }

  #deliver(): void {
    const { deliver, engine, isTimerStopped, random, writes } = this.#parts;
    if (isTimerStopped()) return deliver({ type: "Beat" });
    const [pace, tick] = paceTick(this.#pace, engine.node, { type: "Tick", random: random.next() }, writes);
    this.#pace = pace;
    deliver(tick);
  }

  #schedule(from: number): void {
    const { clock, onTick, tickMs } = this.#parts;
    const due = Math.max(0, this.#last + tickMs - from);
    this.#cancel = clock.after(due, () => {
      const now = clock.now();
      this.catchUp(now);
      if (this.#due(now) > 0) {
        this.#last += tickMs;
        this.#deliver();
      }
      this.#schedule(now);
      onTick();
    });
  }
}
