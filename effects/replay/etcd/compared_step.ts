/**
 * A step's result paired with its recorded counterpart.
 *
 * @module
 */
import type { Node } from "../../../core/mod.ts";
import type { ExpectedState } from "./expected.ts";
import type { RecordedDelta } from "./recorded_state.ts";
import type { RunCache } from "./run_cache.ts";

/** A node after a step, and the recorded state to compare it with. */
export interface ComparedStep {
  /** The node before the step, which matches the previous recorded state. Absent if there was no step. */
  readonly before: Node | undefined;
  readonly after: Node;
  /** The recorded state after the step. */
  readonly expected: ExpectedState;
  /** The recorded delta. */
  readonly set: RecordedDelta;
  /** The randomized election timeouts that etcd chose in this step, if any. */
  readonly drew: readonly number[];
  readonly cache: RunCache;
}
