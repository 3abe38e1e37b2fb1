// The recorder of a simulated node: the real file recorder, on a clock that flushes only on request.
import type { Clock } from "../../../base/clock/clock.ts";
import type { Disk } from "../../../base/disk/disk.ts";
import type { Recorder } from "../../../runtime/node/contract/settings.ts";
import { fileRecorder } from "../../../recording/public.ts";

/** The maximum number of steps buffered between writes. */
const MAX_BUFFERED_STEPS = 1_000;
/** Writes without timers of the simulated clock, so that a run is the same with and without a recorder. */
export class SimulationRecorder implements Recorder {
  readonly #inner: Recorder;
  readonly #clock: ManualClock;
  #steps = 0;
  /** The millisecond of the last step. */
  #lastStepMs = 0;

  constructor(place: { readonly disk: Disk; readonly folder: string }, now: () => number) {
    const clock = new ManualClock(now);
    this.#clock = clock;
    // Use simulated time as wall time, so that all nodes' recordings share one clock.
    const wall = (): string => new Date(now()).toISOString();
    this.#inner = fileRecorder({ ...place, clock, wall, maxBytes: Infinity, bufferBytes: Infinity });
  }

  begin(...start: Parameters<Recorder["begin"]>): void {
    this.#inner.begin(...start);
  }

  folded(...step: Parameters<Recorder["folded"]>): void {
    // A batch is stamped with the time of its first step, so flush when the time changes.
    const nowMs = Math.floor(this.#clock.now());
    if (nowMs !== this.#lastStepMs || ++this.#steps % MAX_BUFFERED_STEPS === 0) this.flush();
    this.#lastStepMs = nowMs;
    this.#inner.folded(...step);
  }

  /** Flushes all buffered steps. */
  flush(): void {
    this.#clock.run();
  }

  close(why?: string): Promise<void> {
    this.flush();
    const closed = this.#inner.close(why);
    this.flush();
    return closed;
  }
}

/** A clock whose callbacks run when `run` is called. */
class ManualClock implements Clock {
  readonly now: () => number;
  #callbacks: (() => void)[] = [];

  constructor(now: () => number) {
    this.now = now;
  }

  after(_ms: number, callback: () => void): () => void {
    this.soon(callback);
    return () => this.#callbacks = this.#callbacks.filter((other) => other !== callback);
  }

  soon(callback: () => void): void {
    this.#callbacks.push(callback);
  }

  /** Runs all pending callbacks, including those scheduled meanwhile. */
  run(): void {
    for (let next = this.#callbacks.shift(); next !== undefined; next = this.#callbacks.shift()) next();
  }
}
