// One direction of a link on an in-memory network. It applies the network's conditions to each parcel: loss,
// duplication, reordering, latency and limited bandwidth.
import type { NodeId } from "../../../../core/entry.ts";
import type { Cancel, Clock } from "../../../base/clock/clock.ts";
import type { Random } from "../../../base/random/random.ts";
import type { Conditions, NetworkFaults, Parcel } from "./network_conditions.ts";

/** What a path needs from its network. */
export interface PathNetwork {
  readonly clock: Clock;
  readonly random: Pick<Random, "next">;
  readonly conditions: Conditions;
  readonly faults: NetworkFaults;
  /** Whether a parcel gets past the cuts and the filter. */
  passes(from: NodeId, to: NodeId, parcel: Parcel): boolean;
}

/** A path with limited bandwidth sends for this long at a time, so that a change of the bandwidth takes effect. */
const SLICE_MS = 50;

/** A parcel that is not completely sent. */
interface Unsent {
  bytes: number;
  readonly sent: () => void;
}

export class MemoryPath {
  readonly #network: PathNetwork;
  readonly #from: NodeId;
  readonly #to: NodeId;
  // Keeps delivery in FIFO order, except for messages chosen for reordering.
  #lastArrival = 0;
  readonly #unsent = new Set<Unsent>();
  #cancelSlice: Cancel | null = null;
  readonly #progressed: () => void;

  /** `progressed` is called whenever a part of a parcel has been sent. */
  constructor(network: PathNetwork, from: NodeId, to: NodeId, progressed: () => void = () => {}) {
    this.#progressed = progressed;
    this.#network = network;
    this.#from = from;
    this.#to = to;
  }

  get isCut(): boolean {
    return this.#network.conditions.isCut(this.#from, this.#to);
  }

  get queuedBytes(): number {
    let sum = 0;
    for (const { bytes } of this.#unsent) sum += bytes;
    return Math.ceil(sum);
  }

  /** Draws a latency in milliseconds. */
  delay(): number {
    const { minDelayMs, maxDelayMs } = this.#network.conditions.of(this.#from, this.#to);
    return minDelayMs + (maxDelayMs > minDelayMs ? this.#network.random.next() * (maxDelayMs - minDelayMs) : 0);
  }

  /** Applies loss and duplication: calls `send` once per surviving copy, with `isLate` set if that copy is reordered. */
  forEachCopy(parcel: Parcel, send: (isLate: boolean) => void): void {
    const { conditions, faults, random } = this.#network;
    if (!this.#network.passes(this.#from, this.#to, parcel)) return;
    const { loss, duplication, reordering } = conditions.of(this.#from, this.#to);
    if (loss > 0 && random.next() < loss) {
      faults.lost++;
      return;
    }
    const isDoubled = duplication > 0 && random.next() < duplication;
    if (isDoubled) faults.doubled++;
    for (let i = isDoubled ? 2 : 1; i > 0; i--) {
      const isLate = reordering > 0 && random.next() < reordering;
      if (isLate) faults.overtaken++;
      send(isLate);
    }
  }

  /** Calls `arrive` once `bytes` are sent and the latency has passed. The caller checks whether the link was cut. */
  transmit(bytes: number, isLate: boolean, arrive: () => void): Cancel {
    if (this.#unsent.size === 0 && this.#bytesPerMs === Infinity) return this.#propagate(isLate, arrive);
    let cancel = (): void => {
      this.#unsent.delete(unsent);
      if (this.#unsent.size > 0) return;
      this.#cancelSlice?.();
      this.#cancelSlice = null;
    };
    const sent = (): void => {
      cancel = this.#propagate(isLate, arrive);
    };
    const unsent = { bytes, sent };
    this.#unsent.add(unsent);
    if (this.#cancelSlice === null) this.#sendSlice();
    return () => cancel();
  }

  get #bytesPerMs(): number {
    return this.#network.conditions.of(this.#from, this.#to).bytesPerMs ?? Infinity;
  }

  #sendSlice(): void {
    const [first] = this.#unsent;
    this.#cancelSlice = null;
    if (first === undefined) return;
    const bytes = Math.min(first.bytes, SLICE_MS * this.#bytesPerMs);
    this.#cancelSlice = this.#network.clock.after(Math.min(SLICE_MS, first.bytes / this.#bytesPerMs || 0), () => {
      first.bytes -= bytes;
      if (first.bytes === 0 && this.#unsent.delete(first)) first.sent();
      this.#sendSlice();
      if (first.bytes > 0) this.#progressed();
    });
  }

  #propagate(isLate: boolean, arrive: () => void): Cancel {
    const { clock, random, conditions } = this.#network;
    let at = clock.now() + this.delay();
    if (isLate) at += random.next() * conditions.of(this.#from, this.#to).lateMs;
    else {
      this.#lastArrival = Math.max(at, this.#lastArrival);
      at = this.#lastArrival;
    }
    return clock.after(Math.max(0, at - clock.now()), arrive);
  }
}
