/**
 * Detects process pauses (SIGSTOP, a suspended VM, a blocked thread), so that they are logged and not blamed on the
 * disk.
 *
 * @module
 */
import type { Clock } from "../clock/clock.ts";
import type { Journal } from "../diagnosis/journal.ts";

export interface StandstillParts {
  readonly clock: Pick<Clock, "now">;
  readonly journal: Pick<Journal, "add">;
  readonly leads: () => boolean;
  /** Shorter gaps are not treated as pauses. */
  readonly limitMs: number;
}

export class Standstill {
  readonly #parts: StandstillParts;
  #lastLook = Infinity;
  #stoodStillMs = 0;
  /** Whether the node was leader before the pause. Afterwards, a message may depose it before the next tick. */
  #led = false;

  constructor(parts: StandstillParts) {
    this.#parts = parts;
  }

  /** Monotonic time excluding pauses. Must be called on every tick, since a gap between calls counts as a pause. */
  awakeMs(): number {
    const { clock, journal, leads, limitMs } = this.#parts;
    const now = clock.now();
    const ms = now - this.#lastLook;
    this.#lastLook = now;
    if (ms > limitMs) {
      this.#stoodStillMs += ms;
      journal.add({ type: "StoodStill", leader: this.#led }, ms);
    }
    this.#led = leads();
    return now - this.#stoodStillMs;
  }
}
