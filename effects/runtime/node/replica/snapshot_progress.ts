// Logs how far a node has come with a large snapshot. It serves nothing meanwhile, so these are warnings, which the default
// logger shows.
import type { Clock } from "../../../base/clock/clock.ts";
import type { Logger } from "../../../base/logging/logger.ts";

const INTERVAL_MS = 10_000;

/** If a smaller snapshot takes that long, the cause is a fault, which has an alarm of its own. */
const MIN_BYTES = 64 << 20;

/** Returns a function to call with the number of bytes that are done. */
export function logProgress(
  { clock, logger }: { readonly clock: Pick<Clock, "now">; readonly logger: Logger },
  activity: "loading" | "receiving",
  size: number,
): (done: number) => void {
  let loggedAt = clock.now();
  return (done) => {
    if (size < MIN_BYTES || clock.now() < loggedAt + INTERVAL_MS) return;
    loggedAt = clock.now();
    const fields = { percent: Math.floor(100 * done / size), mib: Math.round(size / 2 ** 20) };
    logger.log("warn", `The node is not ready, because it is ${activity} a snapshot`, fields);
  };
}
