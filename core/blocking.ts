// What a long election timeout means. Programs choose one so that they may block their event loops, and it should cost
// them only the time to notice silence. Every wait that has another cause stays as short as with the default timeout.
import type { Node } from "./node.ts";

/** The default election timeout of a running node. */
const DEFAULT_ELECTION_MS = 1_000;

/** A shorter timeout is taken to allow for slow links or disks, which all waits must allow for too. */
const MIN_LONG_TIMEOUT_MS = 10_000;

/** A block is measured between two probes or ticks, so it can appear this much longer than it is. */
const MEASURING_MARGIN_MS = 2_000;

export function isLongTimeout(electionMs: number): boolean {
  return electionMs >= MIN_LONG_TIMEOUT_MS;
}

/** The longest delay that is no fault, because a process may block for half of a long timeout. Otherwise 0. */
export function toleratedDelayMs(electionMs: number): number {
  return isLongTimeout(electionMs) ? electionMs / 2 + MEASURING_MARGIN_MS : 0;
}

/** This much of each tolerated block counts as awake, so that time passes even in a process that always blocks. */
const AWAKE_PER_BLOCK_MS = 100;

/** The part of this process's own tolerated block that counts toward no wait, such as that for a silent member. */
export function pausedPartMs(blockMs: number): number {
  return blockMs - AWAKE_PER_BLOCK_MS;
}

/** The timeout of a wait that need not allow for a blocked process. */
export function shortTimeoutMs(electionMs: number): number {
  return isLongTimeout(electionMs) ? DEFAULT_ELECTION_MS : electionMs;
}

/** Scales ticks of a long timeout down to the default one. The promise shows how long a timeout is in milliseconds. */
export function shortTicks({ election: { status }, options: { promiseMs = 0 } }: Node, ticks: number): number {
  const isLong = status.hasLongTimeout === true && promiseMs > DEFAULT_ELECTION_MS;
  return isLong ? Math.round(ticks * DEFAULT_ELECTION_MS / promiseMs) : ticks;
}

/** A process reports an outage after this many election timeouts without a leader, and at least ten seconds. */
const OUTAGE_TIMEOUTS = 10;

/** With a long timeout, this many suffice, because an election starts within two. */
const LONG_OUTAGE_TIMEOUTS = 3;

/** How long a process is without a leader before it reports an outage, or stops because it was excluded. */
export function outageMs(electionMs: number): number {
  const timeouts = isLongTimeout(electionMs) ? LONG_OUTAGE_TIMEOUTS : OUTAGE_TIMEOUTS;
  return timeouts * Math.max(DEFAULT_ELECTION_MS, electionMs);
}

/** Enough for a redial, a handshake and a change of members. */
const MAX_RESPITE_MS = 3_000;

/**
 * For how long a leader needs its event loop after a block. A short time renews the lease, and shows whether the cluster
 * `isUnsettled`: whether a process is joining, leaving, lagging or down. The shares bound what the job loses.
 */
export function respiteMs(blockMs: number, isUnsettled: boolean): number {
  return Math.min(MAX_RESPITE_MS, blockMs / (isUnsettled ? 4 : 20));
}
