// The time limit that all liveness checks share.
import type { SimWorld } from "../workload.ts";

/** The time allowed for a liveness condition, in election timeouts. */
const LIVENESS_TIMEOUTS = 60;

/** Added to the limit for delays that do not scale with the election timeout, such as reconnecting. */
const SLACK_MS = 2_000;

/** Polls `condition` and returns whether it became true within the limit plus `extraMs`. */
export async function eventually(
  world: Pick<SimWorld<unknown, unknown, unknown, unknown>, "clock" | "plan" | "sleep">,
  condition: () => boolean | Promise<boolean>,
  extraMs = 0,
): Promise<boolean> {
  const { clock, plan } = world;
  const deadline = clock.now() + LIVENESS_TIMEOUTS * plan.electionMs + SLACK_MS + extraMs;
  while (!await condition()) {
    if (clock.now() > deadline) return false;
    await world.sleep(plan.heartbeatMs);
  }
  return true;
}
