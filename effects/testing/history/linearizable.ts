// Checks linearizability (Herlihy and Wing): every operation must appear to take effect at one instant between its call
// and its return.
import { groupBy } from "../../base/group_by.ts";
import { type Counterexample, findCounterexample } from "./counterexample.ts";
import type { Operation } from "./operation.ts";
import { search } from "./search.ts";

/** The result of a check. Only `Linearizable` is a success. */
export type Verdict = Linearizable | NotLinearizable | GaveUp;

/** The history is linearizable. */
export interface Linearizable {
  /** The name of the verdict. */
  readonly type: "Linearizable";
  /** The number of operations checked. */
  readonly operations: number;
  /** The number of distinct keys. */
  readonly keys: number;
  /** The number of search steps. */
  readonly steps: number;
}

/** The history is not linearizable. */
export interface NotLinearizable {
  /** The name of the verdict. */
  readonly type: "NotLinearizable";
  /** The conflicting operations. */
  readonly counterexample: Counterexample;
  /** The number of search steps. */
  readonly steps: number;
}

/** The search reached its step limit without a result. */
export interface GaveUp {
  /** The name of the verdict. */
  readonly type: "GaveUp";
  /** The keys that remain undecided. */
  readonly keys: readonly string[];
  /** The number of search steps. */
  readonly steps: number;
}

/** Limits of a check. */
export interface CheckOptions {
  /** The maximum number of search steps per key. Default: 1,000,000. */
  readonly stepLimit?: number;
}

const STEP_LIMIT = 1_000_000;

/** Checks each key separately, which suffices because linearizability is a local property. */
export function checkLinearizable(operations: readonly Operation[], options: CheckOptions = {}): Verdict {
  const limit = options.stepLimit ?? STEP_LIMIT;
  const histories = groupBy(operations, ({ key }) => key);
  const undecided: string[] = [];
  let steps = 0;
  for (const [key, history] of histories) {
    const result = search(history, { limit });
    steps += result.steps;
    if (result.type === "GaveUp") undecided.push(key);
    if (result.type === "Stuck") {
      return { type: "NotLinearizable", counterexample: findCounterexample(history, limit), steps };
    }
  }
  if (undecided.length > 0) return { type: "GaveUp", keys: undecided, steps };
  return { type: "Linearizable", operations: operations.length, keys: histories.size, steps };
}
