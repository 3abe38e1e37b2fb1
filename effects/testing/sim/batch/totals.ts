// Adds up the results of a batch of seeds as they arrive, for the summary that `simulate` prints at the end.
import type { FailedOutcome, Tally } from "../observe/outcome.ts";
import type { SeedRange } from "../plan/seeds.ts";
import { addTallies, emptyTally } from "../observe/tally.ts";
import type { SeedResult } from "./job.ts";

export class BatchTotals {
  tally: Tally = emptyTally();
  /** The runs that failed, in the order of their seeds. */
  readonly failed: FailedOutcome[] = [];
  readonly #ranges: SeedRange[] = [];

  /** The seeds that were run, with consecutive ones merged into a range. */
  get ranges(): readonly SeedRange[] {
    return this.#ranges;
  }

  /** Adds the result of the next seed. */
  add({ seed, outcome }: SeedResult): void {
    this.tally = addTallies(this.tally, outcome.tally);
    const { failure } = outcome;
    if (failure !== null) this.failed.push({ ...outcome, failure });
    const last = this.#ranges.at(-1);
    if (last?.to === seed - 1) this.#ranges[this.#ranges.length - 1] = { from: last.from, to: seed };
    else this.#ranges.push({ from: seed, to: seed });
  }
}
