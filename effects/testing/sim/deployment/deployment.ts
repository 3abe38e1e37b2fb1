// The pods of one deployment, which all run the same discovery configuration, and the checks on what they do.
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import type { NodeId } from "../../../../core/entry.ts";
import type { Clock } from "../../../runtime/clock/clock.ts";
import { silentLogger } from "../../../runtime/logging/logger.ts";
import { claimId, discoverCluster } from "../../../runtime/node/forming/discovery.ts";
import { jsonCodec } from "../../../runtime/node/contract/json_codec.ts";
import type { RaftNode } from "../../../runtime/node/contract/raft_node.ts";
import { startOver } from "../../../runtime/node/forming/rejoin.ts";
import { startNode, startNodeHandle } from "../../../runtime/start_node.ts";
import { isResettable } from "../../../runtime/storage/set_aside.ts";
import type { StateMachine } from "../../../runtime/node/contract/state_machine.ts";
import { reasonOf } from "../../../runtime/problem.ts";
import type { Random } from "../../../runtime/random/random.ts";
import * as invariants from "../../invariants/mod.ts";
import { Machine, type Process } from "../host/machine.ts";
import { Observer } from "../observe/observer.ts";
import type { Endpoint, PodNetwork } from "./pod_network.ts";

export interface Environment {
  readonly clock: Clock;
  readonly random: Random;
  readonly network: PodNetwork;
  readonly tell: (sentence: string) => void;
  readonly fail: (check: string, sentence: string) => void;
  /** Every cluster that has formed, by id. */
  readonly clusters: Map<string, FormedCluster>;
}

interface FormedCluster {
  /** The deployment in which it was first seen. */
  readonly namespace: string;
  readonly hosts: Machine[];
  readonly observer: Observer;
  /** Whether it has acknowledged a write, or began with the data of another cluster. */
  hasWrites: boolean;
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
  /** Whether each pod has its position in the list as its id, as with `replicate`. A majority can then found a cluster. */
  readonly isNumbered?: boolean;
}

type LedgerNode = RaftNode<number, null, null, readonly number[]>;

export interface Pod {
  readonly name: string;
  /** Replaced together with the volume. */
  machine: Machine;
  /** The member whose data is on the volume. */
  member: { readonly clusterId: string; readonly id: NodeId } | null;
  node: LedgerNode | null;
  /** Whether the node has stopped because it belongs to a second cluster. */
  hasGivenWay: boolean;
  /** Whether the pod refuses to bootstrap because it has met a cluster. */
  hasMetCluster: boolean;
  /** Null while the pod is stopped. */
  endpoint: Endpoint | null;
}

export class Deployment {
  readonly pods: Pod[] = [];
  /** The id of the first cluster that formed. */
  original: string | null = null;
  /** The writes that the original cluster has acknowledged. */
  readonly acknowledged: number[] = [];
  readonly requests = { answered: 0, rejected: 0, unknown: 0 };
  /** Set once a sole founder has lost its volume, which cannot be told from a first start, or data has been copied. */
  mayFork = false;
  /** How many pods the configuration lists or expects. */
  size = 3;
  readonly #environment: Environment;
  #written = 0;

  constructor(readonly configuration: Configuration, environment: Environment) {
    this.#environment = environment;
  }

  add(): Pod {
    const name = `pod-${this.pods.length}.${this.configuration.service}:7001`;
    const pod: Pod = { name, ...this.#emptyVolume(), node: null, endpoint: null };
    this.pods.push(pod);
    return pod;
  }

  start(pod: Pod): void {
    if (pod.endpoint !== null) return;
    const { fail, network } = this.#environment;
    const { namespace, service } = this.configuration;
    pod.endpoint = network.attach(namespace, [pod.name, `${service}:7001`]);
    this.#tell(pod, `starts at ${pod.endpoint.address}`);
    const process = pod.machine.boot(network.transport(pod.endpoint), {
      accused: (from, reason) => fail("Correct nodes accept each other's messages", `node ${from}: ${reason}`),
    });
    this.#run(pod, process).catch((error) => process.isDead || this.#stopped(pod, reasonOf(error)));
  }

  crash(pod: Pod, { wipe = false } = {}): void {
    this.check();
    pod.machine.crash();
    if (pod.endpoint !== null) this.#environment.network.detach(pod.endpoint);
    [pod.endpoint, pod.node] = [null, null];
    this.#tell(pod, wipe ? "crashes and loses its volume" : "crashes");
    if (!wipe) return;
    this.mayFork ||= this.configuration.expect === 1 && pod === this.pods[0];
    pod.machine.observer.wiped(pod.machine);
    Object.assign(pod, this.#emptyVolume());
  }

  /** Whether the pod is a voter of the original cluster and serves reads. */
  async isReady({ node }: Pod): Promise<boolean> {
    if (node === null || E.isLeft(await node.barrier({ timeoutMs: 800 }))) return false;
    const { clusterId, configuration, id } = node.status();
    return clusterId === this.original && configuration.voters.includes(id);
  }

  async write({ node }: Pod): Promise<void> {
    if (node === null) return;
    const value = ++this.#written;
    const result = await node.propose(value, { timeoutMs: 3_000 });
    this.requests[E.isRight(result) ? "answered" : result.left.type === "Rejected" ? "rejected" : "unknown"]++;
    if (E.isLeft(result)) return;
    const { clusterId } = node.status();
    if (clusterId === this.original) this.acknowledged.push(value);
    if (clusterId !== undefined) this.#cluster(clusterId).hasWrites = true;
  }

  /** Checks two clusters that have had time to meet, and returns the pods of the second. */
  checkSecondCluster(): readonly Pod[] {
    const { fail } = this.#environment;
    const running = this.pods.filter(({ hasGivenWay, member, node }) => !hasGivenWay && member && node);
    const second = running.filter(({ member }) => member?.clusterId !== this.original);
    for (const { member, name } of second) {
      if (member && !this.#cluster(member.clusterId).hasWrites) {
        fail("A cluster without writes gives way", `${name} runs`);
      }
    }
    // The first cluster cannot notice a pod that its discovery list does not lead to.
    const isListed = second.some((pod) => this.configuration.isShared || this.pods.indexOf(pod) < 3);
    for (const side of [second, isListed ? running.filter((pod) => !second.includes(pod)) : []]) {
      const observed = side.flatMap(({ node }) => node?.journal.observations() ?? []);
      const hasAlarm = observed.some((one) => one.type === "Alert" && one.code === "OtherCluster" && one.to === null);
      if (side.length > 0 && !hasAlarm) fail("Two clusters raise the alarm", `the cluster of ${side[0].name} does not`);
    }
    return second;
  }

  /** Checks what must hold at all times. */
  check(): void {
    const { fail } = this.#environment;
    const { namespace } = this.configuration;
    for (const pod of this.pods) {
      const { clusterId, epoch = 0, id = 0, last, removed = [] } = pod.node?.status() ?? {};
      // An empty node takes the id of any cluster that it meets, even if it then stops.
      if (clusterId === undefined || last === 0) continue;
      const cluster = this.#cluster(clusterId);
      const { machine } = pod;
      if (pod.member === null && machine.node !== null) {
        cluster.hosts.push(machine);
        machine.observer = cluster.observer;
        cluster.observer.started(machine, machine.node, []);
      }
      cluster.hasWrites ||= epoch > 0;
      pod.member = { clusterId, id };
      this.original ??= clusterId;
      if (cluster.namespace !== namespace) {
        fail(
          "Nodes join only their own cluster",
          `${pod.name} in ${namespace} is in a cluster of ${cluster.namespace}`,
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

  /** A node is checked from when it knows its cluster, so checks that need every vote and acknowledgement are left out. */
  #cluster(id: string): FormedCluster {
    const { clusters, fail } = this.#environment;
    const known = clusters.get(id);
    if (known !== undefined) return known;
    const [committed, hosts] = [new invariants.CommittedEntries(), new Array<Machine>()];
    const checks = [
      ...[invariants.electionSafety(), invariants.leaderAppendOnly(), invariants.logMatching()],
      ...[invariants.leaderCompleteness(committed), invariants.stateMachineSafety(), invariants.oneVotePerTerm()],
      ...[invariants.nothingGoesBack(), invariants.committedStays(committed), invariants.promisesAreKept(committed)],
    ];
    const observer = new Observer({ checks, cluster: { hosts }, fail });
    const cluster = { namespace: this.configuration.namespace, hosts, observer, hasWrites: false };
    clusters.set(id, cluster);
    return cluster;
  }

  #emptyVolume(): Pick<Pod, "machine" | "member" | "hasGivenWay" | "hasMetCluster"> {
    const observer = new Observer({ checks: [], cluster: { hosts: [] }, fail: this.#environment.fail });
    const machine = new Machine(0, { ...this.#environment, observer });
    return { machine, member: null, hasGivenWay: false, hasMetCluster: false };
  }

  async #run(pod: Pod, process: Process): Promise<void> {
    const { advertises, expect, isNumbered, isShared, service } = this.configuration;
    const log = (_level: string, message: string): void => {
      if (/^(Waiting for disc|Bootstrapping|Joining|Added a disc|Removed a)/.test(message)) this.#tell(pod, message);
    };
    const common = { ...process.settings, random: this.#environment.random, logger: { log } };
    const listed = Array.from({ length: this.size }, (_, i) => `pod-${i}.${service}:7001`);
    if (isNumbered) return await this.#runNumbered(pod, process, listed);
    const discovered = await discoverCluster({
      ...common,
      expect: this.size === 1 ? 1 : expect,
      peers: isShared ? [`${service}:7001`] : listed,
      address: advertises ? pod.name : undefined,
      onWait: (reason) => process.isDead || (pod.hasMetCluster = /has met an existing cluster/.test(reason)),
    });
    const node = await startNode({ ...common, ...discovered, stateMachine: ledger() });
    if (!process.isDead) pod.node = node;
    const reason = await node.stopped;
    throw new Error("message" in reason ? reason.message : reason.type);
  }

  /** Does what `startMember` does for a process with an id. */
  async #runNumbered(pod: Pod, process: Process, listed: readonly string[]): Promise<void> {
    const common = { ...process.settings, random: this.#environment.random, logger: silentLogger, address: pod.name };
    const claim = { id: listed.indexOf(pod.name) + 1, members: new Map(listed.map((name, i) => [i + 1, name])) };
    const node = await startNodeHandle({
      ...common,
      ...await claimId(claim, common),
      acceptJoins: true,
      stateMachine: ledger(),
    });
    if (!process.isDead) pod.node = node;
    const reason = await node.stopped;
    const { storage } = common;
    if (node.gaveWay === undefined || !isResettable(storage)) {
      throw new Error("message" in reason ? reason.message : reason.type);
    }
    this.#stopped(pod, node.gaveWay.message);
    pod.machine.observer.wiped(pod.machine);
    Object.assign(pod, { node: null, member: null, hasGivenWay: false });
    pod.machine.observer = this.#emptyVolume().machine.observer;
    await startOver(storage, node.gaveWay, common);
    this.crash(pod);
    this.start(pod);
  }

  #stopped(pod: Pod, why: string): void {
    const { fail } = this.#environment;
    this.#tell(pod, `has stopped: ${why}`);
    this.check();
    pod.hasGivenWay = /belongs to a second cluster|has lost its data, but its cluster still exists/.test(why);
    if (pod.member !== null && this.#cluster(pod.member.clusterId).hasWrites) {
      fail("A cluster with writes never stops", `${pod.name}: ${why}`);
    } else if (!pod.hasGivenWay || pod.member?.clusterId === this.original) {
      fail("Nodes do not stop by themselves", `${pod.name}: ${why}`);
    }
  }

  #tell({ name }: Pod, sentence: string): void {
    this.#environment.tell(`${this.configuration.namespace}/${name} ${sentence}`);
  }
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
