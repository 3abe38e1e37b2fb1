// Applies the events of a schedule to a running cluster.
import type { Cluster } from "./cluster.ts";
import {
  describeNetworkFault,
  describeNodeFault,
  type Moment,
  type NodeFault,
  type ScheduledEvent,
} from "./schedule.ts";

/** In election timeouts: how long a fault waits for its moment, which messages of an unknown format never show. */
export const MAX_WAIT = 3;
/** The number of snapshots that arrive again at once. */
const MAX_STALE_SNAPSHOTS = 8;

/** Sets the timers of a schedule. `onBegin` is called for each event. Returns a function that ends the faults. */
export function inject(cluster: Cluster, schedule: readonly ScheduledEvent[], onBegin: () => void): () => void {
  const { clock, machines, network, reader, settings: { electionMs } } = cluster;
  const waiting = new Set<NodeFault>();
  /** Each function delivers an earlier snapshot again. */
  const snapshots = new Set<() => void>();
  let isActive = true;
  const after = (timeouts: number, action: () => void): unknown =>
    clock.after(Math.round(timeouts * electionMs), () => isActive && action());
  const strike = (planned: NodeFault): void => {
    const fault = { ...planned, nodes: [...new Set(planned.nodes)] };
    cluster.note(describeNodeFault(fault, electionMs));
    for (let i = 0; i < (fault.proposals ?? 0); i++) cluster.propose();
    if (fault.type === "partitions") return network.partition(fault);
    for (const id of fault.nodes) {
      cluster.crash(id);
      after(fault.duration, () => cluster.start(id));
    }
  };
  const reach = (moments: Partial<Record<Moment, number>>): void => {
    for (const fault of waiting) {
      const node = fault.after === null ? undefined : moments[fault.after];
      if (node === undefined) continue;
      waiting.delete(fault);
      after(0, () => strike({ ...fault, nodes: fault.nodes.with(0, node) }));
      return;
    }
  };
  const begin = (event: ScheduledEvent): void => {
    onBegin();
    switch (event.type) {
      case "proposal":
        cluster.note("each node is offered a command");
        return cluster.propose();
      case "snapshots": {
        const ms = Math.round(event.duration * electionMs);
        const end = clock.now() + ms;
        cluster.note(`for ${ms} ms, each node compacts its log when its applied index has risen by ${event.interval}`);
        machines.onApply = (node, index, uncompacted) =>
          isActive && clock.now() < end && uncompacted % event.interval === 0 && cluster.compact(node, index);
        return;
      }
      case "staleSnapshots":
        cluster.note("earlier snapshots arrive again");
        return [...snapshots].slice(-MAX_STALE_SNAPSHOTS).forEach((repeat) => after(0, repeat));
      case "partitions":
      case "restarts":
        waiting.add(event);
        after(event.after === null ? 0 : MAX_WAIT, () => waiting.delete(event) && strike({ ...event, after: null }));
        return;
      default:
        cluster.note(describeNetworkFault(event, electionMs));
        return network.degrade(event);
    }
  };
  machines.onCommit = (node) => reach({ commit: node });
  machines.onInstall = (node) => reach({ install: node });
  cluster.onDelivery = (line, from, to, repeat) => {
    if (waiting.size > 0) reach(reader.momentsOf(line, from, to));
    if (machines.compactions > 0 && /snap|includ/i.test(line) && reader.kindOf(line) === "snapshot") {
      snapshots.add(repeat);
    }
  };
  network.slowDown();
  for (const event of schedule) after(event.at, () => begin(event));
  return () => {
    isActive = false;
    waiting.clear();
    network.heal();
    for (const id of cluster.ids) cluster.start(id);
  };
}
