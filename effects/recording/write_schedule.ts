// Decides when a recorder flushes its buffer: soon, after a delay, or not before a pause has ended. The recorder pauses
// after a slow or failed write, so that a bad disk takes little of the node's time.
import type { Cancel, Clock } from "../base/clock/clock.ts";

/** Calls a recorder when it is time to write. */
export class WriteSchedule {
  readonly #clock: Clock;
  readonly #write: () => void;
  #notBefore = 0;
  #timer: Cancel | null = null;
  #soon = false;

  /** `write` is always called in a later event loop iteration. */
  constructor(clock: Clock, write: () => void) {
    this.#clock = clock;
    this.#write = write;
  }

  /** Whether flushing is paused at time `now`. */
  isPaused(now: number): boolean {
    return now < this.#notBefore;
  }

  /** Pauses flushing for `ms` milliseconds. */
  pause(ms: number): void {
    this.#notBefore = Math.max(this.#notBefore, this.#clock.now() + ms);
  }

  /** Ends the pause. */
  resume(): void {
    this.#notBefore = 0;
  }

  /** Flushes in the next event loop iteration, or when the pause ends. */
  soon(): void {
    if (this.#soon) return;
    const wait = this.#notBefore - this.#clock.now();
    if (wait > 0) return this.after(wait);
    this.#soon = true;
    this.#clock.soon(() => {
      this.#soon = false;
      this.#write();
    });
  }

  /** Flushes after `ms` milliseconds, unless a timer is already set. */
  after(ms: number): void {
    this.#timer ??= this.#clock.after(ms, () => {
      this.#timer = null;
      this.#write();
    });
  }

  /** Cancels the timer set by {@linkcode WriteSchedule.after}. */
  cancel(): void {
    this.#timer?.();
    this.#timer = null;
  }
}
