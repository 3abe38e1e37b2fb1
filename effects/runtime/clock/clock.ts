/**
 * A node's only source of time: a monotonic clock, timers and the date.
 *
 * @module
 */
import { setImmediate } from "node:timers";
import { after, now } from "./timer.ts";

/** Cancels a timer. Does nothing if the timer has fired or was already canceled. */
export type Cancel = () => void;

/** A source of time. Tests and simulations use `SimulatedClock`. */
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
  return Math.min(Math.max(0, Math.floor(clock.date?.() ?? clock.now()) || 0), MAX_DATE);
}

/** The operating system's clock and timers. */
export const systemClock: Clock = {
  now,
  after,
  soon: (callback) => void setImmediate(callback),
  date: () => Date.now(),
};
