// A simulated process's clock. It has its own rate and wall time, and keeps running while the process is paused.
import type { Cancel, Clock } from "../../../base/clock/clock.ts";
import type { Gate } from "./gate.ts";

/** The Unix time in milliseconds at which every simulation starts. */
const START_DATE = 1_700_000_000_000;

/** The wall clock jumps to a new offset at this interval, as after an NTP step. */
const CLOCK_STEP_INTERVAL_MS = 4_000;
const MAX_OFFSET_MS = 3_000;

/** The correct Unix time in milliseconds. */
export function trueDate(world: Clock): number {
  return START_DATE + world.now();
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
  readonly #world: Clock;
  readonly #gate: Gate;
  readonly #options: HostClockOptions;
  readonly #origin: number;

  /** Runs at `rate` times the speed of `world`. Timers pass through `gate`. */
  constructor(world: Clock, gate: Gate, options: HostClockOptions) {
    this.#options = options;
    this.#world = world;
    this.#gate = gate;
    this.#origin = world.now();
  }

  now(): number {
    return (this.#world.now() - this.#origin) * this.#options.rate;
  }

  /** Wall time, with a per-host error that jumps forward and backward. */
  date(): number {
    const corrections = Math.floor(this.#world.now() / CLOCK_STEP_INTERVAL_MS);
    const { errorMs, machine } = this.#options;
    const offsetMs = machine === undefined ? 0 : MAX_OFFSET_MS * Math.sin(machine * 7 + corrections * 5);
    return trueDate(this.#world) + (errorMs?.() ?? 0) + offsetMs;
  }

  after(ms: number, callback: () => void): Cancel {
    let live: (() => void) | null = callback;
    // A tiny delay could round to no time at all, and a timer that rearms until its deadline would then spin forever.
    const delayMs = ms > 0 ? Math.max(ms / this.#options.rate, 0.001) : 0;
    const cancel = this.#world.after(delayMs, () => this.#gate.pass(() => live?.()));
    return () => {
      live = null;
      cancel();
    };
  }

  soon(callback: () => void): void {
    this.#world.soon(() => this.#gate.pass(callback));
  }
}
