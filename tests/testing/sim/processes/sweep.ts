// Runs many seeds of a scenario, and counts their failures and excuses.
import type { Failure } from "../../../../effects/testing/sim/observe/outcome.ts";

/** Injected faults that the limits in docs/reference/forming.md exclude from a guarantee. */
export type Excuse =
  | "half of the processes were lost"
  | "a lost process of an earlier release got no replacement"
  | "founders started empty while every survivor was silent"
  | "a founder was lost during the first start"
  | "an old copy of a sole voter started";

export interface Outcome {
  readonly failure: Failure | null;
  /** The limits that the faults exceeded, whether or not the cluster came to harm. */
  readonly excuses: readonly Excuse[];
}

export class Sweep {
  seeds = 0;
  /** How many seeds had at least one excuse. */
  excused = 0;
  readonly failures: string[] = [];
  readonly #counts = new Map<Excuse, number>();

  /** Runs the seeds from 1 to `count`. */
  static async of(count: number, run: (seed: number) => Promise<Outcome>): Promise<Sweep> {
    const sweep = new Sweep();
    for (let seed = 1; seed <= count; seed++) sweep.add(seed, await run(seed));
    return sweep;
  }

  add(seed: number, { excuses, failure }: Outcome): void {
    this.seeds++;
    if (excuses.length > 0) this.excused++;
    for (const excuse of excuses) this.#counts.set(excuse, (this.#counts.get(excuse) ?? 0) + 1);
    if (failure === null) return;
    this.failures.push(`seed ${seed}, at ${Math.round(failure.at)} ms: ${failure.check}: ${failure.sentence}`);
  }

  get summary(): string {
    return [
      `${this.failures.length} of ${this.seeds} seeds failed, and ${this.excused} had faults beyond a limit.`,
      ...[...this.#counts].map(([excuse, count]) => `  ${count}: ${excuse}`),
    ].join("\n");
  }
}
