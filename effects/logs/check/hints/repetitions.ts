// How often a sign of stalled replication must repeat before it becomes a hint. Message loss produces each sign now and
// then, so the thresholds depend on whether the run is already known to have a problem.
import { FORMATS } from "../../events/format_traits.ts";
import { hasFailed, type NumberedGroup } from "./hint.ts";

/** The number of repetitions that a hint needs. A failed test is known to have a problem, so fewer are enough. */
export const MIN_REPETITIONS = {
  failedTest: 3,
  /** For rejections, snapshots and idle heartbeats, in any other run. */
  retries: 8,
  /** For missing answers and missing commits, in any other run. */
  waits: 12,
};

/** The failed calls or fruitless responses that show an outage. `slow` applies where each one stands for a long wait. */
export const MIN_OUTAGE_SIGNS = { slow: 5, other: 20 };

export function minRepetitions(group: NumberedGroup, kind: "retries" | "waits"): number {
  return hasFailed(group) ? MIN_REPETITIONS.failedTest : MIN_REPETITIONS[kind];
}

/**
 * Whether the log is of an implementation in the style of the Raft paper. Such a leader need not retry or announce a
 * commit before its next heartbeat.
 */
export function waitsForHeartbeat({ format }: NumberedGroup): boolean {
  return FORMATS[format].hasWholeCalls === true;
}
