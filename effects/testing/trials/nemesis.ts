// A nemesis (Jepsen's name for the part of a test that injects faults) for the faults that both real processes and
// simulated nodes can suffer: crashes, pauses and network faults. It turns one planned event into actions on a cluster.
import type { NodeId } from "../../../core/entry.ts";
import type { Random } from "../../base/random/random.ts";
import { describeEventAsSentence, groupOf } from "./scheduled_faults.ts";
import type { PlannedEvent, Target } from "./events.ts";
import { CLUSTER_FAULTS, type ClusterFault, type FaultName } from "./faults.ts";
import type { LinkFault, Links } from "./links.ts";

/** A host that faults can be injected into. */
export interface FaultyHost {
  readonly id: NodeId;
  /** The number of times the node has started. */
  readonly incarnation: number;
  /** Whether the process is running. */
  readonly up: boolean;
  /** Whether the process is paused. */
  readonly frozen: boolean;
  /** Whether the host has left the cluster permanently. */
  readonly gone: boolean;
  /** Whether the node is down and allowed to restart. */
  readonly startable: boolean;
  /** Starts the node on its existing data, unless it is running. */
  start(): Promise<void>;
  /** Cuts the power. */
  crash(): void;
  /** Cuts the power now or shortly, as chosen by `random`. */
  crashSoon(random: Random): Promise<void>;
  /** Pauses the process. */
  freeze(): void;
  thaw(): void;
}

/** A cluster that faults can be injected into. */
export interface FaultyCluster<Host extends FaultyHost = FaultyHost> {
  /** All hosts, including removed ones. */
  readonly hosts: readonly Host[];
  /** The members that are running. */
  readonly up: readonly Host[];
  readonly leader: Host | null | Promise<Host | null>;
  readonly links: Links;
  /** An independent random stream for `name`. */
  chance(name: string): Random;
  sleep(ms: number): Promise<void>;
  /** Counts a fault and adds `sentence` to the trace. */
  fault(name: FaultName, sentence: string): void;
  tell(line: string): void;
}

/** An event that applies to both simulated nodes and processes. */
export type ClusterEvent = Extract<PlannedEvent, { readonly type: ClusterFault }>;

/** Whether the event applies to both simulated nodes and processes. */
export function isClusterEvent(event: PlannedEvent): event is ClusterEvent {
  return CLUSTER_FAULTS.some((name) => name === event.type);
}

type LinkEvent = Exclude<ClusterEvent, { readonly type: "blackouts" | "freezes" | "crashes" }>;

type TimedEvent = PlannedEvent & { readonly forMs: number };

export class Nemesis<Host extends FaultyHost = FaultyHost> {
  readonly #cluster: FaultyCluster<Host>;

  constructor(cluster: FaultyCluster<Host>) {
    this.#cluster = cluster;
  }

  /** Injects a fault and resolves when it ends. */
  async inject(event: ClusterEvent): Promise<void> {
    switch (event.type) {
      case "blackouts":
        return await this.#blackout(event);
      case "freezes":
      case "crashes": {
        const host = await this.find(event.node);
        if (host === null || host.gone) return;
        return await (event.type === "freezes" ? this.#freeze(host, event) : this.crash(host, event));
      }
      default:
        return await this.#injectLinkFault(event);
    }
  }

  /** Resolves a target to a host, substituting another host for a removed one. */
  async find(target: Target): Promise<Host | null> {
    const { hosts, up } = this.#cluster;
    if (target === "leader") return await this.#cluster.leader ?? up[0] ?? null;
    const host = hosts.find(({ id }) => id === target);
    if (host !== undefined && !host.gone) return host;
    const present = hosts.filter(({ gone }) => !gone);
    return present[target % present.length] ?? null;
  }

  /** Counts an event and adds it to the trace. */
  note(event: PlannedEvent): void {
    this.#cluster.fault(event.type, describeEventAsSentence(event, this.#cluster.hosts.length));
  }

  /** Crashes a node and restarts it after the event's duration. */
  async crash(host: Host, event: TimedEvent): Promise<void> {
    if (!host.up) return;
    this.note({ type: "crashes", at: event.at, node: host.id, forMs: event.forMs });
    await host.crashSoon(this.chance(event));
    await this.restart(host, event.forMs);
  }

  async restart(host: Host, afterMs: number): Promise<void> {
    await this.#cluster.sleep(afterMs);
    if (!host.startable) return;
    this.#cluster.tell(`Node ${host.id} restarts.`);
    await host.start();
  }

  /** Each event has its own random stream, so removing one while shrinking does not change the others. */
  chance({ at, type }: PlannedEvent): Random {
    return this.#cluster.chance(`${type} ${at}`);
  }

  async #blackout(event: TimedEvent): Promise<void> {
    const { up } = this.#cluster;
    if (up.length === 0) return;
    const random = this.chance(event);
    this.note(event);
    for (const host of up) host.crash();
    await Promise.all(up.map((host) => this.restart(host, event.forMs * (0.5 + random.next() / 2))));
  }

  async #freeze(host: Host, event: Extract<ClusterEvent, { readonly type: "freezes" }>): Promise<void> {
    if (!host.up || host.frozen) return;
    this.note({ ...event, node: host.id });
    const { incarnation } = host;
    host.freeze();
    await this.#cluster.sleep(event.forMs);
    if (host.incarnation !== incarnation) return;
    this.#cluster.tell(`Node ${host.id} resumes.`);
    host.thaw();
  }

  async #injectLinkFault(planned: LinkEvent): Promise<void> {
    const event = await this.#resolveTargets(planned);
    if (event === null) return;
    this.note(event);
    const end = this.#cluster.links.begin(linkFault(event));
    await this.#cluster.sleep(event.forMs);
    end();
  }

  /** Resolves the event's targets to node IDs. Returns null if there are no suitable nodes. */
  async #resolveTargets(event: LinkEvent): Promise<LinkEvent | null> {
    switch (event.type) {
      case "partitions":
      case "partialCuts":
        return event;
      case "slowLinks": {
        const node = await this.find(event.node);
        return node === null ? null : { ...event, node: node.id };
      }
      case "bridges": {
        const bridge = await this.find(event.bridge);
        return bridge === null ? null : { ...event, bridge: bridge.id };
      }
      case "oneWayCuts": {
        const from = await this.find(event.from);
        const to = await this.find(event.to);
        return from === null || to === null || from === to ? null : { ...event, from: from.id, to: to.id };
      }
    }
  }
}

/** The link fault for an event whose targets are resolved. */
function linkFault(event: LinkEvent): LinkFault {
  const cut = (isCut: (from: NodeId, to: NodeId) => boolean): LinkFault => (a, b) => isCut(a, b) ? { isCut: true } : {};
  switch (event.type) {
    case "slowLinks":
      return (a, b) => a === event.node || b === event.node ? { delayMs: event.delayMs } : {};
    case "partitions":
      return cut((a, b) => groupOf(event.mask, a) !== groupOf(event.mask, b));
    case "bridges":
      return cut((a, b) =>
        a !== event.bridge && b !== event.bridge && groupOf(event.mask, a) !== groupOf(event.mask, b)
      );
    case "oneWayCuts":
      return cut((a, b) => a === event.from && b === event.to);
    case "partialCuts":
      return cut((a, b) => event.pairs.some(([x, y]) => (x === a && y === b) || (x === b && y === a)));
  }
}
