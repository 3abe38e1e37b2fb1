// Runs the pods of one simulated deployment, as in Kubernetes: all run one program with one configuration, and find each other
// through DNS. A scenario starts, crashes and wipes them, and writes through them. `cluster_checks.ts` checks the clusters that
// they form.
import * as E from "fp-ts/lib/Either.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { MemoryDisk } from "../../../base/disk/memory_disk.ts";
import { DIAGNOSTIC_FAILED } from "../../../base/logging/contain.ts";
import type { Logger } from "../../../base/logging/logger.ts";
import { reasonOf } from "../../../base/problem.ts";
import type { Address } from "../../../runtime/storage/storage.ts";
import type { Transport } from "../../../runtime/transport/transport.ts";
import { Machine } from "../simulated_host/machine.ts";
import type { ProgramOptions, RunningProgram } from "./programs.ts";
import { INITIAL_SIZE, type Pod, type PodProcess } from "./pod.ts";
import { ClusterChecks } from "./cluster_checks.ts";

/** A log event with one of these fields is about how a cluster forms: a wait, a start, an addition or a removal. */
const FORMING_FIELDS = ["errors", "founders", "incarnation", "formerIncarnation"];

const PORT = 7001;
const READINESS_TIMEOUT_MS = 800;
type Volume = Pick<Pod, "machine" | "member" | "incarnation" | "isOldCopy" | "hasGivenWay" | "hasMetCluster">;

export class Deployment extends ClusterChecks {
  /** The writes that the original cluster has acknowledged. */
  readonly acknowledged: number[] = [];
  readonly requests = { answered: 0, rejected: 0, unknown: 0 };
  /** How many pods the configuration lists or expects. */
  size: number = INITIAL_SIZE;
  readonly #nodesSetAside = new WeakSet<RunningProgram["node"]>();
  readonly #onCrash = new WeakMap<Pod, () => void>();
  #nextIndex = 0;
  #lastValue = 0;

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
    const { network } = this.world;
    const { namespace, service, stopped } = this.configuration;
    pod.endpoint = service === undefined
      ? network.attach(namespace, [pod.name], pod.name)
      : network.attach(namespace, [pod.name, `${service}:${PORT}`]);
    this.tell(pod, `starts at ${pod.endpoint.address}`);
    const accused = (from: NodeId, reason: string): void => this.checkAccusation(pod, from, reason);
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
    if (pod.endpoint !== null) this.world.network.detach(pod.endpoint);
    pod.endpoint = null;
    pod.program = null;
    this.tell(pod, wipe ? "is down and loses its volume" : "is down");
    if (!wipe) return;
    this.forgetMember(pod);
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
    this.#lastValue++;
    const value = this.#lastValue;
    const outcome = await program.write(value);
    if (pod.program !== program) return;
    this.requests[outcome]++;
    if (outcome !== "answered") return;
    const { clusterId } = program.node.status();
    if (clusterId === this.original) this.acknowledged.push(value);
    if (clusterId !== undefined) this.clusterWithId(clusterId).hasWrites = true;
  }

  /** Checks that every pod has all acknowledged writes. */
  async checkWrites(): Promise<void> {
    for (const { name, program } of this.pods) {
      if (program !== null && program.values === undefined) continue;
      const expected = [...this.acknowledged];
      const values = new Set(await program?.values?.());
      const lost = expected.find((value) => !values.has(value));
      if (lost !== undefined) this.world.fail("Lasting Writes", `${name} lacks the acknowledged write ${lost}`);
    }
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
    if (pod.node !== null) this.#nodesSetAside.add(pod.node);
    this.checkStartOver(pod);
  }

  #emptyVolume(owner: () => Pod): Volume {
    const { hosts, observer } = this.sharedObserver ?? this.observe([]);
    const machine = new Machine(this.sharedObserver === null ? 0 : hosts.length + 1, {
      clock: this.world.clock,
      random: this.world.random,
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
    const { pod, settings } = process;
    const options = {
      ...settings,
      ...this.#discoveryOptions(pod),
      logger: this.#loggerOf(process),
      random: this.world.random,
    };
    const running = await this.configuration.program(options, process);
    if (!process.isDead) pod.program = running;
    await running.stopped;
  }

  /** The options by which a pod finds the others. */
  #discoveryOptions(pod: Pod): Pick<ProgramOptions, "address" | "cluster" | "expect" | "id"> {
    const { advertises, expect, isNumbered, isShared, service } = this.configuration;
    const cluster = isShared ? [`${service}:${PORT}`] : Array.from({ length: this.size }, (_, i) => this.#nameOf(i));
    const address = advertises ? pod.name : undefined;
    if (isNumbered && cluster.includes(pod.name)) return { id: cluster.indexOf(pod.name) + 1, address, cluster };
    const isSoleFounder = this.size === 1 && pod === this.pods[0];
    return { expect: isSoleFounder ? 1 : expect, address, cluster };
  }

  /** Adds errors and events about the forming of a cluster to the story of the run. */
  #loggerOf(process: PodProcess): Logger {
    const log: Logger["log"] = (level, message, fields) => {
      if (process.isDead) return;
      // The simulator's own checks run in the node's recorder, so an exception there must not pass unnoticed.
      if (fields?.code === DIAGNOSTIC_FAILED) this.world.abort(new Error(`${process.pod.name}: ${fields.stack}`));
      const isNotable = level === "error" || FORMING_FIELDS.some((name) => fields?.[name] !== undefined);
      if (isNotable) this.tell(process.pod, message);
    };
    return { log };
  }
}
