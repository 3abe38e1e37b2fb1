// A reducer cluster that begins in given states, and whose disks and state machines finish at once.
import type { Message, Node, NodeId, Outbox } from "../../core/mod.ts";
import { idsOf } from "../../effects/host/pure_host.ts";
import { ReducerCluster } from "../core/cluster/cluster.ts";
import { ReducerHost } from "../core/cluster/host.ts";

export interface NodeRunStep {
  readonly message: Message;
  readonly after: Node;
  readonly outbox: Outbox;
}

export class InstantCluster extends ReducerCluster {
  /** The nodes must have no write or apply in progress. */
  constructor(nodes: readonly Node[], onStep: (step: NodeRunStep) => void) {
    super();
    this.observers.push({ stepped: ({ after, message, outbox }) => onStep({ message, after, outbox }) });
    for (const node of nodes) {
      const { applied: index, configuration, id, log, options } = node;
      const machine = { index, term: log.termAt(index), configuration: idsOf(configuration) };
      this.hosts.push(
        Object.assign(new ReducerHost(id, options, { hardState: null, log, snapshot: null }, machine), { node }),
      );
    }
  }

  /** Takes a snapshot that contains `data`, and compacts the log except for `keep` entries. */
  compact(id: NodeId, data: Uint8Array<ArrayBuffer>, keep: number): void {
    const host = this.host(id);
    this.receive(id, { type: "SnapshotAvailable", ...host.machine, data });
    this.receive(id, { type: "Compact", index: Math.max(0, host.machine.index - keep) });
    host.disk = { ...host.disk, log: host.log() };
  }
}
