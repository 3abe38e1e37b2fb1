// The result of a fault-injection trial.
import type { Verdict } from "../../../effects/testing/history/linearizable.ts";
import type { Operation, OperationName } from "../../../effects/testing/history/operation.ts";
import type { FaultName } from "../../../effects/testing/trials/faults.ts";

/** The number of requests by outcome. */
export interface OutcomeCounts {
  ok: number;
  /** Requests that certainly had no effect. */
  failed: number;
  unknown: number;
}

export interface TrialReport {
  readonly seed: number;
  readonly nodes: number;
  readonly clients: number;
  /** The number of completed rounds of faults and recovery. */
  readonly rounds: number;
  readonly elapsedMs: number;
  /** The number of injected faults of each kind. */
  readonly faults: Readonly<Record<FaultName, number>>;
  readonly operations: Readonly<Record<OperationName, OutcomeCounts>>;
  /** The longest time from healing to an elected leader, in milliseconds. */
  readonly leaderAfterMs: number;
  /** The linearizability verdict of the last round. */
  readonly verdict: Verdict["type"];
  /** The number of single-key histories checked. */
  readonly keys: number;
  /** The number of acknowledged writes checked for durability. */
  readonly acknowledged: number;
  /** Failure messages. Empty if the trial passed. */
  readonly failures: readonly string[];
  /** The history of the failed round. */
  readonly history: readonly Operation[];
}

export function hasPassed({ failures, verdict }: TrialReport): boolean {
  return failures.length === 0 && verdict === "Linearizable";
}

export function emptyOutcomeCounts(): Record<OperationName, OutcomeCounts> {
  const none = (): OutcomeCounts => ({ ok: 0, failed: 0, unknown: 0 });
  return { get: none(), put: none(), append: none(), cas: none(), delete: none(), incr: none() };
}

export function countOperations(counts: Record<OperationName, OutcomeCounts>, operations: readonly Operation[]): void {
  for (const { op, ok } of operations) counts[op][ok === null ? "unknown" : ok ? "ok" : "failed"]++;
}
