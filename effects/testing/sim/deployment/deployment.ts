// The pods of one simulated deployment, as in Kubernetes: all run one program with one configuration, and find each other
// through DNS. A scenario starts, crashes and wipes them. This file checks the clusters that they form: there should be
// one, it must keep every acknowledged write, and it must not mix with another deployment's.
import * as E from "fp-ts/lib/Either.js";
import type { NodeId } from "../../../../core/entry.ts";
import { type Check, CommittedEntries } from "../../../checks/invariants/mod.ts";
import type { DiskOperation, MemoryDisk } from "../../../base/disk/memory_disk.ts";
import { DIAGNOSTIC_FAILED } from "../../../base/logging/contain.ts";
import type { Logger } from "../../../base/logging/logger.ts";
import { reasonOf } from "../../../base/problem.ts";
import type { Address, Incarnation } from "../../../runtime/storage/storage.ts";
import { decodeRefusal } from "../../../runtime/transport/refusal.ts";
import type { Transport } from "../../../runtime/transport/transport.ts";
import * as invariants from "../../invariants/mod.ts";
import { Machine, type Process } from "../simulated_host/machine.ts";
import { Observer } from "../observe/observer.ts";
import type { Endpoint } from "./pod_network.ts";
import type { ProgramOptions, RunningProgram } from "./programs.ts";
import type { FormedCluster, World } from "./world.ts";

export interface Configuration {
  readonly namespace: string;
  /** The name of the headless service, from which the pods' names derive. Without it, pods have fixed IP addresses. */
  readonly service?: string;
  /** Whether the configuration lists the service instead of the first pods. */
  readonly isShared: boolean;
  /** Whether each pod is configured with its own name. */
  readonly advertises: boolean;
  readonly expect?: number;
  /** Whether each listed pod has its position as its id. A majority can then found a cluster. */
  readonly isNumbered?: boolean;
  /** Whether no id or volume ever changes. All of Raft's invariants then apply, and wall clocks may jump. */
  readonly isPermanent?: boolean;
  /** Whether the cluster may remove members that still have their data. */
  readonly isEphemeral?: boolean;
  readonly program: (options: ProgramOptions, process: PodProcess) => Promise<RunningProgram>;
  /** Called when a program fails to start, or stops by itself. */
  readonly stopped: (process: PodProcess, error: unknown) => void;
}

export interface PodProcess extends Process {
  readonly pod: Pod;
}

export interface Pod {
  readonly name: Address;
  /** Replaced together with the volume. */
  machine: Machine;
  /** The member whose data is on the volume. */
  member: { readonly clusterId: string; readonly id: NodeId } | null;
  /** It changes when a process sets its data aside. */
  incarnation: Incarnation | null;
  /** Whether the volume was rolled back, which breaks Raft's assumptions. */
  isOldCopy: boolean;
  /** Null until the program has started. */
  program: RunningProgram | null;
  /** The program's node, unless its data has been set aside. */
  readonly node: RunningProgram["node"] | null;
  /** Whether the node has stopped because it belongs to a second cluster. */
  hasGivenWay: boolean;
  /** Whether the pod refuses to bootstrap because it has met a cluster. */
  hasMetCluster: boolean;
  /** Null while the pod is stopped. */
  endpoint: Endpoint | null;
  /** Called during each file operation. It may crash the pod. */
  onOperation?: (operation: DiskOperation) => void;
}

/** A log event with one of these fields is about how a cluster forms: a wait, a start, an addition or a removal. */
const FORMING_FIELDS = ["errors", "founders", "incarnation", "formerIncarnation"];

const PORT = 7001;
const INITIAL_SIZE = 3;
const READINESS_TIMEOUT_MS = 800;
type Volume = Pick<Pod, "machine" | "member" | "incarnation" | "isOldCopy" | "hasGivenWay" | "hasMetCluster">;

export class Deployment {
  readonly pods: Pod[] = [];
  /** The id of the first cluster that formed. */
  original: string | null = null;
  /** The writes that the original cluster has acknowledged. */
  readonly acknowledged: number[] = [];
  readonly requests = { answered: 0, rejected: 0, unknown: 0 };
  /** Whether a pod may enter a second cluster, because it cannot tell its situation from a first start. */
  mayFork: (pod: Pod) => boolean = () => false;
  /** Whether a node may be refused for its version, because a later release has started. */
  mayBeOutdated: (id: NodeId) => boolean = () => false;
  /** How many pods the configuration lists or expects. */
  size: number = INITIAL_SIZE;
  readonly #world: World;
  /** With `isPermanent`, one observer checks all pods from their first step. Otherwise, each cluster has its own. */
  readonly #sharedObserver: Pick<FormedCluster, "hosts" | "observer"> | null;
  readonly #nodesSetAside = new WeakSet<RunningProgram["node"]>();
  readonly #onCrash = new WeakMap<Pod, () => void>();
  #nextIndex = 0;
  #lastValue = 0;

  constructor(readonly configuration: Configuration, world: World) {
    this.#world = world;
    this.#sharedObserver = configuration.isPermanent ? this.#observe(invariants.allChecks()) : null;
  }

  /** Adds a stopped pod with an empty volume. `index` selects its name, which by default is a new one. */
  add(index: number = this.#nextIndex++): Pod {
    const setAside = this.#nodesSetAside;
    const pod: Pod = {
      name: this.#nameOf(index),
      ...this.#emptyVolume(() => pod),
      program: null,
      endpoint: null,
      get node() {
        return this.program === null || setAside.has(this.program.node) ? null : this.program.node;
      },
    };
    this.pods.push(pod);
    return pod;
  }

  start(pod: Pod): void {
    if (pod.endpoint !== null) return;
    const { network } = this.#world;
    const { namespace, service, stopped } = this.configuration;
    pod.endpoint = service === undefined
      ? network.attach(namespace, [pod.name], pod.name)
      : network.attach(namespace, [pod.name, `${service}:${PORT}`]);
    this.tell(pod, `starts at ${pod.endpoint.address}`);
    const accused = (from: NodeId, reason: string): void => this.#checkAccusation(pod, from, reason);
    const transport = this.#watchingIncarnation(pod, network.transport(pod.endpoint));
    const process = Object.assign(pod.machine.boot(transport, { accused }), { pod });
    this.#run(process).catch((error) => {
      if (process.isDead) return;
      this.tell(pod, `has stopped: ${reasonOf(error)}`);
      this.check();
      stopped(process, error);
    });
  }

  crash(pod: Pod, { wipe = false } = {}): void {
    this.check();
    pod.machine.crash();
    this.#onCrash.get(pod)?.();
    if (pod.endpoint !== null) this.#world.network.detach(pod.endpoint);
    pod.endpoint = null;
    pod.program = null;
    this.tell(pod, wipe ? "is down and loses its volume" : "is down");
    if (!wipe) return;
    this.#forgetMember(pod);
    Object.assign(pod, this.#emptyVolume(() => pod));
  }

  /** Shuts a pod down gracefully. A program that is still starting is killed. */
  async close(pod: Pod): Promise<void> {
    const { process } = pod.machine;
    this.tell(pod, "closes");
    // The `close` of a process that is killed meanwhile never returns.
    await Promise.race([pod.program?.close(), new Promise<void>((resolve) => this.#onCrash.set(pod, resolve))]);
    if (process?.isDead === false) this.crash(pod);
  }

  /** Replaces a pod's volume with an earlier copy of it. */
  rollBack(pod: Pod, copy: MemoryDisk): void {
    this.crash(pod, { wipe: true });
    pod.machine.replaceDisk(copy);
    pod.isOldCopy = true;
    this.tell(pod, "gets an old copy of its volume");
  }

  /** Whether the pod is a voter of the original cluster and serves reads. */
  async isReady({ node }: Pod): Promise<boolean> {
    if (node === null || E.isLeft(await node.barrier({ timeoutMs: READINESS_TIMEOUT_MS }))) return false;
    const { clusterId, configuration, id } = node.status();
    return clusterId === this.original && configuration.voters.includes(id);
  }

  async write(pod: Pod): Promise<void> {
    const { program } = pod;
    if (program?.write === undefined) return;
    const value = ++this.#lastValue;
    const outcome = await program.write(value);
    if (pod.program !== program) return;
    this.requests[outcome]++;
    if (outcome !== "answered") return;
    const { clusterId } = program.node.status();
    if (clusterId === this.original) this.acknowledged.push(value);
    if (clusterId !== undefined) this.#clusterWithId(clusterId).hasWrites = true;
  }

  /** Checks that every pod has all acknowledged writes. */
  async checkWrites(): Promise<void> {
    for (const { name, program } of this.pods) {
      if (program !== null && program.values === undefined) continue;
      const expected = [...this.acknowledged];
      const values = new Set(await program?.values?.());
      const lost = expected.find((value) => !values.has(value));
      if (lost !== undefined) this.#world.fail("Lasting Writes", `${name} lacks the acknowledged write ${lost}`);
    }
  }

  /** Checks two clusters that have had time to meet, and returns the pods of the second. */
  checkSecondCluster(): readonly Pod[] {
    const running = this.pods.filter(({ hasGivenWay, member, node }) => !hasGivenWay && member && node);
    const second = running.filter(({ member }) => member?.clusterId !== this.original);
    for (const { member, name } of second) {
      if (member && !this.#clusterWithId(member.clusterId).hasWrites) {
        this.#world.fail("A cluster without writes gives way", `${name} runs`);
      }
    }
    // The first cluster cannot notice a pod that its discovery list does not lead to.
    const isListed = second.some((pod) => this.configuration.isShared || this.pods.indexOf(pod) < INITIAL_SIZE);
    this.#requireAlarm(second);
    if (isListed) this.#requireAlarm(running.filter((pod) => !second.includes(pod)));
    return second;
  }

  /** One of these pods, which form one cluster, must have noticed the other cluster. */
  #requireAlarm(pods: readonly Pod[]): void {
    const observations = pods.flatMap(({ node }) => node?.journal.observations() ?? []);
    const hasAlarm = observations.some((seen) =>
      seen.type === "Alert" && seen.code === "OtherCluster" && seen.to === null
    );
    if (pods.length > 0 && !hasAlarm) {
      this.#world.fail("Two clusters raise the alarm", `the cluster of ${pods[0].name} does not`);
    }
  }

  /** Checks what must hold at all times. */
  check(): void {
    if (this.#sharedObserver !== null) return; // its observer sees every step
    const { isEphemeral, namespace } = this.configuration;
    for (const pod of this.pods) {
      const { clusterId, epoch = 0, id = 0, last, removed = [] } = pod.node?.status() ?? {};
      // An empty node takes the id of any cluster that it meets, even if it then stops.
      if (clusterId === undefined || last === 0) continue;
      this.#clusterWithId(clusterId).hasWrites ||= epoch > 0;
      if (pod.member?.clusterId !== clusterId) this.#enter(pod, clusterId);
      pod.member = { clusterId, id };
      if (!pod.isOldCopy) this.#checkStepsOf(pod.machine, this.#clusterWithId(clusterId));
      const victim = this.pods.find(({ isOldCopy, member }) =>
        !isOldCopy && member?.clusterId === clusterId && removed.includes(member.id)
      );
      if (victim !== undefined && !isEphemeral) {
        this.#world.fail(
          "No member with data is removed",
          `${victim.name} in ${namespace} has the data of node ${victim.member?.id}`,
        );
      }
    }
  }

  /** Adds a line about a pod to the story of the run. */
  tell({ name }: Pod, sentence: string): void {
    this.#world.trace.tell(`${this.configuration.namespace}/${name} ${sentence}`);
  }

  /** Called when `pod` refuses a message of node `from`. Only a rolled-back volume or an old release justifies that. */
  #checkAccusation(pod: Pod, from: NodeId, reason: string): void {
    const involvesOldCopy = this.pods.some(({ isOldCopy, machine }) =>
      isOldCopy && (machine.id === from || machine === pod.machine)
    );
    if (involvesOldCopy) return;
    if (decodeRefusal(reason)?.code === "Outdated" && this.mayBeOutdated(from)) return;
    this.#world.fail("Correct nodes accept each other's messages", `node ${from}: ${reason}`);
  }

  /** Called when a pod is first seen in a cluster. */
  #enter(pod: Pod, clusterId: string): void {
    const { name } = pod;
    const { namespace } = this.configuration;
    const cluster = this.#clusterWithId(clusterId);
    this.tell(pod, `is node ${pod.node?.id} of cluster ${clusterId}`);
    this.original ??= clusterId;
    if (cluster.namespace !== namespace) {
      this.#world.fail(
        "Nodes join only their own cluster",
        `${name} in ${namespace} is in a cluster of ${cluster.namespace}`,
      );
    } else if (clusterId !== this.original && !this.mayFork(pod)) {
      this.#world.fail(
        "A deployment forms one cluster",
        `${name} in ${namespace} is in ${clusterId}, not ${this.original}`,
      );
    }
  }

  /** The checks can begin only when no entry is being applied. */
  #checkStepsOf(machine: Machine, { hosts, observer }: FormedCluster): void {
    const { node } = machine;
    if (machine.observer === observer || node === null || node.applied < node.commit) return;
    hosts.push(machine);
    machine.observer = observer;
    observer.started(machine, node, []);
  }

  #forgetMember(pod: Pod): void {
    const { machine, member } = pod;
    machine.observer.wiped(machine);
    const hosts = member === null ? [] : this.#clusterWithId(member.clusterId).hosts;
    if (hosts.includes(machine)) hosts.splice(hosts.indexOf(machine), 1);
    machine.observer = this.#observe([]).observer;
    machine.node = null;
    pod.member = null;
    pod.isOldCopy = false;
  }

  /** Notices from the outside that a process has set its data aside, even if it was killed while it did so. */
  #watchingIncarnation(pod: Pod, transport: Transport): Transport {
    return {
      open: (local, handler) => {
        if (pod.incarnation !== null && pod.incarnation !== local.incarnation) this.#startedOver(pod);
        pod.incarnation = local.incarnation;
        return transport.open(local, handler);
      },
    };
  }

  #startedOver(pod: Pod): void {
    this.check();
    const { isOldCopy, member, name, node } = pod;
    if (node !== null) this.#nodesSetAside.add(node);
    this.#forgetMember(pod);
    if (member === null) return;
    this.tell(pod, "starts over");
    const mustStay = member.clusterId === this.original || this.#clusterWithId(member.clusterId).hasWrites;
    if (mustStay && !isOldCopy && !this.configuration.isEphemeral) {
      this.#world.fail("A cluster with writes never stops", `${name} has set the data of ${member.clusterId} aside`);
    }
  }

  /** A node is checked from when it knows its cluster, so checks that need every vote and acknowledgement are left out. */
  #clusterWithId(id: string): FormedCluster {
    const { clusters } = this.#world;
    const known = clusters.get(id);
    if (known !== undefined) return known;
    const committed = new CommittedEntries();
    const checks = [
      invariants.electionSafety(),
      invariants.leaderAppendOnly(),
      invariants.logMatching(),
      invariants.leaderCompleteness(committed),
      invariants.stateMachineSafety(),
      invariants.oneVotePerTerm(),
      invariants.nothingGoesBack(),
      invariants.committedStays(committed),
      invariants.promisesAreKept(committed),
    ];
    const cluster = { namespace: this.configuration.namespace, ...this.#observe(checks), hasWrites: false };
    clusters.set(id, cluster);
    return cluster;
  }

  #observe(checks: readonly Check[]): Pick<FormedCluster, "hosts" | "observer"> {
    const hosts: Machine[] = [];
    return { hosts, observer: new Observer({ checks, cluster: { hosts }, fail: this.#world.fail.bind(this.#world) }) };
  }

  #emptyVolume(owner: () => Pod): Volume {
    const { hosts, observer } = this.#sharedObserver ?? this.#observe([]);
    const machine = new Machine(this.#sharedObserver === null ? 0 : hosts.length + 1, {
      clock: this.#world.clock,
      random: this.#world.random,
      observer,
      hasClockSteps: this.configuration.isPermanent,
      onOperation: (operation) => owner().onOperation?.(operation),
    });
    hosts.push(machine);
    return { machine, member: null, incarnation: null, isOldCopy: false, hasGivenWay: false, hasMetCluster: false };
  }

  #nameOf(index: number): Address {
    const { service } = this.configuration;
    return service === undefined ? `192.0.2.${index + 1}:${PORT}` : `pod-${index}.${service}:${PORT}`;
  }

  async #run(process: PodProcess): Promise<void> {
    const { advertises, expect, isNumbered, isShared, program, service } = this.configuration;
    const { pod, settings } = process;
    const log: Logger["log"] = (level, message, fields) => {
      // The simulator's own checks run in the node's recorder, so an exception there must not pass unnoticed.
      if (fields?.code === DIAGNOSTIC_FAILED && !process.isDead) {
        this.#world.abort(new Error(`${pod.name}: ${fields.stack}`));
      }
      const isNotable = level === "error" || FORMING_FIELDS.some((name) => fields?.[name] !== undefined);
      if (isNotable && !process.isDead) this.tell(pod, message);
    };
    const cluster = isShared ? [`${service}:${PORT}`] : Array.from({ length: this.size }, (_, i) => this.#nameOf(i));
    const identity = isNumbered && cluster.includes(pod.name)
      ? { id: cluster.indexOf(pod.name) + 1 }
      : { expect: this.size === 1 && pod === this.pods[0] ? 1 : expect };
    const address = advertises ? pod.name : undefined;
    const running = await program({
      ...settings,
      ...identity,
      address,
      cluster,
      logger: { log },
      random: this.#world.random,
    }, process);
    if (!process.isDead) pod.program = running;
    await running.stopped;
  }
}
