// Whether a member may declare the newest version of its machine. Every member runs its own `migrate` at the switch, and
// two builds of one version can differ, so each first rehearses it on its own state. A faulty release therefore halts at
// its first node, which goes on serving the version in force.
import type { Option } from "fp-ts/lib/Option.js";
import { O } from "../fp_ts.ts";

/** Commands may repair the data on which `migrate` has failed, and a collection may free the heap. */
const RETRY_MS = 10_000;

/** A slow rehearsal is repeated less often, so that it takes at most one part in this many of the time. */
const RETRY_FACTOR = 100;

export type Rehearsal =
  | { readonly type: "Pending" }
  /** It has run on the state at `index`. */
  | { readonly type: "Passed"; readonly index: number }
  /** `index` is that of the first failure in a row. */
  | { readonly type: "Failed"; readonly index: number; readonly reason: string; readonly retryAt: number };

export const PENDING: Rehearsal = { type: "Pending" };

/** A rehearsal that has ended, or a failed trial of the leader. */
export interface Outcome {
  readonly index: number;
  readonly failure: Option<string>;
  readonly durationMs: number;
  readonly now: number;
}

export function afterOutcome(rehearsal: Rehearsal, { durationMs, failure, index, now }: Outcome): Rehearsal {
  if (O.isNone(failure)) return { type: "Passed", index };
  return {
    type: "Failed",
    index: rehearsal.type === "Failed" ? rehearsal.index : index,
    reason: failure.value,
    retryAt: now + Math.max(RETRY_MS, RETRY_FACTOR * durationMs),
  };
}

/**
 * Withdraws a pass if a peer has failed on a later state. This member may have the same faulty code, and must not count
 * as ready when that peer gets a fix.
 */
export function afterPeerFailures(rehearsal: Rehearsal, indexes: readonly number[]): Rehearsal {
  return rehearsal.type === "Passed" && indexes.some((index) => index > rehearsal.index) ? PENDING : rehearsal;
}

/** A member rehearses only once it has caught up, and has also reached the states on which its peers have failed. */
export function isRehearsalDue(rehearsal: Rehearsal, isCaughtUp: boolean, now: number): boolean {
  return isCaughtUp && (rehearsal.type === "Pending" || (rehearsal.type === "Failed" && now >= rehearsal.retryAt));
}
