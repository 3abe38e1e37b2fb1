// Keeps linearizable reads from seeing expired state.
//
// Log time only advances with entries, so after a restart or a quiet period the state may contain something whose
// deadline has passed. The leader then commits a timestamp before the read is served. Filtering by the reader's clock
// would not be linearizable: a later read on a node with a slower clock could see the value again.
//
// The leader only names the time that a read must observe. The node that serves the read checks its own state for
// deadlines, so it does not wait for the leader's disk or state machine.
import * as O from "fp-ts/lib/Option.js";
import type { ApplyProgress } from "../replica/apply.ts";
import type { NodeContext } from "../state/engine.ts";
import type { PeerClient } from "../peers/peer_rpc.ts";
import type { StateMachine } from "../../../machine/state_machine.ts";
import { CLOCK_WARNING_MS, type ClusterClock } from "./cluster_clock.ts";
import type { Stamping } from "./stamping.ts";

interface ExpiryBarrierParts extends NodeContext {
  readonly applier: ApplyProgress;
  readonly machine: Pick<StateMachine<never, never>, "due">;
  readonly rpc: PeerClient;
  readonly stamping: Stamping;
  readonly time: ClusterClock;
}

export class ExpiryBarrier {
  readonly #parts: ExpiryBarrierParts;
  /** The result of `due`, which may be expensive, at an applied index. */
  #due = { index: -1, at: Infinity };
  /** The latest time that the leader was asked for since the last tick. */
  #requested = 0;

  constructor(parts: ExpiryBarrierParts) {
    this.#parts = parts;
  }

  /** The log time that a read starting now must observe: 0 if any will do, null while the time is unknown. */
  requiredTime(): number | null {
    const { applier, engine, machine, time } = this.#parts;
    if (machine.due === undefined) return 0;
    if (!time.isKnown) return null;
    const now = time.now();
    return applier.index >= engine.node.commit && this.#covers(now) ? 0 : now;
  }

  /**
   * Whether everything that was due by `requiredTime` has expired. If not, asks for a timestamp. Call between apply
   * batches, because during one `due` may reflect entries beyond the applied index.
   */
  hasReached(requiredTime: number): boolean {
    const { engine: { node }, rpc, stamping, time } = this.#parts;
    // Log time may have been reset since. A follower's estimate may also just be a little behind the leader's.
    const toleranceMs = node.role === "leader" ? 0 : CLOCK_WARNING_MS;
    const isAhead = time.isKnown && requiredTime > time.now() + toleranceMs;
    const target = isAhead ? time.now() : requiredTime;
    if (this.#covers(target)) return true;
    if (node.role === "leader") stamping.advanceTo(target);
    else if (O.isSome(node.lead) && target > this.#requested) {
      this.#requested = target;
      void rpc.ask(node.lead.value, { type: "AdvanceTime", time: target });
    }
    return false;
  }

  /** Allows the request for a timestamp to be repeated, since it may have been lost. */
  tick(): void {
    this.#requested = 0;
  }

  /** Whether the applied state contains nothing that is due by `time`. */
  #covers(time: number): boolean {
    const { applier } = this.#parts;
    if (applier.time === 0 || applier.time >= time) return true; // nothing expires before the first timestamp
    if (this.#due.index !== applier.index) this.#due = { index: applier.index, at: applier.due() ?? Infinity };
    return !(this.#due.at <= time); // NaN means no deadline
  }
}
