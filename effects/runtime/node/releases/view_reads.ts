// Reads before a switch, if the version in force has no `query` of its own. Each then needs a migrated copy of the whole state.
// The reads that wait share the next copy, and making copies takes a bounded share of the time, so that writes continue.
import { withAnySignal } from "../../../base/abortable.ts";
import { wait } from "../../../base/clock/clock.ts";
import type { MigratedView } from "../../../machine/managed.ts";
import { QueryTimeout } from "../replica/query_gate.ts";
import type { Trials, TrialsParts } from "./trials.ts";

/** After a copy, commands are applied for this many times as long as it took. */
const PAUSE_FACTOR = 3;

interface ViewReadsParts extends Pick<TrialsParts, "applier" | "clock" | "signal"> {
  readonly trials: Pick<Trials, "runForView">;
  readonly view: MigratedView;
}

export class ViewReads {
  readonly #parts: ViewReadsParts;
  /** The refresh that is scheduled or running. */
  #next: Promise<void> | null = null;
  /** The earliest time for the next refresh. */
  #allowedAt = -Infinity;

  constructor(parts: ViewReadsParts) {
    this.#parts = parts;
  }

  /** Null if a query can run now. Otherwise, it must run as soon as the promise resolves. */
  ready(deadline: number): Promise<void> | null {
    const { applier, view } = this.#parts;
    if (!view.isStale(applier.time)) return null;
    this.#next ??= this.#refreshSoon().finally(() => this.#next = null);
    return this.#withDeadline(this.#next, deadline);
  }

  /** Rejects at the deadline, or when the node stops. The refresh continues, because other reads may wait for it. */
  #withDeadline(refreshed: Promise<void>, deadline: number): Promise<void> {
    const { clock, signal } = this.#parts;
    const timer = new AbortController();
    const expired = withAnySignal([signal, timer.signal], (stop) => wait(deadline - clock.now(), clock, stop));
    const timedOut = expired.then(() => Promise.reject(new QueryTimeout("The query timed out.")));
    return Promise.race([refreshed, timedOut]).finally(() => timer.abort());
  }

  async #refreshSoon(): Promise<void> {
    const { clock, signal, trials } = this.#parts;
    if (clock.now() < this.#allowedAt) await wait(this.#allowedAt - clock.now(), clock, signal);
    await trials.runForView(() => this.#refresh());
  }

  async #refresh(): Promise<void> {
    const { applier, clock, signal, view } = this.#parts;
    // The state must not change during the copy, so applying is held from the end of the current batch.
    const release = await applier.runAtRest(() => applier.hold());
    const began = clock.now();
    try {
      if (!signal.aborted && view.isStale(applier.time)) await view.refresh(applier.time);
    } finally {
      this.#allowedAt = clock.now() + PAUSE_FACTOR * (clock.now() - began);
      clock.soon(release); // after the waiting reads
    }
  }
}
