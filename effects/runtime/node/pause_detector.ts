/**
 * Detects process pauses (SIGSTOP, a suspended VM, a blocked thread), so that they are logged and not blamed on the
 * disk.
 *
 * @module
 */
import type { Clock } from "../clock/clock.ts";
import type { Journal } from "../diagnosis/journal.ts";

export interface PauseDetectorParts {
  readonly clock: Pick<Clock, "now">;
  readonly journal: Pick<Journal, "add">;
  readonly leads: () => boolean;
  /** Shorter gaps are not treated as pauses. */
  readonly limitMs: number;
}

export class PauseDetector {
  readonly #parts: PauseDetectorParts;
  #lastSampleAt = Infinity;
  #pausedMs = 0;
  /** Whether the node was leader before the pause. Afterwards, a message may depose it before the next tick. */
  #wasLeader = false;

  constructor(parts: PauseDetectorParts) {
    this.#parts = parts;
  }

  /** Monotonic time excluding pauses. Must be called on every tick, since a gap between calls counts as a pause. */
  awakeMs(): number {
    const { clock, journal, leads, limitMs } = this.#parts;
    const now = clock.now();
    const ms = now - this.#lastSampleAt;
    this.#lastSampleAt = now;
    if (ms > limitMs) {
      this.#pausedMs += ms;
      journal.add({ type: "StoodStill", leader: this.#wasLeader }, ms);
    }
    this.#wasLeader = leads();
    return now - this.#pausedMs;
  }
}
