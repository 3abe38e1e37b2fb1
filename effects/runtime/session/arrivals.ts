// Notes when requests arrive, so that the replicas can reject a retry that is older than their memory of its key.
//
// A request can wait in a socket while its process is frozen, so what a node reads after a pause counts as having arrived
// before it.
import type { Arrival } from "./envelope.ts";

const MIN_PAUSE_MS = 2_000;
const TICKS_AFTER_PAUSE = 20;

/** An arrival, with the log's age on this node at that moment. The age is not written to the log. */
export interface LocalArrival extends Arrival {
  readonly age: number;
}

export class Arrivals {
  #tickedAt: number;
  #beforePause: LocalArrival;
  #ticksLeft = 0;

  constructor(readonly now: () => LocalArrival, readonly tickMs: number) {
    this.#beforePause = now();
    this.#tickedAt = this.#beforePause.time;
  }

  /** The earliest arrival of a request that is read now. */
  earliest(): LocalArrival {
    const now = this.now();
    return this.#ticksLeft > 0 || this.#followsPause(now) ? this.#beforePause : now;
  }

  tick(now: LocalArrival = this.now()): void {
    this.#ticksLeft = this.#followsPause(now) ? TICKS_AFTER_PAUSE : Math.max(0, this.#ticksLeft - 1);
    if (this.#ticksLeft === 0) this.#beforePause = now;
    this.#tickedAt = now.time;
  }

  #followsPause({ time }: Arrival): boolean {
    return time - this.#tickedAt > this.tickMs + MIN_PAUSE_MS;
  }
}
