// Tracing hooks for a proposal on the node that received it. Without a tracer, each hook costs one check and no
// allocation:
//
// ```
// const trace = tracer?.proposal();       // in `propose`, synchronously
// trace?.forwarded(leader);               // on a follower
// trace?.appended(index, term);           // the log position is known
// trace?.committed();                     // the entry is in an `Apply`
// trace?.applied();                       // the state machine has returned the reply
// trace?.failed("NoLeader");              // or the proposal is rejected, timed out, or unknown
// ```
import type { NodeId } from "../../../core/entry.ts";

/** The trace of one proposal. Stages may be skipped, and calls after `applied` or `failed` are ignored. */
export interface ProposalTrace {
  /** The proposal was forwarded to the leader `to`. */
  forwarded(to: NodeId): void;
  /** The leader appended the entry to its log. */
  appended(index: number, term: number): void;
  /** The entry was committed. */
  committed(): void;
  /** The entry was applied. Ends the trace. */
  applied(): void;
  /** The proposal failed or its outcome is unknown. `reason` is the rejection reason or error type. Ends the trace. */
  failed(reason: string): void;
}

/**
 * Traces a node's proposals.
 *
 * @category Logging and tracing
 */
export interface NodeTracer {
  /** Starts a trace as a child of the active span. Returns undefined if it is not sampled. */
  proposal(): ProposalTrace | undefined;
}
