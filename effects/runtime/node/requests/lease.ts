// The clock behind promises and leases. The rules are in `core/lease.ts`: the reducer knows how long the lease lasts as
// of the last `TimeElapsed`, and this file measures the time since then.
import { partialLeaseMs } from "../../../../core/lease.ts";
import type { Cancel } from "../../../base/clock/clock.ts";
import { DateJumps } from "../../../base/clock/date_jumps.ts";
import type { LocalState } from "../peers/local_state.ts";
import type { Engine, NodeContext } from "../state/engine.ts";

/** The share of a lease in which `whileLeader` work runs. The rest lets aborted work finish, and absorbs late timers. */
export const WORK_SHARE = 0.75;

/** If the date jumps this far ahead of the monotonic clock, the machine may have been suspended. */
const SUSPEND_THRESHOLD_MS = 20;

interface LeaseClockParts {
  readonly engine: Pick<Engine, "node" | "step">;
  readonly clock: Pick<NodeContext["clock"], "now" | "date" | "after">;
  readonly settings: Pick<NodeContext["settings"], "electionMs">;
  /** Its `electionMs` is the longest promise that this node may have made before it restarted. */
  readonly local: Pick<LocalState, "metadata" | "save">;
}

export class LeaseClock {
  /** When the date last jumped, in either direction. */
  steppedAt = -Infinity;
  readonly #parts: LeaseClockParts;
  readonly #startedAt: number;
  #reportedAt: number;
  /** The forward jumps of the date since the last report. */
  #suspendedMs = 0;
  readonly #jumps = new DateJumps();
  #cancelTimer: Cancel | null = null;

  constructor(parts: LeaseClockParts) {
    this.#parts = parts;
    this.#reportedAt = this.#read();
    this.#startedAt = this.#reportedAt;
  }

  /** Call before the first peer message is stepped. */
  reportInheritedPromise(): void {
    const { engine, local } = this.#parts;
    if (engine.node.term > 0) engine.step({ type: "PromiseInherited", ms: local.metadata.electionMs });
  }

  /** Reports the elapsed time to the reducer. Call on every tick, and before a round that should start a lease. */
  report(): void {
    const now = this.#read();
    const ms = Math.max(0, now - this.#reportedAt);
    const suspendedMs = this.#suspendedMs;
    this.#reportedAt += ms;
    this.#suspendedMs = 0;
    const { clock, engine, local, settings: { electionMs } } = this.#parts;
    engine.step({ type: "TimeElapsed", ms, suspendedMs });
    // An early election waits only for the promise, so its end is reported on time instead of on the next tick.
    const { early, promisedMs } = engine.node.election;
    this.stop();
    if (early !== undefined && promisedMs > 0) {
      this.#cancelTimer = clock.after(Math.ceil(promisedMs), () => this.report());
    }
    // Once a longer promise from before the restart has run out, the next start need not inherit it.
    const inheritedMs = local.metadata.electionMs;
    if (inheritedMs > electionMs && now - this.#startedAt >= inheritedMs) local.save({ ...local.metadata, electionMs });
  }

  stop(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = null;
  }

  /** An upper bound for the time since the last report. */
  elapsedMs(): number {
    return Math.max(0, this.#read() - this.#reportedAt) + this.#suspendedMs;
  }

  /** The time left in the first `share` of the lease, or 0 if this node holds none. */
  remainingMs(share: number): number {
    return Math.max(0, partialLeaseMs(this.#parts.engine.node, share) - this.elapsedMs());
  }

  /**
   * Reads the monotonic clock. It stops while a machine is suspended, so forward jumps of the date are noted as time that
   * may have passed. If the date was merely adjusted, the lease ends early, which is safe.
   */
  #read(): number {
    const { clock } = this.#parts;
    const now = clock.now();
    const jumpMs = this.#jumps.measure(clock.date?.() ?? now, now);
    if (jumpMs > SUSPEND_THRESHOLD_MS) this.#suspendedMs += jumpMs;
    if (Math.abs(jumpMs) > SUSPEND_THRESHOLD_MS) this.steppedAt = now;
    return now;
  }
}
