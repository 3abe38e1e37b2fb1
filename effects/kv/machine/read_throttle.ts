// Spreads bursts of reads over several event-loop turns. Many clients may read large values at once, on the thread that
// also sends heartbeats.
import { type Clock, turnTime } from "../../runtime/clock/clock.ts";

/** The time budget for back-to-back reads. */
const BURST_MS = 4;

/** A longer gap between two reads means that other work has run. */
const PAUSE_MS = 0.5;

export class ReadThrottle {
  readonly #clock: Clock;
  readonly #turn: Pick<Clock, "now">;
  /** The time spent in the current burst. */
  #ms = 0;
  #endedAt = 0;
  /** Reads deferred to a later turn, in order. */
  #waiting: (() => void)[] = [];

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
    if (this.#waiting.length === 0 && now - this.#endedAt > PAUSE_MS) this.#ms = 0;
    return this.#ms < BURST_MS;
  }

  /** Accounts for a read that started at `began`. */
  ended(began: number): void {
    this.#endedAt = this.#clock.now();
    this.#ms += this.#endedAt - began;
    if (this.#waiting.length > 0 && this.#ms < BURST_MS) this.#waiting.shift()?.();
  }

  /** Runs `read` as soon as the budget allows. */
  async run<A>(read: () => A | Promise<A>): Promise<A> {
    if (!this.hasTime(this.#clock.now())) {
      await new Promise<void>((resolve) => {
        if (this.#waiting.push(resolve) === 1) this.#pause();
      });
    }
    const began = this.#clock.now();
    try {
      return read(); // Only the synchronous part counts.
    } finally {
      this.ended(began);
    }
  }

  /** `soon` is not enough: while immediates are pending, Deno polls sockets only every 61 turns. */
  #pause(): void {
    this.#clock.after(1, () => {
      this.#ms = 0;
      this.#waiting.shift()?.();
      if (this.#waiting.length > 0) this.#pause();
    });
  }
}
