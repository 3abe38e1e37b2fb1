// Delays everything that reaches a simulated process: timers, messages and requests wait while it is frozen, and come late while
// it is slow.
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
  #last = 0;
  #slowMs = 0;
  #frozen = false;
  #pumping = false;

  constructor(clock: Clock, random: Random) {
    this.#clock = clock;
    this.#random = random;
  }

  get frozen(): boolean {
    return this.#frozen;
  }

  /** Whether work would be queued. */
  get delayed(): boolean {
    return this.#frozen || this.#slowMs > 0 || this.#waiting.length > 0;
  }

  /** Runs `work` now, or later if the process is paused or slow. Preserves call order. */
  pass(work: () => void): void {
    if (!this.delayed) return work();
    const late = this.#slowMs > 0 ? this.#random.next() * this.#slowMs : 0;
    this.#last = Math.max(this.#last, this.#clock.now() + late);
    this.#waiting.push({ at: this.#last, work });
    this.#pump();
  }

  /** Resolves when the process next gets to run. */
  passed(): Promise<void> {
    return new Promise((resolve) => this.pass(resolve));
  }

  /** Pauses the process. */
  freeze(): void {
    this.#frozen = true;
  }

  /** Resumes the process and runs the queued work in order. */
  thaw(): void {
    this.#frozen = false;
    this.#pump();
  }

  /** Delays all later work by up to `ms` milliseconds. */
  slow(ms: number): void {
    this.#slowMs = ms;
  }

  // Runs one task per turn, as an event loop does.
  #pump(): void {
    const next = this.#waiting[0];
    if (this.#pumping || this.#frozen || next === undefined) return;
    this.#pumping = true;
    this.#clock.after(next.at - this.#clock.now(), () => {
      this.#pumping = false;
      if (this.#frozen) return;
      this.#waiting.shift();
      next.work();
      this.#pump();
    });
  }
}
