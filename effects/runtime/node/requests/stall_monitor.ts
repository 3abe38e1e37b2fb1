// Distinguishes an idle cluster from a node that no longer receives the log. To a watcher, both look the same.
import * as E from "fp-ts/lib/Either.js";
import { type Clock, wait } from "../../../base/clock/clock.ts";
import type { Logger } from "../../../base/logging/logger.ts";
import type { Reads } from "./reads.ts";

export interface StallMonitorParts {
  readonly history: { readonly last: number };
  readonly reads: Pick<Reads, "ready">;
  readonly clock: Clock;
  readonly logger: Logger;
}

const CHECK_INTERVAL_MS = 5_000;

/** Long enough for several elections. */
const BARRIER_TIMEOUT_MS = 10_000;

/** Runs only while it has listeners. All watchers of a node share one, so they cost one read barrier per interval. */
export class StallMonitor {
  readonly #parts: StallMonitorParts;
  readonly #listeners = new Set<(message: string) => void>();
  #running = new AbortController();

  constructor(parts: StallMonitorParts) {
    this.#parts = parts;
  }

  /** Calls `listener` after each check that finds a stall. Returns a function that unsubscribes it. */
  subscribe(listener: (message: string) => void): () => void {
    if (this.#listeners.add(listener).size === 1) {
      this.#running = new AbortController();
      void this.#run(this.#running.signal);
    }
    return () => {
      this.#listeners.delete(listener);
      if (this.#listeners.size === 0) this.#running.abort();
    };
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { clock, history, logger, reads } = this.#parts;
    let isLogged = false;
    while (!signal.aborted) {
      const index = history.last;
      const isIdle = (): boolean => history.last === index && !signal.aborted;
      await wait(CHECK_INTERVAL_MS, clock, signal);
      const barrier = isIdle() ? await reads.ready({ signal, timeoutMs: BARRIER_TIMEOUT_MS }) : null;
      const isStalled = barrier !== null && E.isLeft(barrier) && isIdle();
      if (isStalled) {
        const message = "Watches are stalled: this node cannot confirm that it is up to date. " +
          "Check that it is still a member and can reach a quorum, or watch on another node.";
        if (!isLogged) logger.log("error", message, { index });
        for (const listener of this.#listeners) listener(message);
      }
      isLogged = isStalled;
    }
  }
}
