// Keeps a request that a proxy has delayed from being applied after its idempotency key is forgotten.
//
// Suppose that a proxy holds back a command for a minute. The client retries, and the retry is applied. When the first
// request arrives, the cluster has forgotten the key, and would apply the command again. So every request of `connect` says
// when the command was first sent, and a node refuses one that it could apply too late.
//
// The client's clock may be wrong. The refusal therefore has the node's time, which the client adopts before it retries.

/** The query parameter that has the time of the first attempt, in Unix milliseconds. */
export const FIRST_SENT_PARAMETER = "firstSentAt";

/**
 * Retries of a command end this long after its first uncertain attempt. Nodes remember idempotency keys for at least 50
 * seconds, so a retry is always recognized.
 */
export const RETRY_WINDOW_MS = 40_000;

/** A command must be applied this soon after its first attempt. */
const APPLY_WINDOW_MS = 48_000;

/** How far a client's clock may be ahead of the node's. With `APPLY_WINDOW_MS`, this makes the 50 seconds. */
const MAX_AHEAD_MS = 2_000;

/** Whether a node may accept a command that was first sent `ageMs` ago, and that it will try to apply for `timeoutMs`. */
export function isTimely(ageMs: number, timeoutMs: number): boolean {
  return ageMs >= -MAX_AHEAD_MS && ageMs + timeoutMs <= APPLY_WINDOW_MS;
}
