// Work that can pause. Commands share their thread with Raft's heartbeats, so a long command is a generator that yields
// often. The `Scheduler` runs such generators, and lets the event loop turn whenever a time slice is used up.
import { type Clock, TimeSlice } from "../../base/clock/clock.ts";

/** A point at which work may pause, or a promise that must settle before it continues. */
export type Step = undefined | Promise<unknown>;

export type Steps<A> = Generator<Step, A, unknown>;

/** A result, or the steps that compute it. */
export type Work<A> = A | Steps<A>;

/** What all generators inherit from. */
const GENERATOR: object = Object.getPrototypeOf(complete).prototype;

export function isSteps<A>(work: A): work is Extract<A, Generator> {
  return typeof work === "object" && work !== null && Object.prototype.isPrototypeOf.call(GENERATOR, work);
}

/** Runs `work` to its result, whether or not it has steps. */
export function* complete<A>(work: Work<A>): Steps<A> {
  return isSteps(work) ? yield* work as Steps<A> : work as A;
}

/** Always waits, so that a script pauses at the same points whether its store is synchronous or not. */
export function* awaited<A>(value: A | Promise<A>): Steps<A> {
  let outcome!: PromiseSettledResult<A>;
  yield Promise.resolve(value).then(
    (result) => outcome = { status: "fulfilled", value: result },
    (reason) => outcome = { status: "rejected", reason },
  );
  if (outcome.status === "rejected") throw outcome.reason;
  return outcome.value;
}

/** `Array.from` with a step after each item. */
export function* mapSteps<A, B>(items: Iterable<A>, convert: (item: A) => B): Steps<B[]> {
  const results: B[] = [];
  for (const item of items) {
    results.push(convert(item));
    yield;
  }
  return results;
}

/** Counts the items for which `test` returns true, with a step after each. */
export function* countSteps<A>(items: Iterable<A>, test: (item: A) => boolean): Steps<number> {
  let count = 0;
  for (const item of items) {
    if (test(item)) count++;
    yield;
  }
  return count;
}

/** Runs one task at a time, so that no read sees a half-applied command. A short task completes synchronously. */
export class Scheduler {
  readonly #clock: Clock;
  readonly #waiting: (() => void)[] = [];
  #isBusy = false;
  /** Shared by the tasks that run back to back. */
  #slice: TimeSlice | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  run<A>(task: Steps<A>): A | Promise<A> {
    if (this.#isBusy) {
      return new Promise((resolve) => this.#waiting.push(() => resolve(this.#finish(task, undefined))));
    }
    // The slice starts only after the first step, because reading the clock would dominate the cost of a short task.
    for (let slice: TimeSlice | undefined;; slice ??= new TimeSlice(this.#clock)) {
      const next = task.next();
      if (next.done) return next.value;
      if (next.value !== undefined || slice?.isOver) {
        this.#slice = slice;
        return this.#finish(task, next.value);
      }
    }
  }

  /** Runs the rest of a task that had to wait for `step`, and then starts the next waiting task. */
  async #finish<A>(task: Steps<A>, step: Step): Promise<A> {
    this.#isBusy = true;
    const slice = this.#slice ??= new TimeSlice(this.#clock);
    try {
      await step;
      for (;;) {
        if (slice.isOver) await slice.pause();
        const next = task.next();
        if (next.done) return next.value;
        if (next.value !== undefined) await next.value;
      }
    } finally {
      this.#isBusy = false;
      this.#waiting.shift()?.();
    }
  }
}

const SORTED_PER_STEP = 1_024;

/** A stable merge sort that can pause. */
export function* sortSteps<A>(items: readonly A[], compare: (a: A, b: A) => number): Steps<A[]> {
  yield;
  if (items.length <= SORTED_PER_STEP) return items.toSorted(compare);
  const half = items.length >> 1;
  const left = yield* sortSteps(items.slice(0, half), compare);
  const right = yield* sortSteps(items.slice(half), compare);
  const merged: A[] = [];
  let i = 0;
  let j = 0;
  while (merged.length < items.length) {
    const takesLeft = j === right.length || (i < left.length && compare(left[i], right[j]) <= 0);
    merged.push(takesLeft ? left[i++] : right[j++]);
    if (merged.length % SORTED_PER_STEP === 0) yield;
  }
  return merged;
}
