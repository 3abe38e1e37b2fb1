// Collects what `fuzzRaft` reports after its last run: the number of messages, the coverage, and what could not be checked.
import { many } from "../../describe/describe.ts";
import { Coverage } from "./coverage.ts";
import { isScripted } from "./directed/scripts.ts";
import type { Run } from "./run.ts";

/** Sums up the runs that have passed. The first `seeds` of them are those that the user has asked for. */
export class PassedRuns {
  count = 0;
  /** The number of messages in the listed seeds. */
  messages = 0;
  readonly coverage = new Coverage();
  readonly #listedGaps: string[] = [];
  readonly #addedGaps: string[] = [];

  constructor(readonly seeds: number) {}

  /** `gap` says why some rules were not checked in this run. */
  add(seed: number, run: Run, gap: string | null): void {
    const isListed = this.count < this.seeds;
    // Users' tests assert that `unchecked` is empty, so a schedule that a later release adds must not fill it.
    if (gap !== null && !isListed && isScripted(seed)) this.coverage.addPartialCheck(seed);
    else if (gap !== null) (isListed ? this.#listedGaps : this.#addedGaps).push(`first in seed ${seed}: ${gap}`);
    if (isListed) this.messages += run.cluster.network.sent;
    this.coverage.add(run);
    this.count++;
  }

  describeFirstGap(): string | null {
    return describeGaps(this.#listedGaps, `${this.seeds} seeds`) ??
      describeGaps(this.#addedGaps, many(this.coverage.directedRuns, "directed schedule"));
  }
}

function describeGaps(gaps: readonly string[], runs: string): string | null {
  return gaps.length === 0 ? null : `In ${gaps.length} of ${runs}, ${gaps[0]}`;
}
