// Remembers the log time at each index that a watcher can still read. The time changes only at an entry with a timestamp,
// so only those entries are listed.

export interface TimePoint {
  readonly index: number;
  readonly time: number;
}

export class LogTimes {
  /** In ascending order. It is never empty. */
  readonly #points: TimePoint[];

  constructor(start: TimePoint) {
    this.#points = [start];
  }

  get latest(): number {
    return this.#points[this.#points.length - 1].time;
  }

  /** Adds a later point. The times before `oldestNeeded` may be forgotten. */
  add(point: TimePoint, oldestNeeded: number): void {
    this.#points.push(point);
    // Splicing takes linear time, so it waits until half of the points are obsolete.
    const half = this.#points.length >> 1;
    if (this.#points[half].index <= oldestNeeded) this.#points.splice(0, half);
  }

  /** A binary search for the last point at or before `index`. */
  at(index: number): number {
    let low = 0;
    let high = this.#points.length - 1;
    while (low < high) {
      const middle = Math.ceil((low + high) / 2);
      if (this.#points[middle].index <= index) low = middle;
      else high = middle - 1;
    }
    return this.#points[low].time;
  }
}
