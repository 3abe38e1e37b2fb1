// A plan fully determines a run. Removing events from it gives a smaller, still deterministic run.
import type { PlannedEvent } from "../../trials/events.ts";
import type { Faults } from "../../trials/faults.ts";

/** The size, settings and fault schedule of one run. */
export interface Plan {
  /** The seed of all random choices that the plan leaves open. */
  readonly seed: number;
  /** The number of initial members, with IDs 1 to `nodes`. */
  readonly nodes: number;
  /** The number of clients. */
  readonly clients: number;
  /** The duration of the fault phase in milliseconds. The cluster must recover afterwards. */
  readonly ms: number;
  /** The election timeout in milliseconds. */
  readonly electionMs: number;
  /** The heartbeat interval in milliseconds. */
  readonly heartbeatMs: number;
  /** Whether lease reads are enabled. */
  readonly leaseReads: boolean;
  /** A node takes a snapshot every `entries` applied entries and retains `keep` entries before it. */
  readonly compaction: { readonly entries: number; readonly keep: number };
  /** The continuous faults: loss, duplication, reordering, latency, drift and retries. Event rates are ignored. */
  readonly faults: Faults;
  /** The scheduled faults, in time order. */
  readonly events: readonly PlannedEvent[];
  /** Whether the lasting phase follows the fault phase. The seed chooses its faults. Default: false. */
  readonly lasting?: boolean;
}

/**
 * Marks a plan of raftfold's own tests, which have stricter checks of membership changes, and narrower excuses. A
 * user's run that has passed in an earlier release must not fail because of them.
 */
export const STRICT_CHANGES: unique symbol = Symbol("raftfold.strictChanges");

/** Marks a plan of raftfold's own tests whose nodes keep the default request timeout, whatever their `electionMs` is. */
export const DEFAULT_REQUEST_TIMEOUT: unique symbol = Symbol("raftfold.defaultRequestTimeout");
