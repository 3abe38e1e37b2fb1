/**
 * Time slicing for long work, which shares its thread with heartbeats and client requests.
 *
 * @module
 */
import type { Clock } from "./clock.ts";
import { wait } from "./wait.ts";

/** How long work may hold the thread before it yields, in milliseconds. */
const SLICE_MS = 8;

/** Tracks how long a task has held the thread. Between steps, call `if (slice.isOver) await slice.pause()`. */
export class TimeSlice {
  readonly #clock: Pick<Clock, "now" | "after">;
  #startedAt: number;

  constructor(clock: Pick<Clock, "now" | "after">) {
    this.#clock = clock;
    this.#startedAt = clock.now();
  }

  /** Whether the task should yield before its next step. */
  get isOver(): boolean {
    return this.#clock.now() - this.#startedAt >= SLICE_MS;
  }

  /** Yields to other work, then starts a new slice. */
  async pause(): Promise<void> {
    // `soon` is not enough: while immediates are pending, Deno polls sockets only every 61 turns.
    await wait(1, this.#clock);
    this.restart();
  }

  /** Starts a new slice, for a task that has yielded in some other way. */
  restart(): void {
    this.#startedAt = this.#clock.now();
  }
}
