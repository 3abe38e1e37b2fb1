// Measures for how long the disk and the state machine have kept the node waiting. Pauses of the process do not count.
import type { ApplyProgress } from "../replica/apply.ts";
import type { NodeContext } from "../state/engine.ts";
import type { Persistence } from "../state/persistence.ts";

interface DelaysParts extends NodeContext {
  readonly applier: ApplyProgress;
  readonly persistence: Persistence;
}

/** The delays as of the last tick, in milliseconds. */
export class Delays {
  /** For how long an fsync has been pending. */
  syncingMs = 0;
  /** For how long committed entries have waited. It is 0 during a restore, because a large snapshot may take minutes. */
  unappliedMs = 0;
  /** For how long the state machine has been busy without progress. It gets only durable entries. */
  applyingMs = 0;
  isRestoring = false;
  /** Whether nothing is pending, and nothing was applied since the tick before. */
  isIdle = false;
  readonly #parts: DelaysParts;
  #applied = -1;
  #unappliedSince = 0;
  #applyingSince = 0;

  constructor(parts: DelaysParts) {
    this.#parts = parts;
  }

  /** `awakeMs` is the time without pauses (`PauseDetector`). */
  tick(awakeMs: number): void {
    const { applier: { index, isHeld }, engine: { node: { commit, log, stable } }, persistence } = this.#parts;
    const hasAdvanced = index !== this.#applied;
    this.#applied = index;
    this.isRestoring = index < log.snapshot.index;
    // Every node pauses for its snapshots, so another leader would be no faster.
    if (hasAdvanced || isHeld || index >= commit || this.isRestoring) this.#unappliedSince = awakeMs;
    if (hasAdvanced || isHeld || index >= Math.min(commit, stable)) this.#applyingSince = awakeMs;
    this.syncingMs = persistence.syncingMs;
    this.unappliedMs = awakeMs - this.#unappliedSince;
    this.applyingMs = awakeMs - this.#applyingSince;
    this.isIdle = !hasAdvanced && index >= commit && this.syncingMs === 0;
  }
}
