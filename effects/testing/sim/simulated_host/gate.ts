// The event loop of a simulated process. Everything that reaches the process passes its gate: timers, messages and
// requests wait while the process is paused, and come late while it is slow.
import type { Clock } from "../../../base/clock/clock.ts";
import type { Random } from "../../../base/random/random.ts";

interface QueuedTask {
  readonly at: number;
  readonly work: () => void;
}

export class Gate {
  readonly #clock: Clock;
  readonly #random: Random;
  #waiting: QueuedTask[] = [];
  #lastTaskAt = 0;
  #maxDelayMs = 0;
  #isFrozen = false;
  #isScheduled = false;

  constructor(clock: Clock, random: Random) {
    this.#clock = clock;
    this.#random = random;
  }

  get frozen(): boolean {
    return this.#isFrozen;
  }

  /** Whether work would be queued. */
  get delayed(): boolean {
    return this.#isFrozen || this.#maxDelayMs > 0 || this.#waiting.length > 0;
  }

  /** Runs `work` now, or later if the process is paused or slow. Preserves call order. */
  pass(work: () => void): void {
    if (!this.delayed) return work();
    const delayMs = this.#maxDelayMs > 0 ? this.#random.next() * this.#maxDelayMs : 0;
    this.#lastTaskAt = Math.max(this.#lastTaskAt, this.#clock.now() + delayMs);
    this.#waiting.push({ at: this.#lastTaskAt, work });
    this.#scheduleNext();
  }

  /** Resolves when the process next gets to run. */
  passed(): Promise<void> {
    return new Promise((resolve) => this.pass(resolve));
  }

  /** Pauses the process. */
  freeze(): void {
    this.#isFrozen = true;
  }

  /** Resumes the process and runs the queued work in order. */
  thaw(): void {
    this.#isFrozen = false;
    this.#scheduleNext();
  }

  /** Delays all later work by up to `ms` milliseconds. */
  slow(ms: number): void {
    this.#maxDelayMs = ms;
  }

  // Runs one task per turn, as an event loop does.
  #scheduleNext(): void {
    const next = this.#waiting[0];
    if (this.#isScheduled || this.#isFrozen || next === undefined) return;
    this.#isScheduled = true;
    this.#clock.after(next.at - this.#clock.now(), () => {
      this.#isScheduled = false;
      if (this.#isFrozen) return;
      this.#waiting.shift();
      next.work();
      this.#scheduleNext();
    });
  }
}
