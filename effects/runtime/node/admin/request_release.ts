// Carries out `release` on any node. The node declares the request to its peers (`core/releases/hold.ts`), and waits until it
// has applied the switch.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { wait } from "../../../base/clock/clock.ts";
import type { ProposeError, RequestOptions } from "../contract/raft_node.ts";
import type { Releases } from "../releases/releases.ts";
import type { Reads } from "../requests/reads.ts";
import type { Requests } from "../requests/requests.ts";
import { deadlineOf, type NodeContext } from "../state/engine.ts";

interface ReleaseParts extends NodeContext {
  readonly reads: Pick<Reads, "ready">;
  readonly releases: Releases | undefined;
  readonly requests: Requests;
}

const NO_VERSIONS = "This node's machine has no versions. Use `defineMachine` or `defineSqliteMachine`.";
const STILL_WAITING =
  "The switch has not finished. If it has begun, it continues. Call `release` again to wait for it.";

/** Resolves with the version in force. */
export async function requestRelease(
  { clock, reads, releases, requests, settings, signal }: ReleaseParts,
  options: RequestOptions,
): Promise<Either<ProposeError, number>> {
  if (releases === undefined) return E.left(requests.rejected("InvalidRequest", NO_VERSIONS));
  const deadline = deadlineOf(clock, options, settings.requestTimeoutMs);
  // A node that has just started knows neither the version in force nor what its peers run.
  const ready = await releases.explain(reads.ready(options));
  if (E.isLeft(ready)) return ready;

  const version = releases.awaitedVersion;
  let withdraw: (() => void) | undefined;
  try {
    while (releases.inForce < version) {
      const obstacle = releases.whyBlocked();
      if (obstacle !== null) {
        return E.left(requests.rejected("NotReleased", `Cannot switch to version ${version}. ${obstacle}`));
      }
      if (signal.aborted) return E.left({ type: "Unknown", message: "The node has stopped." });
      if (options.signal?.aborted || clock.now() >= deadline) {
        return E.left({ type: "Timeout", message: STILL_WAITING });
      }
      withdraw ??= releases.request();
      await wait(settings.tickMs, clock, signal);
    }
    return E.right(releases.inForce);
  } finally {
    withdraw?.();
  }
}
