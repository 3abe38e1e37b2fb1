// The clock of a simulated process. It deviates from true simulated time as a real one does: it runs a little fast or slow,
// and its wall time jumps. It keeps running while the process is paused, but its timers wait.
import type { Cancel, Clock } from "../../../base/clock/clock.ts";
import type { Gate } from "./gate.ts";

/** The Unix time in milliseconds at which every simulation starts. */
const START_DATE = 1_700_000_000_000;

/** The wall clock jumps to a new offset at this interval, as after an NTP step. */
const CLOCK_STEP_INTERVAL_MS = 4_000;
const MAX_OFFSET_MS = 3_000;

/** A smaller delay could round to no time at all, and a timer that rearms until its deadline would then spin forever. */
const MIN_DELAY_MS = 0.001;
/** The correct Unix time in milliseconds. */
export function trueDate(trueClock: Clock): number {
  return START_DATE + trueClock.now();
}

interface HostClockOptions {
  /** Selects the wall clock's jumping offsets. Without it, there are none. */
  readonly machine?: number;
  readonly rate: number;
  /** An injected error of the wall clock. */
  readonly errorMs?: () => number;
}

/** A clock whose monotonic time starts at 0 with its process. */
export class HostClock implements Clock {
  readonly #trueClock: Clock;
  readonly #gate: Gate;
  readonly #options: HostClockOptions;
  readonly #origin: number;

  /** Runs at `rate` times the speed of `trueClock`. Timers pass through `gate`. */
  constructor(trueClock: Clock, gate: Gate, options: HostClockOptions) {
    this.#options = options;
    this.#trueClock = trueClock;
    this.#gate = gate;
    this.#origin = trueClock.now();
  }

  now(): number {
    return (this.#trueClock.now() - this.#origin) * this.#options.rate;
  }

  /** Wall time, with a per-host error that jumps forward and backward. */
  date(): number {
    const steps = Math.floor(this.#trueClock.now() / CLOCK_STEP_INTERVAL_MS);
    const { errorMs, machine } = this.#options;
    // The sine is a pseudorandom function of the machine and the step, which needs no state.
    const offsetMs = machine === undefined ? 0 : MAX_OFFSET_MS * Math.sin(machine * 7 + steps * 5);
    return trueDate(this.#trueClock) + (errorMs?.() ?? 0) + offsetMs;
  }

  after(ms: number, callback: () => void): Cancel {
    let unlessCancelled: (() => void) | null = callback;
    const delayMs = ms > 0 ? Math.max(ms / this.#options.rate, MIN_DELAY_MS) : 0;
    const cancel = this.#trueClock.after(delayMs, () => this.#gate.pass(() => unlessCancelled?.()));
    return () => {
      unlessCancelled = null;
      cancel();
    };
  }

  soon(callback: () => void): void {
    this.#trueClock.soon(() => this.#gate.pass(callback));
  }
}
