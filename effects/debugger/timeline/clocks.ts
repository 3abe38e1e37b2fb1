// Aligns the clocks of all runs. A recording has times relative to its run's start, and possibly the wall-clock start time.
//
// The offset of a run converts its times to the shared clock. This file reduces the messages between two runs to their
// shortest delays, lets `clock_aligner.ts` derive the offsets, and then moves the shared clock to the median wall clock.
import { THRESHOLDS } from "../../runtime/findings/thresholds.ts";
import { ClockAligner, type ClockRun, type LinkDelay, MIN_CLOCK_ERROR_MS, type UnalignedRun } from "./clock_aligner.ts";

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

/** Aligning takes quadratic time in the number of parts, so only the largest jumps of a run divide it. */
const MAX_JUMPS = 8;

/**
 * Divides a run where its times jump. A message log usually has wall-clock times, so the clock may have been set there.
 * If the process has only stalled, the messages allow both parts to keep one offset.
 */
export function splitAtJumps(run: ClockRun, times: Float64Array): readonly ClockRun[] {
  if (!run.isExact) return [run];
  const sizeAt = (local: number): number => Math.abs(times[local] - times[local - 1]);
  const jumps: number[] = [];
  for (let local = run.first + 1; local < run.afterLast; local++) {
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
  const medianError = medianClockError(runs, links, offsets);
  if (Math.abs(medianError) < MIN_CLOCK_ERROR_MS) return offsets;

  // A run that its messages do not date was placed by its own clock, and must not be shifted with the others.
  const reference = links.findIndex(({ size }) => size > 0);
  const correctedRuns = runs.with(reference, { ...runs[reference], began: offsets[reference] + medianError });
  const corrected = new ClockAligner(correctedRuns, links).align();
  const shifted = offsets.map((offset) => offset + medianError);
  return shifted.every((offset, i) => Math.abs(offset - corrected[i]) < THRESHOLDS.lateTickMs) ? shifted : corrected;
}

/** How far the nodes' wall clocks are ahead of the shared clock. Only a first run that has exchanged messages counts. */
function medianClockError(
  runs: readonly UnalignedRun[],
  links: readonly ReadonlyMap<number, LinkDelay>[],
  offsets: readonly number[],
): number {
  const errors = runs.flatMap(({ began, previous }, i) => {
    const counts = previous === null && links[i].size > 0;
    return counts && began !== null ? [began - offsets[i]] : [];
  });
  return errors.sort((a, b) => a - b)[Math.floor((errors.length - 1) / 2)] ?? 0;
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
