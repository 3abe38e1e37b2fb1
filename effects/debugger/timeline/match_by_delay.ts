// Matches the sends and receipts of identical messages by time. Identical messages are assumed to arrive in order. If some
// were lost, the matching with the lowest total delay is chosen, so one inaccurate timestamp does not affect the result.

/** The range of plausible message delays. */
interface Tolerance {
  /** How long before its send a message may appear to arrive, due to clock error. */
  readonly early: number;
  /** The delay above which a message counts as lost, if another send can explain the receipt. */
  readonly late: number;
}

/** The cost factor for negative delays. */
const NEGATIVE_DELAY_COST = 5;

/** The maximum number of sends considered for each receipt. */
const MAX_CANDIDATES = 250;

/**
 * Matches each of `fewer` events to one of `more` events, preserving order. `delay` returns the message delay that a
 * pair of positions implies.
 */
export function matchByDelay(
  fewer: number,
  more: number,
  delay: (left: number, right: number) => number,
  { early, late }: Tolerance,
): Int32Array {
  const pairs = new Int32Array(fewer);
  const [min, max] = candidateRanges(fewer, more, delay, { early, late });
  // Dynamic programming: `sums` holds the lowest total cost up to each candidate, and `isBest` marks where it improved.
  const isBest: Uint8Array[] = [];
  let sums = new Float64Array(0);
  for (let i = 0; i < fewer; i++) {
    const width = max[i] - min[i] + 1;
    const best = new Float64Array(width);
    const isImprovement = new Uint8Array(width);
    for (let at = 0; at < width; at++) {
      const before = i === 0 ? 0 : sums[Math.min(min[i] + at - 1 - min[i - 1], sums.length - 1)];
      const took = delay(i, min[i] + at);
      const sum = before + (took < 0 ? -NEGATIVE_DELAY_COST * took : took);
      isImprovement[at] = at === 0 || sum < best[at - 1] ? 1 : 0;
      best[at] = isImprovement[at] === 1 ? sum : best[at - 1];
    }
    isBest.push(isImprovement);
    sums = best;
  }
  let limit = more;
  for (let i = fewer - 1; i >= 0; i--) {
    let at = Math.min(limit - 1, max[i]) - min[i];
    while (isBest[i][at] === 0) at--;
    limit = min[i] + at;
    pairs[i] = limit;
  }
  return pairs;
}

/** The range of candidates among `more` for each of `fewer`. */
function candidateRanges(
  fewer: number,
  more: number,
  delay: (left: number, right: number) => number,
  { early, late }: Tolerance,
): readonly [min: Int32Array, max: Int32Array] {
  const min = new Int32Array(fewer);
  const max = new Int32Array(fewer);
  const spare = more - fewer;
  for (let i = 0, low = 0, high = 0; i < fewer; i++) {
    const isPlausible = (at: number): boolean => delay(i, at) >= -early && delay(i, at) <= late;
    low = Math.max(low, i);
    while (low < i + spare && !isPlausible(low) && isCloser(delay(i, low + 1), delay(i, low))) low++;
    high = Math.max(high, low);
    while (high < i + spare && high - low < MAX_CANDIDATES && isPlausible(high + 1)) high++;
    min[i] = low;
    max[i] = high;
    low++;
  }
  return [min, max];
}

export function isCloser(one: number, other: number): boolean {
  return Math.abs(one) < Math.abs(other);
}
