// Aligns the clocks of all runs. A recording has times relative to its run's start, and possibly the wall-clock start time.
//
// The offset of a run converts its times to the shared clock. Messages bound the offsets, because none is received before it
// is sent: if A's message of time 10 reaches B at B's time 4, then B's offset exceeds A's by at least 6. The runs are aligned
// one by one. Each keeps its recorded start time, as far as the runs that are already aligned allow it.
import { THRESHOLDS } from "../../runtime/findings/thresholds.ts";
import type { TrackRun } from "./track.ts";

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

/** A send and a receipt that certainly belong to the same message. */
export interface SendReceivePair {
  /** The index of the sending run. */
  readonly from: number;
  /** The send time on the sender's clock. */
  readonly sent: number;
  /** The index of the receiving run. */
  readonly to: number;
  /** The receipt time on the receiver's clock. */
  readonly received: number;
}

/** Bounds on a run's start time on the shared clock. */
interface OffsetBounds {
  min: number;
  max: number;
}

/** Aligning takes quadratic time in the number of parts, so only the largest jumps of a run divide it. */
const MAX_JUMPS = 8;

/**
 * Divides a run where its times jump. A message log usually has wall-clock times, so the clock may have been set there.
 * If the process has only stalled, the messages allow both parts to keep one offset.
 */
export function splitAtJumps(run: ClockRun, times: Float64Array): readonly ClockRun[] {
  const sizeAt = (local: number): number => Math.abs(times[local] - times[local - 1]);
  const jumps: number[] = [];
  for (let local = run.first + 1; run.isExact && local < run.afterLast; local++) {
    const gapMs = times[local] - times[local - 1];
    if (gapMs < 0 || gapMs >= THRESHOLDS.lateTickMs) jumps.push(local);
  }
  const largest = jumps.sort((a, b) => sizeAt(b) - sizeAt(a)).slice(0, MAX_JUMPS).sort((a, b) => a - b);
  return [run.first, ...largest].map((first, i) => {
    const part = { ...run, first, afterLast: largest.at(i) ?? run.afterLast };
    return i === 0 ? part : { ...part, resumesAt: times[first] };
  });
}

/** Returns the offset from each run's clock to the median wall clock. `runs` lists each track's runs in order. */
export function clockOffsets(runs: readonly UnalignedRun[], pairs: Iterable<SendReceivePair>): readonly number[] {
  const links = linkDelaysOf(runs.length, pairs);
  const offsets = new ClockAligner(runs, links).align();

  // A wrong clock must not become the reference just because it was aligned first.
  const clockErrors = runs
    .flatMap(({ began, previous }, i) =>
      began === null || previous !== null || links[i].size === 0 ? [] : [began - offsets[i]]
    )
    .sort((a, b) => a - b);
  const medianError = clockErrors[(clockErrors.length - 1) >> 1] ?? 0;
  if (Math.abs(medianError) < MIN_CLOCK_ERROR_MS) return offsets;

  // A run that its messages do not date was placed by its own clock, and must not be shifted with the others.
  const reference = links.findIndex(({ size }) => size > 0);
  const correctedRuns = runs.with(reference, { ...runs[reference], began: offsets[reference] + medianError });
  const corrected = new ClockAligner(correctedRuns, links).align();
  const shifted = offsets.map((offset) => offset + medianError);
  return shifted.every((offset, i) => Math.abs(offset - corrected[i]) < THRESHOLDS.lateTickMs) ? shifted : corrected;
}

/** Smaller clock differences are ignored. */
const MIN_CLOCK_ERROR_MS = 1_000;

/** The minimum apparent message delay between two runs in each direction, including their clock offset. */
interface LinkDelay {
  outgoing: number;
  incoming: number;
}

/** For each run, the delays to every run with which it exchanged messages. */
function linkDelaysOf(count: number, pairs: Iterable<SendReceivePair>): readonly ReadonlyMap<number, LinkDelay>[] {
  const links = Array.from({ length: count }, () => new Map<number, LinkDelay>());
  for (const { from, sent, to, received } of pairs) {
    const delay = received - sent;
    const ofSender = linkDelayTo(links[from], to);
    const ofReceiver = linkDelayTo(links[to], from);
    ofSender.outgoing = Math.min(ofSender.outgoing, delay);
    ofReceiver.incoming = Math.min(ofReceiver.incoming, delay);
  }
  return links;
}

function linkDelayTo(links: Map<number, LinkDelay>, other: number): LinkDelay {
  const known = links.get(other);
  if (known !== undefined) return known;
  const link = { outgoing: Infinity, incoming: Infinity };
  links.set(other, link);
  return link;
}

/** Gives each run an offset, in an order in which the earlier ones bound the later ones. */
class ClockAligner {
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
