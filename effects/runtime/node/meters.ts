/**
 * Latency hooks for a node's disk and state machine.
 *
 * @module
 */

/** Receives latencies in milliseconds, for example to fill histograms. */
export interface Meters {
  /** Called after each fsync of the log. */
  sync(ms: number): void;
  /** Called after each batch that the state machine applies. */
  apply(ms: number): void;
}
