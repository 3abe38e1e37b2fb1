// Applies the events of a random schedule (`schedule.ts`) to a running cluster.
//
// A partition or a restart may wait for a "moment" at which it does the most harm, such as a node having just answered a vote
// request. That node then becomes the fault's first target.
import type { Cluster } from "./cluster.ts";
import {
  describeNetworkFault,
  describeNodeFault,
  type Moment,
  type NodeFault,
  type ScheduledEvent,
} from "./scheduled_event.ts";

/** In election timeouts: how long a fault waits for its moment, which messages of an unknown format never show. */
export const MAX_WAIT = 3;
/** The maximum number of snapshots that arrive again at once. */
const MAX_STALE_SNAPSHOTS = 8;
/** A cheap filter for the lines that may hold a snapshot. */
const SNAPSHOT_WORDS = /snap|includ/i;

/** Sets the timers of a schedule. `onBegin` is called for each event. Returns a function that ends the faults. */
export function inject(cluster: Cluster, schedule: readonly ScheduledEvent[], onBegin: () => void): () => void {
  const injector = new FaultInjector(cluster);
  injector.start(schedule, onBegin);
  return () => injector.stop();
}

class FaultInjector {
  readonly #cluster: Cluster;
  /** The faults that wait for their moment. */
  readonly #waiting = new Set<NodeFault>();
  /** Each function delivers an earlier snapshot again. */
  readonly #snapshotRepeaters = new Set<() => void>();
  #isActive = true;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  start(schedule: readonly ScheduledEvent[], onBegin: () => void): void {
    const { machines, network, reader } = this.#cluster;
    machines.onCommit = (node) => this.#onMoments({ commit: node });
    machines.onInstall = (node) => this.#onMoments({ install: node });
    this.#cluster.onDelivery = (line, from, to, repeat) => {
      if (this.#waiting.size > 0) this.#onMoments(reader.momentsOf(line, from, to));
      const isSnapshot = machines.compactions > 0 && SNAPSHOT_WORDS.test(line) && reader.kindOf(line) === "snapshot";
      if (isSnapshot) this.#snapshotRepeaters.add(repeat);
    };

    network.slowDown();
    for (const event of schedule) {
      this.#after(event.at, () => {
        onBegin();
        this.#begin(event);
      });
    }
  }

  /** Heals the network, and starts every node that is down. */
  stop(): void {
    this.#isActive = false;
    this.#waiting.clear();
    this.#cluster.network.heal();
    for (const id of this.#cluster.ids) this.#cluster.start(id);
  }

  #begin(event: ScheduledEvent): void {
    const cluster = this.#cluster;
    switch (event.type) {
      case "proposal":
        cluster.note("each node is offered a command");
        return cluster.propose();
      case "snapshots":
        return this.#compactFor(event.duration, event.interval);
      case "staleSnapshots":
        cluster.note("earlier snapshots arrive again");
        for (const repeat of [...this.#snapshotRepeaters].slice(-MAX_STALE_SNAPSHOTS)) this.#after(0, repeat);
        return;
      case "partitions":
      case "restarts":
        return this.#awaitMoment(event);
      default:
        cluster.note(describeNetworkFault(event, cluster.settings.electionMs));
        return cluster.network.degrade(event);
    }
  }

  /** For `timeouts` election timeouts, makes each node compact its log after every `interval` applied entries. */
  #compactFor(timeouts: number, interval: number): void {
    const cluster = this.#cluster;
    const ms = Math.round(timeouts * cluster.settings.electionMs);
    const end = cluster.clock.now() + ms;
    cluster.note(`for ${ms} ms, each node compacts its log when its applied index has risen by ${interval}`);
    cluster.machines.onApply = (node, index, uncompacted) => {
      if (this.#isActive && cluster.clock.now() < end && uncompacted % interval === 0) cluster.compact(node, index);
    };
  }

  /** If the moment does not come in time, the fault hits its planned nodes. */
  #awaitMoment(fault: NodeFault): void {
    this.#waiting.add(fault);
    this.#after(fault.after === null ? 0 : MAX_WAIT, () => {
      if (this.#waiting.delete(fault)) this.#applyNodeFault({ ...fault, after: null });
    });
  }

  /** Starts the first fault that waits for one of these moments. Each moment maps to its node. */
  #onMoments(moments: Partial<Record<Moment, number>>): void {
    for (const fault of this.#waiting) {
      const node = fault.after === null ? undefined : moments[fault.after];
      if (node === undefined) continue;
      this.#waiting.delete(fault);
      this.#after(0, () => this.#applyNodeFault({ ...fault, nodes: fault.nodes.with(0, node) }));
      return;
    }
  }

  #applyNodeFault(planned: NodeFault): void {
    const cluster = this.#cluster;
    const fault = { ...planned, nodes: [...new Set(planned.nodes)] };
    cluster.note(describeNodeFault(fault, cluster.settings.electionMs));
    for (let i = 0; i < (fault.proposals ?? 0); i++) cluster.propose();
    if (fault.type === "partitions") return cluster.network.partition(fault);
    for (const id of fault.nodes) {
      cluster.crash(id);
      this.#after(fault.duration, () => cluster.start(id));
    }
  }

  /** Runs `action` after this many election timeouts, unless the faults have ended by then. */
  #after(timeouts: number, action: () => void): void {
    const { clock, settings } = this.#cluster;
    clock.after(Math.round(timeouts * settings.electionMs), () => {
      if (this.#isActive) action();
    });
  }
}
