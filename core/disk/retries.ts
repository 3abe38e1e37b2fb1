// How long a node waits before it repeats an attempt to make, offer or load a snapshot.

/** The delay after the state machine has failed to produce a snapshot. */
export const FAILED_SNAPSHOT_DELAY_MS = 60_000;

/** The delay after a snapshot file has not fitted on this node's disk, or a stream has failed. */
export const NO_ROOM_DELAY_MS = 5_000;

/** A stream keeps the state machine from discarding old data, so it is closed when nobody has read it for this long. */
export const MAX_STREAM_IDLE_MS = 60_000;

const FIRST_LOAD_DELAY_MS = 60_000;
const MAX_LOAD_DELAY_MS = 60 * 60_000;

/** How long a node without room waits to attempt a snapshot again. Each attempt may cost a whole transfer. */
export function retryDelayMs(earlierRetries: number): number {
  return Math.min(FIRST_LOAD_DELAY_MS * 2 ** earlierRetries, MAX_LOAD_DELAY_MS);
}

/** The first delay is short, because a member also declines while it deletes its outdated state. */
const FIRST_OFFER_DELAY_MS = 250;
const MAX_OFFER_DELAY_MS = 5 * 60_000;

/** Each offer may cost a new snapshot, so the delay grows until the leader makes them at about 1 MB/s. */
const OFFERED_BYTES_PER_MS = 1_000;

/** How long a leader waits to offer a snapshot of `size` bytes again to a member without room. */
export function offerDelayMs(earlierFailures: number, size: number): number {
  const limitMs = Math.min(Math.max(NO_ROOM_DELAY_MS, size / OFFERED_BYTES_PER_MS), MAX_OFFER_DELAY_MS);
  return Math.min(FIRST_OFFER_DELAY_MS * 2 ** earlierFailures, limitMs);
}

const MIN_REMAKE_DELAY_MS = 60_000;
const REMADE_BYTES_PER_MS = 100;

/** How long a leader offers one file of `size` bytes to a member without room, if it cannot measure its state. */
export function remakeDelayMs(size: number): number {
  return Math.max(MIN_REMAKE_DELAY_MS, size / REMADE_BYTES_PER_MS);
}
