// The pods of one deployment, which all run the same discovery configuration, and the checks on what they do.
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import type { NodeId } from "../../../../core/entry.ts";
import type { Clock } from "../../../runtime/clock/clock.ts";
import { discoverCluster } from "../../../runtime/node/discovery.ts";
import { jsonCodec } from "../../../runtime/node/json_codec.ts";
import type { RaftNode } from "../../../runtime/node/raft_node.ts";
import { startNode } from "../../../runtime/node/start_node.ts";
import type { StateMachine } from "../../../runtime/node/state_machine.ts";
import { reasonOf } from "../../../runtime/problem.ts";
import type { Random } from "../../../runtime/random/random.ts";
import { memoryStorage } from "../../../runtime/storage/memory_storage.ts";
import type { Storage } from "../../../runtime/storage/storage.ts";
import type { Endpoint, PodNetwork } from "./pod_network.ts";

export interface Environment {
  readonly clock: Clock;
  readonly random: Random;
  readonly network: PodNetwork;
  readonly tell: (sentence: string) => void;
  readonly fail: (check: string, sentence: string) => void;
  /** The deployment in which each cluster id was first seen. */
  readonly owners: Map<string, string>;
}

export interface Configuration {
  readonly namespace: string;
  /** The name of the headless service, from which the pods' names derive. */
  readonly service: string;
  /** Whether discovery lists the service instead of the first three pods. */
  readonly isShared: boolean;
  /** Whether each pod is configured with its own name. */
  readonly advertises: boolean;
  readonly expect?: number;
}

type LedgerNode = RaftNode<number, null, null, readonly number[]>;

export interface Pod {
  readonly name: string;
  volume: Storage;
  /** The member whose data is on the volume. */
  member: { readonly clusterId: string; readonly id: NodeId } | null;
  node: LedgerNode | null;
  /** Whether the node has stopped because it belongs to a second cluster. */
  isSuperseded: boolean;
  /** Whether the pod refuses to bootstrap because it has met a cluster. */
  hasMetCluster: boolean;
  /** Null while the pod is stopped. */
  kill: (() => Promise<void>) | null;
}

export class Deployment {
  readonly pods: Pod[] = [];
  /** The id of the first cluster that formed. */
  original: string | null = null;
  /** The writes that the original cluster has acknowledged. */
  readonly acknowledged: number[] = [];
  readonly requests = { answered: 0, rejected: 0, unknown: 0 };
  /** Set once a sole founder has lost its volume, which cannot be told from a first start. */
  mayFork = false;
  readonly #environment: Environment;
  #written = 0;

  constructor(readonly configuration: Configuration, environment: Environment) {
    this.#environment = environment;
  }

  add(): Pod {
    const name = `pod-${this.pods.length}.${this.configuration.service}:7001`;
    const pod: Pod = { name, ...emptyVolume(), node: null, kill: null };
    this.pods.push(pod);
    return pod;
  }

  start(pod: Pod): void {
    if (pod.kill !== null) return;
    const { network } = this.#environment;
    const { namespace, service } = this.configuration;
    const endpoint = network.attach(namespace, [pod.name, `${service}:7001`]);
    this.#tell(pod, `starts at ${endpoint.address}`);
    const stopping = new AbortController();
    const started = this.#run(pod, endpoint, stopping.signal).catch((error) => {
      if (!stopping.signal.aborted) this.#stopped(pod, reasonOf(error));
    });
    pod.kill = async () => {
      stopping.abort();
      await started;
      await pod.node?.close({ handOver: false });
      network.detach(endpoint);
    };
  }

  async stop(pod: Pod, { wipe = false } = {}): Promise<void> {
    this.check();
    await pod.kill?.();
    [pod.kill, pod.node] = [null, null];
    this.#tell(pod, wipe ? "stops and loses its volume" : "stops");
    if (!wipe) return;
    this.mayFork ||= this.configuration.expect === 1 && pod === this.pods[0];
    Object.assign(pod, emptyVolume());
  }

  /** Whether the pod is a voter of the original cluster and serves reads. */
  async isReady({ node }: Pod): Promise<boolean> {
    if (node === null || E.isLeft(await node.barrier({ timeoutMs: 800 }))) return false;
    const { clusterId, configuration, id } = node.status();
    return clusterId === this.original && configuration.voters.includes(id);
  }

  /** Resolves with the id of the cluster that has acknowledged the write, if any. */
  async write({ node }: Pod): Promise<string | undefined> {
    if (node === null) return undefined;
    const value = ++this.#written;
    const result = await node.propose(value, { timeoutMs: 3_000 });
    this.requests[E.isRight(result) ? "answered" : result.left.type === "Rejected" ? "rejected" : "unknown"]++;
    if (E.isLeft(result)) return undefined;
    const { clusterId } = node.status();
    if (clusterId === this.original) this.acknowledged.push(value);
    return clusterId;
  }

  /** Checks what must hold at all times. */
  check(): void {
    const { fail, owners } = this.#environment;
    const { namespace } = this.configuration;
    for (const pod of this.pods) {
      const { clusterId, id = 0, removed = [] } = pod.node?.status() ?? {};
      if (clusterId === undefined) continue;
      pod.member = { clusterId, id };
      this.original ??= clusterId;
      owners.set(clusterId, owners.get(clusterId) ?? namespace);
      if (owners.get(clusterId) !== namespace) {
        fail(
          "Nodes join only their own cluster",
          `${pod.name} in ${namespace} is in a cluster of ${owners.get(clusterId)}`,
        );
      } else if (clusterId !== this.original && !this.mayFork) {
        fail("A deployment forms one cluster", `${pod.name} in ${namespace} is in ${clusterId}, not ${this.original}`);
      }
      const victim = this.pods.find(({ member }) => member?.clusterId === clusterId && removed.includes(member.id));
      if (victim !== undefined) {
        fail(
          "No member with data is removed",
          `${victim.name} in ${namespace} has the data of node ${victim.member?.id}`,
        );
      }
    }
  }

  async #run(pod: Pod, endpoint: Endpoint, signal: AbortSignal): Promise<void> {
    const { clock, network, random } = this.#environment;
    const { advertises, expect, isShared, service } = this.configuration;
    const log = (_level: string, message: string): void => {
      if (/^(Waiting for disc|Bootstrapping|Joining|Added a disc|Removed a)/.test(message)) this.#tell(pod, message);
    };
    const common = { clock, random, logger: { log } };
    const discovered = await discoverCluster({
      ...{ ...common, expect, signal, storage: pod.volume, transport: network.transport(endpoint) },
      peers: isShared ? [`${service}:7001`] : [0, 1, 2].map((i) => `pod-${i}.${service}:7001`),
      address: advertises ? pod.name : undefined,
      onWait: (reason) => void (pod.hasMetCluster = /has met an existing cluster/.test(reason)),
    });
    const node = pod.node = await startNode({ ...common, ...discovered, stateMachine: ledger() });
    void node.stopped.then((reason) => {
      if (reason.type !== "Closed") this.#stopped(pod, "message" in reason ? reason.message : reason.type);
    });
  }

  #stopped(pod: Pod, why: string): void {
    this.#tell(pod, `has stopped: ${why}`);
    pod.isSuperseded = /belongs to a second cluster|has lost its data, but its cluster still exists/.test(why);
    if (!pod.isSuperseded || pod.member?.clusterId === this.original) {
      this.#environment.fail("Nodes do not stop by themselves", `${pod.name}: ${why}`);
    }
  }

  #tell({ name }: Pod, sentence: string): void {
    this.#environment.tell(`${this.configuration.namespace}/${name} ${sentence}`);
  }
}

function emptyVolume(): Pick<Pod, "volume" | "member" | "isSuperseded" | "hasMetCluster"> {
  return { volume: memoryStorage(), member: null, isSuperseded: false, hasMetCluster: false };
}

/** Remembers every command. */
function ledger(): StateMachine<number, null, null, readonly number[]> {
  let values: number[] = [];
  return {
    codec: { command: jsonCodec(t.number), reply: jsonCodec(t.null) },
    apply: ({ commands }) => commands.map((value) => (values.push(value), null)),
    query: () => values,
    snapshot() {
      const bytes = new TextEncoder().encode(JSON.stringify(values));
      return (async function* () {
        yield bytes;
      })();
    },
    async restore(chunks) {
      let text = "";
      for await (const chunk of chunks) text += new TextDecoder().decode(chunk);
      values = JSON.parse(text);
    },
  };
}
