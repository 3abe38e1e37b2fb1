// Matches the sends and receipts of identical messages by time. Identical messages are assumed to arrive in order. If some
// were lost, the matching with the lowest total delay is chosen, so one inaccurate timestamp does not affect the result.

/** The range of plausible message delays. */
interface Tolerance {
  /** How long before its send a message may appear to arrive, due to clock error. */
  readonly early: number;
  /** The delay above which a message counts as lost, if another send can explain the receipt. */
  readonly late: number;
}

type Delay = (receipt: number, send: number) => number;

/** For each receipt, the first and the last send that it may be matched to. `min` is strictly increasing. */
interface Candidates {
  readonly min: Int32Array;
  readonly max: Int32Array;
}

/** The cost factor for negative delays. */
const NEGATIVE_DELAY_COST = 5;

/** The maximum number of sends considered for each receipt. */
const MAX_CANDIDATES = 250;

/**
 * Matches each receipt to a send, preserving order, and returns the send of each receipt. There must be at least as many
 * sends as receipts. `delay` returns the delay that a pair implies.
 */
export function matchByDelay(receiptCount: number, sendCount: number, delay: Delay, tolerance: Tolerance): Int32Array {
  const candidates = candidateRanges(receiptCount, sendCount, delay, tolerance);
  const improvements = findImprovements(candidates, delay);
  // Walk backwards. Each receipt takes its cheapest candidate among those before the send of the next receipt.
  const { max, min } = candidates;
  const sends = new Int32Array(receiptCount);
  let nextSend = sendCount;
  for (let receipt = receiptCount - 1; receipt >= 0; receipt--) {
    const latestAllowed = Math.min(nextSend - 1, max[receipt]);
    nextSend = min[receipt] + improvements[receipt].lastIndexOf(1, latestAllowed - min[receipt]);
    sends[receipt] = nextSend;
  }
  return sends;
}

/**
 * The forward pass of a dynamic program. The cost of a candidate is the lowest total cost of all receipts so far, if this
 * receipt takes it. Returns a flag for each candidate of each receipt: 1 if it is cheaper than all earlier candidates.
 */
function findImprovements({ max, min }: Candidates, delay: Delay): readonly Uint8Array[] {
  const improvements: Uint8Array[] = [];
  /** For each candidate of the previous receipt, the lowest cost of that candidate and all earlier ones. */
  let previous = new Float64Array(0);
  for (let receipt = 0; receipt < min.length; receipt++) {
    const lowest = new Float64Array(max[receipt] - min[receipt] + 1);
    const isImprovement = new Uint8Array(lowest.length);
    for (let i = 0; i < lowest.length; i++) {
      const send = min[receipt] + i;
      // The previous receipt must take an earlier send.
      const costBefore = receipt === 0 ? 0 : previous[Math.min(send - 1, max[receipt - 1]) - min[receipt - 1]];
      const cost = costBefore + costOf(delay(receipt, send));
      const improves = i === 0 || cost < lowest[i - 1];
      isImprovement[i] = Number(improves);
      lowest[i] = improves ? cost : lowest[i - 1];
    }
    improvements.push(isImprovement);
    previous = lowest;
  }
  return improvements;
}

function costOf(delay: number): number {
  return delay < 0 ? -NEGATIVE_DELAY_COST * delay : delay;
}

/** Narrows each receipt's sends to those with a plausible delay. If there is none, the closest send remains. */
function candidateRanges(
  receiptCount: number,
  sendCount: number,
  delay: Delay,
  { early, late }: Tolerance,
): Candidates {
  const min = new Int32Array(receiptCount);
  const max = new Int32Array(receiptCount);
  let low = 0;
  let high = 0;
  for (let receipt = 0; receipt < receiptCount; receipt++) {
    const isPlausible = (send: number): boolean => delay(receipt, send) >= -early && delay(receipt, send) <= late;
    // Each later receipt needs a send of its own.
    const lastSend = sendCount - (receiptCount - receipt);
    while (low < lastSend && !isPlausible(low) && isCloser(delay(receipt, low + 1), delay(receipt, low))) low++;
    high = Math.max(high, low);
    while (high < lastSend && high - low < MAX_CANDIDATES && isPlausible(high + 1)) high++;
    min[receipt] = low;
    max[receipt] = high;
    low++;
  }
  return { min, max };
}

export function isCloser(one: number, other: number): boolean {
  return Math.abs(one) < Math.abs(other);
}
