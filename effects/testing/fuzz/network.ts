// The simulated network of a fuzz run. It decides whether, when and how often each message arrives.
import { entryOf } from "../../base/collections/entry_of.ts";
import type { Clock } from "../../base/clock/clock.ts";
import type { Random } from "../../base/random/random.ts";
import { randomStream } from "../trials/random_stream.ts";
import type { NetworkFault, NodeFault } from "./scheduled_event.ts";

const HEALTHY_LATENCY_MS = 1;
/** Where each response triggers a request, unlimited duplicates would multiply without end. */
const MAX_DUPLICATES = 80;

/** In election timeouts: the range of a link's latency after `slowDown`. */
const MIN_LATENCY = 0.005;
const LATENCY_SPREAD = 0.035;

interface Link {
  readonly random: Random;
  readonly latency: number;
  /** When its latest message arrives. Later messages do not overtake that one. */
  lastArrival: number;
}

export class Network {
  /** The number of messages so far. */
  sent = 0;
  #duplicates = 0;
  #faults: (NetworkFault & { readonly endsAt: number })[] = [];
  #partition: (NodeFault & { readonly endsAt: number }) | null = null;
  /** By receiver and sender, the last delivery inside a partition. A later partition with `echoes` repeats them. */
  readonly #echoes = new Map<number, Map<number, () => void>>();
  #isHealthy = true;
  /** Each link has its own random stream, so that removing a fault changes little else. */
  readonly #links = new Map<string, Link>();

  constructor(readonly clock: Clock, readonly seed: number, readonly electionMs: number) {}

  /** Gives each link its own latency, which leaves time for a fault between the messages of one broadcast. */
  slowDown(): void {
    this.#isHealthy = false;
  }

  degrade(fault: NetworkFault): void {
    this.#faults.push({ ...fault, endsAt: this.clock.now() + fault.duration * this.electionMs });
  }

  /** Replaces the previous partition, so that some majority stays connected. */
  partition(fault: NodeFault): void {
    this.#partition = { ...fault, endsAt: this.clock.now() + fault.duration * this.electionMs };
    if (fault.echoes) this.#echoes.get(fault.nodes[0])?.forEach((deliver) => this.clock.after(0, deliver));
  }

  heal(): void {
    this.#faults = [];
    this.#partition = null;
    this.#isHealthy = true;
  }

  /** Calls `deliver` for each copy that arrives, and `lose` if the original does not. */
  transmit(from: number, to: number, deliver: () => void, lose?: () => void): void {
    const { clock, electionMs } = this;
    this.sent++;
    if (from === to) {
      clock.after(0, deliver);
      return;
    }
    const link = this.#linkBetween(from, to);
    // Only the faults below reorder a link.
    link.lastArrival = Math.max(link.lastArrival, clock.now() + (this.#isHealthy ? HEALTHY_LATENCY_MS : link.latency));
    let delay = link.lastArrival - clock.now();
    for (const { endsAt, maxDelay, rate, type } of this.#faults) {
      if (clock.now() >= endsAt || link.random.next() >= rate) continue;
      if (type === "loss") return lose?.();
      const late = delay + Math.round(link.random.next() * maxDelay * electionMs);
      if (type === "delays") delay = late;
      else if (this.#duplicates++ < MAX_DUPLICATES) clock.after(late, () => this.#arrive(from, to, deliver));
    }
    clock.after(delay, () => this.#arrive(from, to, deliver, lose));
  }

  #linkBetween(from: number, to: number): Link {
    return entryOf(this.#links, `${from}>${to}`, () => {
      const random = randomStream(this.seed, `${from}>${to}`);
      const latency = Math.ceil((MIN_LATENCY + LATENCY_SPREAD * random.next()) * this.electionMs);
      return { random, latency, lastArrival: 0 };
    });
  }

  #arrive(from: number, to: number, deliver: () => void, lose?: () => void): void {
    if (this.#partition === null) return deliver();
    const { effect, endsAt, nodes } = this.#partition;
    const isActive = this.clock.now() < endsAt;
    if (isActive && nodes.includes(from) && nodes.includes(to)) {
      entryOf(this.#echoes, to, () => new Map()).set(from, deliver);
    }
    const isCut = isActive && nodes.includes(from) !== nodes.includes(to);
    if (!isCut || (effect === "drop incoming" && nodes.includes(from))) deliver();
    else if (effect === "hold") this.clock.after(Math.ceil(endsAt - this.clock.now()), deliver);
    else lose?.();
  }
}
