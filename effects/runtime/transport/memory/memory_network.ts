// An in-process network for tests and simulations. It drops, duplicates, delays and reorders messages using an injected
// clock and random source, so a seed reproduces a run.
//
// Messages are encoded and decoded as on a real network, so nodes share no objects.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Clock } from "../../../base/clock/clock.ts";
import type { Random } from "../../../base/random/random.ts";
import type { Address } from "../../storage/storage.ts";
import type { Transport } from "../transport.ts";
import type { MemoryNetwork, NetworkInternals } from "./memory_link.ts";
import { OpenMemoryTransport } from "./memory_transport.ts";
import {
  Conditions,
  type Filter,
  type LinkConditions,
  type NetworkFaults,
  type Parcel,
  type Where,
} from "./network_conditions.ts";

export type { MemoryNetwork };

/**
 * Creates an in-memory network driven by `clock` and `random`. By default it delivers every message without delay.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { memoryNetwork, seededRandom, SimulatedClock } from "@raftfold/raftfold";
 *
 * const network = memoryNetwork(new SimulatedClock(), seededRandom(1), { maxDelayMs: 20, loss: 0.1 });
 * const transport = network.transport("node-1:7000"); // for `startNode`
 * network.cut(1, 2);
 * assertEquals(typeof transport.open, "function");
 * ```
 *
 * @category Testing
 */
export function memoryNetwork(
  clock: Clock,
  random: Pick<Random, "next">,
  conditions: Partial<LinkConditions> = {},
): MemoryNetwork {
  return new MemoryFabric(clock, random, conditions);
}

/** The shared state of an in-memory network: listening transports and link conditions. */

class MemoryFabric implements MemoryNetwork, NetworkInternals {
  readonly conditions: Conditions;
  readonly faults: NetworkFaults = { lost: 0, doubled: 0, overtaken: 0 };
  readonly #open = new Map<Address, OpenMemoryTransport>();
  #filter: Filter = () => true;
  #sessions = 0;

  constructor(
    readonly clock: Clock,
    readonly random: Pick<Random, "next">,
    conditions: Partial<LinkConditions> = {},
  ) {
    this.conditions = new Conditions(conditions);
  }

  transport(address: Address): Transport {
    return {
      open: (local, handler) => {
        if (this.#open.has(address)) {
          const message = `Cannot listen on ${address}: the address is already in use.`;
          return Promise.resolve(E.left({ type: "TransportError", message }));
        }
        const session = (++this.#sessions).toString(16).padStart(16, "0");
        const opened = new OpenMemoryTransport(this, { address, session, local, handler });
        this.#open.set(address, opened);
        return Promise.resolve(E.right(opened));
      },
    };
  }

  set(conditions: Partial<LinkConditions>, where: Where = {}): void {
    this.conditions.set(conditions, where);
  }

  cut(from: NodeId, to: NodeId): void {
    this.conditions.cut(from, to);
  }

  heal(from: NodeId, to: NodeId): void {
    this.conditions.heal(from, to);
  }

  partition(groups: readonly (readonly NodeId[])[]): void {
    this.conditions.healAll();
    const ids = [...this.#open.values()].map(({ id }) => id).concat(groups.flat());
    const groupOf = (id: NodeId) => groups.findIndex((group) => group.includes(id));
    for (const from of ids) {
      for (const to of ids) {
        if (from !== to && (groupOf(from) < 0 || groupOf(from) !== groupOf(to))) this.conditions.cut(from, to);
      }
    }
  }

  healAll(): void {
    this.conditions.healAll();
  }

  setFilter(filter: Filter): void {
    this.#filter = filter;
  }

  passes(from: NodeId, to: NodeId, parcel: Parcel): boolean {
    return !this.conditions.isCut(from, to) && this.#filter(from, to, parcel);
  }

  at(address: Address): Option<OpenMemoryTransport> {
    return O.fromNullable(this.#open.get(address));
  }

  leave(address: Address): void {
    this.#open.delete(address);
  }
}
