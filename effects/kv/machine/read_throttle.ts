// Spreads bursts of reads over several event-loop turns. Many clients may read large values at once, on the thread that
// also sends heartbeats.
import { type Cancel, type Clock, turnTime } from "../../base/clock/clock.ts";

/** The time budget for back-to-back reads. */
const BURST_MS = 4;

/** A longer gap between two reads means that other work has run. */
const PAUSE_MS = 0.5;

/** Lets reads run back to back for `BURST_MS`, and defers further reads to a later turn. */
export class ReadThrottle {
  readonly #clock: Clock;
  readonly #turn: Pick<Clock, "now">;
  /** The time spent in the current burst. */
  #burstMs = 0;
  #endedAt = 0;
  /** Reads deferred to a later turn, in order. */
  #waiting: (() => void)[] = [];
  #cancelPause: Cancel | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#turn = turnTime(clock);
  }

  /** Estimates the current time without reading the clock. */
  now(): number {
    return Math.max(this.#turn.now(), this.#endedAt);
  }

  /** Whether a read may start at `now`. Call `ended` after the read. */
  hasTime(now: number): boolean {
    if (this.#waiting.length === 0 && now - this.#endedAt > PAUSE_MS) this.#burstMs = 0;
    return this.#burstMs < BURST_MS;
  }

  /** Accounts for a read that started at `startedAt`. */
  ended(startedAt: number): void {
    this.#endedAt = this.#clock.now();
    this.#burstMs += this.#endedAt - startedAt;
    if (this.#waiting.length === 0 || this.#burstMs >= BURST_MS) return;
    this.#waiting.shift()?.();
    // A timer that outlasts the last read would count as a leak in a program's tests.
    if (this.#waiting.length === 0) this.#cancelPause?.();
  }

  /** Runs `read` as soon as the budget allows. */
  async run<A>(read: () => A | Promise<A>): Promise<A> {
    if (!this.hasTime(this.#clock.now())) {
      await new Promise<void>((resolve) => {
        this.#waiting.push(resolve);
        if (this.#waiting.length === 1) this.#pause();
      });
    }
    const startedAt = this.#clock.now();
    try {
      return read(); // Only the synchronous part counts.
    } finally {
      this.ended(startedAt);
    }
  }

  /** `soon` is not enough: while immediates are pending, Deno polls sockets only every 61 turns. */
  #pause(): void {
    this.#cancelPause = this.#clock.after(1, () => {
      this.#burstMs = 0;
      this.#waiting.shift()?.();
      if (this.#waiting.length > 0) this.#pause();
    });
  }
}
