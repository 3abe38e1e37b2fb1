// Measures how much one call adds to the store while a disk is nearly full, so that a call that exceeds its
// `DiskAllowance` can be rolled back.
//
// "Growth" is the change in the size of the rows, and "footprint" the most disk space that this change can take. An
// allowance covers all calls in the current and the previous period of log time, so their total is replicated state.
//
// The figures come from the sizes of rows, never from a disk, so every replica decides alike. Changing a constant here
// changes the meaning of log entries and needs a new cluster version.
import { NO_BYTES } from "../../../core/entry.ts";
import type { DiskAllowance } from "../engine/call.ts";
import { AllowanceExceeded } from "../engine/errors.ts";
import { readUint48, UINT48, withUint48 } from "../engine/words.ts";
import type { Meter } from "./journal.ts";
import type { KeySpace } from "./key_space.ts";
import type { Pages } from "./pages.ts";
import { leaf } from "./page.ts";

/** The most that a call may add from `smallGrowthBytes`. BullMQ adds less to pause a queue, and more to take a job. */
const MAX_SMALL_GROWTH = 256;

/** The reserved page of the system family that holds the `Usage`, as three 48-bit integers. */
const USAGE_PAGE = 18;
const PERIOD_MS = 1_000;

/** The most disk space that a row takes. In SQLite, a row of 2 KiB can have an overflow page of 8 KiB to itself. */
function footprintOf(size: number): number {
  return size + Math.min(3 * size, 8 << 10);
}

/** The footprint that calls have added in the period with this number, and in the one before it. */
interface Usage {
  readonly period: number;
  readonly latest: number;
  readonly previous: number;
}

/** Reads the stored usage, as seen from `period`. */
function readUsage(system: Pages, period: number): Usage {
  const page = system.get(USAGE_PAGE);
  const bytes = page.isLeaf ? page.items.at(0)?.value : undefined;
  const [storedPeriod, latest, previous] = [0, 1, 2].map((i) => bytes ? readUint48(bytes.subarray(i * UINT48)) : 0);
  if (storedPeriod === period) return { period, latest, previous };
  return { period, latest: 0, previous: storedPeriod === period - 1 ? latest : 0 };
}

function writeUsage(system: Pages, { period, latest, previous }: Usage): void {
  const value = withUint48(period, withUint48(latest, withUint48(previous)));
  system.put(USAGE_PAGE, leaf([{ key: NO_BYTES, value }]));
}

export class GrowthMeter implements Meter {
  readonly #allowance: DiskAllowance;
  readonly #elements: Pages;
  readonly #system: Pages;
  readonly #period: number;
  /** What earlier calls have added in this period and the previous one. */
  readonly #used: number;
  /** The previous period's part of that. */
  readonly #carried: number;
  /** The latest size of each row that the call has written. */
  readonly #written = new Map<string | number, number>();
  /** The subtrees that the call has discarded. Later entries delete their pages. */
  readonly #discarded: number[] = [];
  /** The change in the size of the rows, and in the disk space that they may take. */
  #growth = 0;
  #footprint = 0;
  /** The footprint of the registry entries that the call has added. */
  #cached = 0;
  #maxGrowth = Infinity;

  constructor(allowance: DiskAllowance, { elements, registries: { pages: system }, time }: KeySpace) {
    this.#allowance = allowance;
    this.#elements = elements;
    this.#system = system;
    this.#period = Math.floor(time / PERIOD_MS);
    const { latest, previous } = readUsage(system, this.#period);
    this.#carried = previous;
    this.#used = previous + latest;
  }

  changed(row: string | number, before: number, after: number): void {
    this.#growth += after - before;
    this.#footprint += footprintOf(after) - footprintOf(before);
    this.#written.set(row, after);
  }

  discarded(page: number): void {
    this.#discarded.push(page);
  }

  mayCache(bytes: number): boolean {
    const fits = this.#used + this.#cached + footprintOf(bytes) <= this.#allowance.growthBytes;
    if (fits) this.#cached += footprintOf(bytes);
    return fits;
  }

  requireSmall(): void {
    this.#maxGrowth = MAX_SMALL_GROWTH;
  }

  /** Counts the growth of the finished call. Throws `AllowanceExceeded` if the call must be rolled back. */
  settle(): void {
    const { growthBytes, prepaidBytes, smallGrowthBytes, writeBytes } = this.#allowance;
    if (this.#written.values().reduce((sum, size) => sum + size, 0) > writeBytes) {
      throw new AllowanceExceeded("the request would rewrite too much data at once");
    }
    this.#creditDiscardedPages();

    const growth = this.#growth;
    const footprint = this.#footprint;
    // A delete must pass even if it leaves its pages less well filled.
    const charged = growth > 0 && footprint > 0 ? Math.max(0, footprint - prepaidBytes) : Math.min(0, footprint);
    const limit = growthBytes + (growth <= MAX_SMALL_GROWTH ? smallGrowthBytes : 0);
    if (growth > this.#maxGrowth || (charged > 0 && this.#used + charged > limit)) {
      throw new AllowanceExceeded("the request would add data");
    }

    const used = Math.max(0, this.#used + this.#cached + charged);
    if (used === this.#used) return;
    const previous = Math.min(this.#carried, used);
    writeUsage(this.#system, { period: this.#period, latest: used - previous, previous });
  }

  /** Subtracts the pages that later entries will delete. It reads only as many as it takes to offset the growth. */
  #creditDiscardedPages(): void {
    for (const size of this.#elements.sizesBelow(this.#discarded)) {
      if (this.#growth <= 0 && this.#footprint <= 0) break;
      this.#growth -= size;
      this.#footprint -= footprintOf(size);
    }
  }
}
