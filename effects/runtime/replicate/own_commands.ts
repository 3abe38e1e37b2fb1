// Tells a program's changes from the commands that `replicate` and `runOnLeader` propose by themselves. A cluster that
// holds only the latter may still give way to another one.
import type { Bytes } from "../../../core/entry.ts";

/** How a commit ends if it has neither changes nor idempotency keys, as those of the initial state and the fence do. */
const EMPTY_COMMIT = '"keys":[],"patches":[]}';

/** Takes the encoded command of a job or a store, because a tie-breaker does not know which of them it serves. */
export function isProgramChange(command: Bytes): boolean {
  const text = new TextDecoder().decode(command);
  if (text.startsWith("fence base ")) return false;
  const [, index, count] = /^\{[^\n]*"index":(\d+),"count":(\d+)[^\n]*\n/.exec(text) ?? [];
  // Only the last part of a commit applies it, and a request for a turn has no parts.
  return count === undefined || (Number(index) === Number(count) - 1 && !text.endsWith(EMPTY_COMMIT));
}
