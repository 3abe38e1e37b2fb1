// A node's only source of time: a monotonic clock, timers and the date.

// ---- Timer ----
// Clock functions that work in every runtime, including browsers.

/** Monotonic time in milliseconds. */
export function now(): number {
  return performance.now();
}

/** `setTimeout` fires immediately for longer delays. */
const MAX_TIMEOUT_MS = 2 ** 31 - 1;

/** Calls `callback` after `ms` milliseconds. Negative delays count as 0, and very long ones use several timers. */
export function after(ms: number, callback: () => void): () => void {
  let left = ms > 0 ? Math.ceil(ms) : 0; // `setTimeout` would round down and fire early
  let timer: ReturnType<typeof setTimeout>;
  const schedule = (): void => {
    const part = Math.min(left, MAX_TIMEOUT_MS);
    left -= part;
    timer = setTimeout(left > 0 ? schedule : callback, part);
  };
  schedule();
  return () => clearTimeout(timer);
}

// ---- Clock ----

/** Cancels a timer. Does nothing if the timer has fired or was already canceled. */
export type Cancel = () => void;

/**
 * A source of time. Tests and simulations use `SimulatedClock`.
 *
 * @category Custom components
 */
export interface Clock {
  /** Monotonic milliseconds since an arbitrary origin. */
  now(): number;
  /** Calls `callback` once, after at least `ms` milliseconds. */
  after(ms: number, callback: () => void): Cancel;
  /** Calls `callback` after the tasks that are ready now, like `setImmediate`. */
  soon(callback: () => void): void;
  /**
   * The wall-clock time in Unix milliseconds, which may be wrong or jump. Default: `now()`, which is enough if all
   * nodes share one clock.
   */
  date?(): number;
}

/** The latest time that a `Date` can represent. */
const MAX_DATE = 8.64e15;

/** The wall-clock time of `clock`, as an integer in Unix milliseconds. */
export function dateOf(clock: Pick<Clock, "now" | "date">): number {
  // A clock that predates `date` may have a field with that name.
  const date = typeof clock.date === "function" ? clock.date() : undefined;
  return Math.min(Math.max(0, Math.floor(date ?? clock.now()) || 0), MAX_DATE);
}

/** One reading of both clocks, which the steps of a synchronous task can share. */
export interface Instant {
  /** Monotonic milliseconds. */
  readonly now: number;
  /** Unix milliseconds. */
  readonly date: number;
}

export function instantOf(clock: Pick<Clock, "now" | "date">): Instant {
  return { now: clock.now(), date: dateOf(clock) };
}

/**
 * The operating system's clock and timers.
 *
 * @category Custom components
 */
export const systemClock: Clock = {
  now,
  after,
  // Importing it from node:timers would keep this module out of the viewer.
  soon: (callback) => void globalThis.setImmediate(callback),
  date: () => Date.now(),
};

// ---- Wait ----
// An abortable delay.

/** Resolves after `ms` milliseconds, or when `signal` aborts. */
export function wait(ms: number, clock: Pick<Clock, "after">, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const done = () => {
      cancel();
      signal?.removeEventListener("abort", done);
      resolve();
    };
    const cancel = clock.after(ms, done);
    if (signal?.aborted) done();
    else signal?.addEventListener("abort", done);
  });
}

// ---- Turn time ----
// Caches the time for a burst of requests. Reading the clock takes about 0.1 µs, and a whole request only a few.

/** Returns a clock whose reading is reused until the microtasks already queued have run. */
export function turnTime(clock: Pick<Clock, "now">): Pick<Clock, "now"> {
  let time: number | null = null;
  const forget = (): void => {
    time = null;
  };
  return {
    now() {
      if (time === null) {
        time = clock.now();
        queueMicrotask(forget);
      }
      return time;
    },
  };
}

// ---- Time slice ----
// Time slicing for long work, which shares its thread with heartbeats and client requests.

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
