// A simulated process's clock. It has its own rate and wall time, and keeps running while the process is paused.
import type { Cancel, Clock } from "../../../runtime/clock/clock.ts";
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
  readonly machine: number;
  readonly rate: number;
  /** An injected error of the wall clock. */
  readonly errorMs?: () => number;
}

/** A clock whose monotonic time starts at 0 with its process. */
export class HostClock implements Clock {
  readonly #world: Clock;
  readonly #gate: Gate;
  readonly #rate: number;
  readonly #machine: number;
  readonly #errorMs: () => number;
  readonly #origin: number;

  /**
   * Runs at `rate` times the speed of `world`. Timers pass through `gate`; `machine` selects the wall clock's offsets.
   */
  constructor(world: Clock, gate: Gate, { errorMs = () => 0, machine, rate }: HostClockOptions) {
    this.#errorMs = errorMs;
    this.#machine = machine;
    this.#world = world;
    this.#gate = gate;
    this.#rate = rate;
    this.#origin = world.now();
  }

  now(): number {
    return (this.#world.now() - this.#origin) * this.#rate;
  }

  /** Wall time, with a per-host error that jumps forward and backward. */
  date(): number {
    const corrections = Math.floor(this.#world.now() / CLOCK_STEP_INTERVAL_MS);
    return trueDate(this.#world) + this.#errorMs() + MAX_OFFSET_MS * Math.sin(this.#machine * 7 + corrections * 5);
  }

  after(ms: number, callback: () => void): Cancel {
    let live: (() => void) | null = callback;
    // A tiny delay could round to no time at all, and a timer that rearms until its deadline would then spin forever.
    const delayMs = ms > 0 ? Math.max(ms / this.#rate, 0.001) : 0;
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
