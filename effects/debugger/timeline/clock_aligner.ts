// Gives each run the offset that converts its times to the shared clock, for `clocks.ts`.
//
// Messages bound the offsets, because none is received before it is sent: if A's message of time 10 reaches B at B's time 4,
// then B's offset exceeds A's by at least 6. The runs are aligned one by one. Each keeps its recorded start time, `began`, as
// far as the runs that are already aligned allow it.
import type { TrackRun } from "./track_run.ts";

/** A run, or a part of one. All its steps get the same offset. */
export interface ClockRun extends Pick<TrackRun, "afterLast" | "began" | "end" | "first" | "isExact" | "run"> {
  /** The time of its first step, if it continues a run after a jump in the times. */
  readonly resumesAt?: number;
}

export interface UnalignedRun extends ClockRun {
  /** The index of the node's previous run or part, if there is one. */
  readonly previous: number | null;
  /** The time of the last step on the run's own clock, or 0 if it has no steps. */
  readonly lastMs: number;
}

/** Smaller clock differences are ignored. */
export const MIN_CLOCK_ERROR_MS = 1_000;

/** The minimum apparent message delay between two runs in each direction, including their clock offset. */
export interface LinkDelay {
  outgoing: number;
  incoming: number;
}

/** Bounds on a run's start time on the shared clock. */
interface OffsetBounds {
  min: number;
  max: number;
}

/** Gives each run an offset, in an order in which the earlier ones bound the later ones. */
export class ClockAligner {
  readonly #runs: readonly UnalignedRun[];
  readonly #links: readonly ReadonlyMap<number, LinkDelay>[];
  /** NaN until the run is aligned. */
  readonly #offsets: number[];
  /** The runs that have exchanged messages with an aligned run. */
  readonly #connected = new Set<number>();

  constructor(runs: readonly UnalignedRun[], links: readonly ReadonlyMap<number, LinkDelay>[]) {
    this.#runs = runs;
    this.#links = links;
    this.#offsets = runs.map(() => NaN);
  }

  align(): readonly number[] {
    for (let aligned = 0; aligned < this.#runs.length; aligned++) {
      const run = this.#nextRun();
      this.#offsets[run] = this.#estimateOffset(run);
      for (const other of this.#links[run].keys()) this.#connected.add(other);
    }
    return this.#offsets;
  }

  #isAligned(run: number): boolean {
    return !Number.isNaN(this.#offsets[run]);
  }

  /** Prefers a run whose predecessor is aligned, and among those one that is connected to an aligned run. */
  #nextRun(): number {
    const open = [...this.#runs.keys()].filter((run) => !this.#isAligned(run));
    const ready = open.filter((run) => {
      const { previous } = this.#runs[run];
      return previous === null || this.#isAligned(previous);
    });
    return ready.find((run) => this.#connected.has(run)) ?? ready[0] ?? open[0];
  }

  #estimateOffset(index: number): number {
    const run = this.#runs[index];
    const bounds = { min: this.#minOffset(index), max: this.#maxOffset(index) };
    if (run.previous === null) return clampToBounds(bounds, run.began, run);

    const previous = this.#runs[run.previous];
    const previousOffset = this.#offsets[run.previous];
    if (run.resumesAt !== undefined) return clampToBounds(bounds, previousOffset, run);
    // A run keeps its clock across a gap in the recording.
    if (previous.run === run.run && previous.end === "gap") return previousOffset;
    if (run.began === null || previous.began === null) return clampToBounds(bounds, run.began, run);

    // A clock that was wrong before a restart is still wrong, unless the messages decide.
    const errorMs = previous.began - previousOffset;
    const keepsError = Math.abs(errorMs) >= MIN_CLOCK_ERROR_MS && bounds.max - bounds.min >= MIN_CLOCK_ERROR_MS;
    return clampToBounds(bounds, keepsError ? run.began - errorMs : run.began, run);
  }

  /** A run begins after its predecessor ends, and receives each message after it was sent. */
  #minOffset(index: number): number {
    const { previous, resumesAt = 0 } = this.#runs[index];
    let min = previous === null ? -Infinity : this.#offsets[previous] + this.#runs[previous].lastMs - resumesAt;
    for (const [other, { incoming }] of this.#links[index]) {
      if (this.#isAligned(other)) min = Math.max(min, this.#offsets[other] - incoming);
    }
    return min;
  }

  /** A run sends each message before it is received. The messages of its later parts count too, because it ends before them. */
  #maxOffset(index: number): number {
    let max = Infinity;
    let jumpsMs = 0;
    for (let part = index;; part++) {
      for (const [other, { outgoing }] of this.#links[part]) {
        if (this.#isAligned(other)) max = Math.min(max, this.#offsets[other] + outgoing + jumpsMs);
      }
      const nextPartAt = this.#runs.at(part + 1)?.resumesAt;
      if (nextPartAt === undefined) return max;
      jumpsMs += nextPartAt - this.#runs[part].lastMs;
    }
  }
}

/**
 * Clamps the recorded start time to the bounds. Uses their midpoint if there is no such time or the bounds conflict.
 */
function clampToBounds({ min, max }: OffsetBounds, began: number | null, { isExact }: ClockRun): number {
  const middle = Number.isFinite(min) && Number.isFinite(max) ? (min + max) / 2 : null;
  if (began === null || (middle !== null && min > max)) {
    return middle ?? [min, max].find(Number.isFinite) ?? 0;
  }
  // Older recorders sampled the wall clock late, so stay closer to the midpoint.
  const margin = isExact || middle === null ? 0 : (max - min) / 4;
  return Math.min(Math.max(began, min + margin), max - margin);
}
