/**
 * A step's result paired with its recorded counterpart.
 *
 * @module
 */
import type { Node } from "../../../core/mod.ts";
import type { ExpectedState } from "./expected.ts";
import type { RecordedDelta } from "./recorded_state.ts";
import type { RunCache } from "./run_cache.ts";

/** A node after a step, and what it is compared with. */
export interface ComparedStep {
  /** The node before the step, which equals the state recorded before; none where there was no step. */
  readonly before: Node | undefined;
  readonly after: Node;
  /** The state recorded after. */
  readonly expected: ExpectedState;
  /** The recorded delta. */
  readonly set: RecordedDelta;
  /** The election timeouts that were drawn, if any. */
  readonly drew: readonly number[];
  readonly cache: RunCache;
}
