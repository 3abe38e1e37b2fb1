// Binary search in ascending sequences.

/** Counts the values that are at most `limit`. `at` returns the value at an index. */
export function countUpTo(length: number, at: (index: number) => number, limit: number): number {
  let low = 0;
  let high = length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (at(middle) <= limit) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** The index of the last value that is at most `limit`, or 0 if there is none. */
export function lastUpTo(length: number, at: (index: number) => number, limit: number): number {
  return Math.max(0, countUpTo(length, at, limit) - 1);
}
