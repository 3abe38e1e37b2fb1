// A deterministic clock that advances only on request.
//
// Microtasks are drained between timer callbacks, as in a real event loop, so a run depends only on the order in which
// its timers were set.
import { setImmediate } from "node:timers";
import type { Cancel, Clock } from "./clock.ts";

interface Timer {
  readonly at: number;
  readonly order: number;
  callback: (() => void) | null;
}

/** The date at which every simulation starts, in Unix milliseconds. */
const START_DATE = 1_700_000_000_000;

/**
 * A clock for tests and simulations.
 *
 * @category Testing
 */
export class SimulatedClock implements Clock {
  #now = 0;
  #order = 0;
  readonly #timers: Timer[] = [];

  now(): number {
    return this.#now;
  }

  /** The simulated date in Unix milliseconds, starting in November 2023. */
  date(): number {
    return START_DATE + this.#now;
  }

  after(ms: number, callback: () => void): Cancel {
    const timer: Timer = { at: this.#now + Math.max(0, ms), order: this.#order++, callback };
    this.#push(timer);
    return () => timer.callback = null;
  }

  soon(callback: () => void): void {
    this.after(0, callback);
  }

  /** Advances by `ms` milliseconds, firing timers in order. */
  async advance(ms: number): Promise<void> {
    await this.runUntil(() => false, ms);
  }

  /** Advances until `condition` holds, for at most `ms` milliseconds. Returns whether it holds. */
  async runUntil(condition: () => boolean, ms: number): Promise<boolean> {
    const end = this.#now + ms;
    await settled();
    while (!condition()) {
      const next = this.#timers[0];
      if (next === undefined || next.at > end) {
        this.#now = end;
        return condition();
      }
      this.#pop();
      if (next.callback === null) continue;
      this.#now = Math.max(this.#now, next.at);
      next.callback();
      await settled();
    }
    return true;
  }

  /** Advances until `promise` settles and returns its value. Throws after `ms` milliseconds (default: 60,000). */
  async waitFor<A>(promise: Promise<A>, ms = 60_000): Promise<A> {
    let done = false;
    const settle = (): void => {
      done = true;
    };
    promise.then(settle, settle);
    if (!await this.runUntil(() => done, ms)) {
      throw new Error(`The promise did not settle within ${ms} ms of simulated time.`);
    }
    return await promise;
  }

  #push(timer: Timer): void {
    const heap = this.#timers;
    let i = heap.push(timer) - 1;
    while (i > 0) {
      const parent = (i - 1) >> 1;
      if (!before(timer, heap[parent])) break;
      heap[i] = heap[parent];
      i = parent;
    }
    heap[i] = timer;
  }

  #pop(): void {
    const heap = this.#timers;
    const last = heap.pop();
    if (last === undefined || heap.length === 0) return;
    let i = 0;
    for (;;) {
      let child = 2 * i + 1;
      if (child >= heap.length) break;
      if (child + 1 < heap.length && before(heap[child + 1], heap[child])) child++;
      if (!before(heap[child], last)) break;
      heap[i] = heap[child];
      i = child;
    }
    heap[i] = last;
  }
}

function before(a: Timer, b: Timer): boolean {
  return a.at < b.at || (a.at === b.at && a.order < b.order);
}

/** Resolves once the microtask queue is empty. */
function settled(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
