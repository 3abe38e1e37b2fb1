// Shares one timer among many deadlines. A timer per request would be a third of the cost of a small request.
import type { Cancel, Clock } from "../../base/clock/clock.ts";

interface Deadline {
  readonly at: number;
  readonly expire: () => void;
}

/** All deadlines have the same duration, so they expire in insertion order. */
export class Deadlines {
  readonly #clock: Pick<Clock, "now" | "after">;
  readonly #ms: number;
  readonly #set = new Set<Deadline>();
  #cancel: Cancel | undefined;

  constructor(clock: Pick<Clock, "now" | "after">, ms: number) {
    this.#clock = clock;
    this.#ms = ms;
  }

  /** Calls `expire` after the duration, unless it is cancelled first. */
  start(expire: () => void): Cancel {
    const deadline = { at: this.#clock.now() + this.#ms, expire };
    this.#set.add(deadline);
    // A running timer fires before this deadline and then re-arms itself.
    if (this.#cancel === undefined) this.#arm(this.#ms);
    return () => void this.#set.delete(deadline);
  }

  /** Stops the timer and drops pending deadlines. */
  close(): void {
    this.#cancel?.();
    this.#cancel = undefined;
    this.#set.clear();
  }

  #arm(ms: number): void {
    this.#cancel = this.#clock.after(ms, () => this.#expire());
  }

  #expire(): void {
    this.#cancel = undefined;
    const now = this.#clock.now();
    for (const deadline of this.#set) {
      if (deadline.at > now) {
        this.#arm(deadline.at - now);
        return;
      }
      this.#set.delete(deadline);
      deadline.expire();
    }
  }
}
