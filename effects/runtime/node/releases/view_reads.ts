// Reads before a switch, if the version in force has no `query` of its own. Each then needs a migrated copy of the whole state.
// The reads that wait share the next copy, and making copies takes a bounded share of the time, so that writes continue.
import { withAnySignal } from "../../../base/abortable.ts";
import { wait } from "../../../base/clock/clock.ts";
import type { MigratedView } from "../../../machine/managed.ts";
import { QueryTimeout } from "../replica/query_gate.ts";
import type { TrialGuard } from "./trial_guard.ts";
import type { Trials, TrialsParts } from "./trials.ts";

/** After a copy, commands are applied for this many times as long as it took. */
const PAUSE_FACTOR = 3;

interface ViewReadsParts extends Pick<TrialsParts, "applier" | "clock" | "signal"> {
  readonly guard: TrialGuard;
  readonly trials: Pick<Trials, "rehearsal">;
  readonly view: MigratedView;
}

export class ViewReads {
  readonly #parts: ViewReadsParts;
  #next: Promise<void> | null = null;
  #allowedAt = -Infinity;

  constructor(parts: ViewReadsParts) {
    this.#parts = parts;
  }

  /** Null if a query can run now. Otherwise, it must run as soon as the promise resolves. */
  ready(deadline: number): Promise<void> | null {
    const { applier, clock, signal, view } = this.#parts;
    if (!view.isStale(applier.time)) return null;
    const refreshed = this.#next ??= this.#refreshSoon().finally(() => this.#next = null);
    const ended = new AbortController();
    const expired = withAnySignal([signal, ended.signal], (stop) => wait(deadline - clock.now(), clock, stop));
    const timedOut = expired.then(() => Promise.reject(new QueryTimeout("The query timed out.")));
    return Promise.race([refreshed, timedOut]).finally(() => ended.abort());
  }

  async #refreshSoon(): Promise<void> {
    const { clock, guard, signal, trials } = this.#parts;
    if (clock.now() < this.#allowedAt) await wait(this.#allowedAt - clock.now(), clock, signal);
    // Until it has run once, `migrate` may crash the process, and a read must not cause that at every start.
    const isUntried = trials.rehearsal.type === "Pending" || guard.refusal !== null;
    await (isUntried ? guard.run(() => this.#refresh()) : this.#refresh());
  }

  async #refresh(): Promise<void> {
    const { applier, clock, signal, view } = this.#parts;
    const release = await new Promise<() => void>((resolve) => applier.whenAtRest(() => resolve(applier.hold())));
    const began = clock.now();
    try {
      if (!signal.aborted && view.isStale(applier.time)) await view.refresh(applier.time);
    } finally {
      this.#allowedAt = clock.now() + PAUSE_FACTOR * (clock.now() - began);
      clock.soon(release); // after the waiting reads
    }
  }
}
