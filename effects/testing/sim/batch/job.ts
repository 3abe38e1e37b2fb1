// The messages between the `simulate` command and its workers. A worker receives one `Job` and then one seed at a time,
// and answers each seed with a `WorkerReply`.
import type { PlanOptions } from "../plan/make_plan.ts";
import type { RunOutcome } from "../observe/outcome.ts";

/** The first message to a worker. */
export interface Job {
  /** The module that exports the application, or null for RaftKV. */
  readonly subject: string | null;
  readonly plan: PlanOptions;
  /** Whether to return client histories. */
  readonly histories: boolean;
}

export interface SeedResult {
  readonly seed: number;
  readonly outcome: RunOutcome;
  /** The client history as JSON Lines, or empty if it was not requested. */
  readonly history: string;
}

/** A worker's result for one seed. */
export type WorkerReply =
  | { readonly type: "Ran"; readonly result: SeedResult }
  | { readonly type: "Broken"; readonly message: string };
