/**
 * One direction of a link on an in-memory network.
 *
 * @module
 */
import type { NodeId } from "../../../../core/entry.ts";
import type { Cancel } from "../../clock/clock.ts";
import type { NetworkInternals } from "./memory_parts.ts";
import type { Parcel } from "./network_conditions.ts";

export class MemoryPath {
  readonly #fabric: NetworkInternals;
  readonly #from: NodeId;
  readonly #to: NodeId;
  // Keeps delivery in FIFO order, except for messages chosen for reordering.
  #lastArrival = 0;

  constructor(
    fabric: NetworkInternals,
    from: NodeId,
    to: NodeId,
  ) {
    this.#fabric = fabric;
    this.#from = from;
    this.#to = to;
  }

  get isCut(): boolean {
    return this.#fabric.conditions.isCut(this.#from, this.#to);
  }

  /** Draws a latency in milliseconds. */
  delay(): number {
    const { leastDelayMs, mostDelayMs } = this.#fabric.conditions.of(this.#from, this.#to);
    return leastDelayMs + (mostDelayMs > leastDelayMs ? this.#fabric.random.next() * (mostDelayMs - leastDelayMs) : 0);
  }

  /** Applies loss and duplication: calls `go` once per surviving copy, with `late` set if that copy is reordered. */
  forEachCopy(parcel: Parcel, go: (late: boolean) => void): void {
    const { conditions, faults, random } = this.#fabric;
    if (!this.#fabric.passes(this.#from, this.#to, parcel)) return;
    const { loss, duplication, reordering } = conditions.of(this.#from, this.#to);
    if (loss > 0 && random.next() < loss) return void faults.lost++;
    const isDoubled = duplication > 0 && random.next() < duplication;
    if (isDoubled) faults.doubled++;
    for (let i = isDoubled ? 2 : 1; i > 0; i--) {
      const late = reordering > 0 && random.next() < reordering;
      if (late) faults.overtaken++;
      go(late);
    }
  }

  /** Calls `arrive` after the link's latency. The caller checks whether the link was cut meanwhile. */
  transmit(late: boolean, arrive: () => void): Cancel {
    const { clock, random, conditions } = this.#fabric;
    let at = clock.now() + this.delay();
    if (late) at += random.next() * conditions.of(this.#from, this.#to).lateMs;
    else at = this.#lastArrival = Math.max(at, this.#lastArrival);
    return clock.after(Math.max(0, at - clock.now()), arrive);
  }
}
