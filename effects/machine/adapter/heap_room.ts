// Estimates whether the heap has room for the copies of a state that a migration makes.
import { type HeapUsage, heapUsage, RAISE_HEAP } from "../../base/platform/heap.ts";

/** What all copies of a rehearsal take together, for each value of the state. They share its strings. */
const HEAP_BYTES_PER_VALUE = 120;
/** That is too much for a state of many numbers, so the need is also limited to this multiple of the heap in use. */
const HEAP_FACTOR = 3;
/** The collector gives up before the heap is full. */
const USABLE_HEAP_SHARE = 0.9;
/** A smaller state needs no more room than an ordinary request, however full the program has made the heap. */
const MIN_CHECKED_VALUES = 10_000;

/** Throws if the heap has no room to migrate a state with this many values. */
export type RoomCheck = (values: number) => void;

export class HeapRoom {
  /** The usage includes garbage, above all that of the last trial, so the lowest reading is the best one. */
  #lowestBytes = Infinity;

  /** Call before the first copy of a migration. */
  newCheck({ limitBytes, usedBytes }: HeapUsage = heapUsage()): RoomCheck {
    const liveBytes = Math.min(this.#lowestBytes, usedBytes);
    this.#lowestBytes = liveBytes;
    return (values) => {
      const neededBytes = Math.min(values * HEAP_BYTES_PER_VALUE, HEAP_FACTOR * liveBytes);
      if (values < MIN_CHECKED_VALUES || liveBytes + neededBytes <= USABLE_HEAP_SHARE * limitBytes) return;
      const limit = `${Math.round(limitBytes / 2 ** 20)} MiB`;
      throw new RangeError(`the heap of ${limit} has no room for copies of the state. Raise its limit, ${RAISE_HEAP}`);
    };
  }
}
