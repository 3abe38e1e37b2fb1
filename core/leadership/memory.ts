/**
 * How long the rules of leadership remember evidence against a node: slowness as a leader, a speed test, an interruption or a
 * failed job. This is longer than the gaps of an intermittent fault, so leadership does not return to the node during a gap.
 *
 * The reducer's probation after a stall is as long. It has its own constant, because recordings depend on it.
 */
export const MEMORY_MS = 60_000;
