/**
 * Latency histograms.
 *
 * @module
 */

/** The default bucket bounds in seconds, from a local read to a request that waited for an election. */
export const DEFAULT_BUCKETS: readonly number[] = [
  0.0001,
  0.00025,
  0.0005,
  0.001,
  0.0025,
  0.005,
  0.01,
  0.025,
  0.05,
  0.1,
  0.25,
  0.5,
  1,
  2.5,
  5,
  10,
];

/** Counts observations in fixed buckets. */
export class Histogram {
  /** The inclusive upper bounds of the buckets, in ascending order. */
  readonly bounds: readonly number[];
  readonly #counts: number[];
  #sum = 0;
  #count = 0;

  /** Creates an empty histogram. */
  constructor(bounds: readonly number[] = DEFAULT_BUCKETS) {
    this.bounds = bounds;
    this.#counts = new Array(bounds.length).fill(0);
  }

  /** The count per bucket, not cumulative. Values above the last bound appear only in `count`. */
  get counts(): readonly number[] {
    return this.#counts;
  }

  /** The sum of all observations. */
  get sum(): number {
    return this.#sum;
  }

  /** The number of all observations. */
  get count(): number {
    return this.#count;
  }

  /** Adds an observation. */
  observe(value: number): void {
    this.#sum += value;
    this.#count++;
    const { bounds } = this;
    for (let i = 0; i < bounds.length; i++) {
      if (value <= bounds[i]) {
        this.#counts[i]++;
        return;
      }
    }
  }
}
