/**
 * Keeps linearizable reads from seeing expired state.
 *
 * Log time only advances with entries, so after a restart or a quiet period the state may contain something whose
 * deadline has passed. The leader then commits a timestamp before it answers. Filtering by the reader's clock would not
 * be linearizable: a later read on a node with a slower clock could see the value again.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import type { Engine } from "../engine.ts";
import type { WhyRejected } from "../raft_node.ts";
import type { ClusterClock } from "./cluster_clock.ts";
import type { Stamping } from "./stamping.ts";

export interface ExpiryBarrierParts {
  readonly engine: Pick<Engine, "node">;
  readonly time: Pick<ClusterClock, "isKnown" | "now">;
  readonly stamping: Pick<Stamping, "advanceTo">;
  /** The index and log time of the last applied entry. */
  readonly applier: { readonly index: number; readonly time: number };
  /** The state machine's next deadline. Null for a state machine in which nothing expires. */
  readonly due: (() => number | null) | null;
}

/** A confirmed read index that is not yet known to cover everything that expired by `time`. */
interface HeldRead {
  readonly index: number;
  readonly time: number;
  readonly term: number;
  readonly settle: (result: Either<WhyRejected, number>) => void;
}

export class ExpiryBarrier {
  readonly #parts: ExpiryBarrierParts;
  #held: HeldRead[] = [];
  /** The result of `due`, which may be expensive, at an applied index. */
  #due = { index: -1, at: Infinity };

  constructor(parts: ExpiryBarrierParts) {
    this.#parts = parts;
  }

  /** The log time that a read starting now must observe: 0 if any will do, null while the time is unknown. */
  requiredTime(): number | null {
    const { applier, due, engine, time } = this.#parts;
    if (due === null) return 0;
    if (!time.isKnown) return null;
    const now = time.now();
    return applier.index >= engine.node.commit && this.#covers(now) ? 0 : now;
  }

  /** Settles with an index, at least `index`, at which everything due by `time` has expired. */
  hold(index: number, time: number, settle: HeldRead["settle"]): void {
    if (time === 0) return settle(E.right(index));
    this.#held.push({ index, time, term: this.#parts.engine.node.term, settle });
    this.poll();
  }

  /** Rechecks the held reads, and fails those of an earlier term. */
  poll(): void {
    const { applier, engine: { node } } = this.#parts;
    if (this.#held.length === 0) return;
    if (node.role !== "leader" || node.term !== this.#held[0].term) this.fail("SteppedDown");
    else if (applier.index >= node.commit) this.applied();
  }

  /** Call between apply batches. During one, `due` may reflect entries beyond the applied index. */
  applied(): void {
    const { applier, stamping, time } = this.#parts;
    for (const read of this.#held.splice(0)) {
      const target = Math.min(read.time, time.now()); // log time may have been reset since
      if (applier.index < read.index) this.#held.push(read);
      else if (this.#covers(target)) read.settle(E.right(applier.index));
      else {
        this.#held.push(read);
        stamping.advanceTo(target);
      }
    }
  }

  fail(reason: WhyRejected): void {
    for (const { settle } of this.#held.splice(0)) settle(E.left(reason));
  }

  #covers(time: number): boolean {
    const { applier, due } = this.#parts;
    if (applier.time === 0 || applier.time >= time) return true; // nothing expires before the first timestamp
    if (this.#due.index !== applier.index) this.#due = { index: applier.index, at: due?.() ?? Infinity };
    return !(this.#due.at <= time); // NaN means no deadline
  }
}
