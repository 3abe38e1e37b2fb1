// Work that can pause. Commands share their thread with heartbeats, so long ones are generators.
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

export function* complete<A>(work: Work<A>): Steps<A> {
  return isSteps(work) ? yield* work as Steps<A> : work as A;
}

/** Always waits, so that a script pauses at the same points whether its store is synchronous or not. */
export function* awaited<A>(value: A | Promise<A>): Steps<A> {
  let result!: () => A;
  yield Promise.resolve(value).then((value) => result = () => value, (error) => {
    result = () => {
      throw error;
    };
  });
  return result();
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
    // Reading the clock is a large part of the cost of a task with a single step.
    for (let slice: TimeSlice | undefined;; slice ??= new TimeSlice(this.#clock)) {
      const next = task.next();
      if (next.done) return next.value;
      if (next.value !== undefined || slice?.isOver) {
        this.#slice = slice;
        return this.#finish(task, next.value);
      }
    }
  }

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

/** A stable merge sort that can pause. */
export function* sortSteps<A>(items: readonly A[], compare: (a: A, b: A) => number): Steps<A[]> {
  yield;
  if (items.length <= 1_024) return items.toSorted(compare);
  const half = items.length >> 1;
  const left = yield* sortSteps(items.slice(0, half), compare);
  const right = yield* sortSteps(items.slice(half), compare);
  const merged: A[] = [];
  let j = 0;
  for (let i = 0; i + j < items.length;) {
    merged.push(j === right.length || i < half && compare(left[i], right[j]) <= 0 ? left[i++] : right[j++]);
    if (merged.length % 1_024 === 0) yield;
  }
  return merged;
}
