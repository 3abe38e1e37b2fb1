// Waiting in real time. A test waits for a condition, because a fixed sleep is too short on a busy machine and wasted on
// an idle one.
import { setTimeout as delay } from "node:timers/promises";

/** Generous enough for a busy machine. A test that passes never waits this long. */
const TIMEOUT_MS = 90_000;

/** The pause between attempts doubles up to this, so that a short wait ends soon and a long one costs little. */
const MAX_PAUSE_MS = 100;

export interface WaitOptions {
  /** Set it only if the deadline is what the test checks. Default: 90,000. */
  readonly timeoutMs?: number;
  /** Raise it if each attempt is expensive, such as one that starts a process. Default: 100. */
  readonly maxPauseMs?: number;
  /** Returns text for the failure's message, such as the output of a process. */
  readonly details?: () => string | Promise<string>;
}

/**
 * Calls `condition` until it returns something other than false, null or undefined, and returns that. An exception ends
 * the wait. `what` completes the sentence "Timed out waiting for …".
 */
export async function waitFor<A>(
  what: string,
  condition: () => A | Promise<A>,
  { details, maxPauseMs = MAX_PAUSE_MS, timeoutMs = TIMEOUT_MS }: WaitOptions = {},
): Promise<Exclude<A, false | null | undefined>> {
  const deadline = performance.now() + timeoutMs;
  for (let pauseMs = 1;; pauseMs = Math.min(2 * pauseMs, maxPauseMs)) {
    const value = await condition();
    if (isMet(value)) return value;
    if (performance.now() >= deadline) {
      throw new Error(`Timed out waiting for ${what}, after ${timeoutMs} ms.\n${await details?.() ?? ""}`.trimEnd());
    }
    await delay(pauseMs);
  }
}

function isMet<A>(value: A): value is Exclude<A, false | null | undefined> {
  return value !== false && value !== null && value !== undefined;
}
