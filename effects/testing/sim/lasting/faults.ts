// Injects the faults of the lasting phase (`phase.ts`). Unlike a plan's events, they have no duration: they stay in place
// until `heal` is called.
import type { NodeId } from "../../../../core/entry.ts";
import { withReserve } from "../../../../core/disk/reserve.ts";
import { GOOD_CONDITIONS, type LinkConditions } from "../../../runtime/transport/memory/network_conditions.ts";
import { VOLUME_BYTES } from "../simulated_host/inspect.ts";
import { HEALED_NETWORK } from "../nemesis/conditions.ts";
import type { FaultyWorld, SimulatedHost } from "../nemesis/faulty_world.ts";
import type { LastingFault, LinkChoice, Outage } from "./scenario.ts";
import { describeFault } from "./describe_scenario.ts";

/** A fault as it was injected. */
export interface InjectedFault {
  readonly node: NodeId;
  readonly fault: LastingFault;
  /** The peers at the other end of the affected links, or null if the fault affects all links or none. */
  readonly peers: readonly NodeId[] | null;
  /** When the fault began, in simulated milliseconds. */
  readonly since: number;
}

export class LastingFaults {
  readonly injected: InjectedFault[] = [];
  readonly #world: FaultyWorld;
  /** The functions that end the current outages. */
  readonly #outages = new Set<() => void>();
  #isHealed = false;

  constructor(world: FaultyWorld) {
    this.#world = world;
  }

  /** Begins a fault. If it affects only some links, they lead to the first of `others`. */
  inject(host: SimulatedHost, fault: LastingFault, others: readonly NodeId[] = []): void {
    const world = this.#world;
    const peers = "peers" in fault && fault.peers !== undefined ? others.slice(0, fault.peers) : null;
    const injected = { node: host.id, fault, peers, since: world.clock.now() };
    this.injected.push(injected);
    world.tell(`From now on, node ${host.id} ${describeFault(fault)}${peers === null ? "" : `: ${peers.join(", ")}`}.`);
    switch (fault.type) {
      case "down":
      case "paused":
      case "cut":
        this.#beginOutage(host, fault, peers);
        return;
      case "flapping":
        return world.watch(this.#flap(host, fault));
      case "fullDisk": {
        const { reserveBytes } = withReserve({ freeBytes: 0, totalBytes: VOLUME_BYTES }, 0);
        return host.limitDisk(Math.floor(fault.reserveShare * reserveBytes));
      }
      case "slowDisk":
        return host.faults.hungDisks.slow(fault.ms, world.clock);
      case "slowApply":
        return host.faults.hungMachines.slow(fault.ms, world.clock);
      case "slowSnapshots":
        host.faults.making.slow(fault.ms, world.clock);
        return host.faults.loading.slow(fault.ms, world.clock);
      case "slowProcess":
        return host.slow(fault.ms);
      case "latency":
        return this.#setLinks(injected, fault, { minDelayMs: fault.ms, maxDelayMs: 1.1 * fault.ms });
      case "bandwidth":
        return this.#setLinks(injected, fault, { bytesPerMs: fault.bytesPerMs });
      case "loss":
        return this.#setLinks(injected, fault, { loss: fault.probability });
    }
  }

  /** Ends every fault. */
  heal(): void {
    const { hosts, network } = this.#world;
    this.#isHealed = true;
    for (const end of this.#outages) end();
    network.set({ ...HEALED_NETWORK, bytesPerMs: Infinity, snapshotBytesPerMs: GOOD_CONDITIONS.snapshotBytesPerMs });
    for (const host of hosts) host.heal();
  }

  async #flap(host: SimulatedHost, fault: LastingFault & { readonly type: "flapping" }): Promise<void> {
    const world = this.#world;
    while (!this.#isHealed && !world.failed && !host.gone) {
      const end = this.#beginOutage(host, fault.outage, null);
      await world.sleep(fault.downMs);
      end();
      await world.sleep(fault.upMs);
    }
  }

  /** Begins an outage and returns the function that ends it. */
  #beginOutage(host: SimulatedHost, outage: Outage, peers: InjectedFault["peers"]): () => void {
    const undo = this.#takeOutOfService(host, outage, peers);
    const end = (): void => {
      if (this.#outages.delete(end)) undo();
    };
    this.#outages.add(end);
    return end;
  }

  /** Returns the function that puts the host back into service. */
  #takeOutOfService(host: SimulatedHost, outage: Outage, peers: InjectedFault["peers"]): () => void {
    const { links, watch } = this.#world;
    if (outage.type === "cut") {
      const { direction } = outage;
      const isAffected = (node: NodeId, peer: NodeId): boolean => node === host.id && (peers?.includes(peer) ?? true);
      return links.begin((from, to) => {
        const cutsOutbound = direction !== "in" && isAffected(from, to);
        const cutsInbound = direction !== "out" && isAffected(to, from);
        return cutsOutbound || cutsInbound ? { isCut: true } : {};
      });
    }
    if (outage.type === "down") {
      const restart = host.holdDown();
      return () => watch(restart());
    }
    host.freeze();
    return () => host.thaw();
  }

  #setLinks({ node, peers }: InjectedFault, { direction }: LinkChoice, conditions: Partial<LinkConditions>): void {
    const { network } = this.#world;
    for (const peer of peers ?? [undefined]) { // `undefined` also covers nodes that join later
      if (direction !== "in") network.set(conditions, { from: node, to: peer });
      if (direction !== "out") network.set(conditions, { from: peer, to: node });
    }
  }
}
