// Draws how a cluster starts and what then happens to its processes, and checks the guarantees of forming. The operator
// does only what a process asks for, and each remedy must work the first time.
import * as O from "fp-ts/lib/Option.js";
import type { MemoryDisk } from "../../../../effects/base/disk/memory_disk.ts";
import type { Logger } from "../../../../effects/base/logging/logger.ts";
import { reasonOf } from "../../../../effects/base/problem.ts";
import { Deployment } from "../../../../effects/testing/sim/deployment/deployment.ts";
import type { Pod, PodProcess } from "../../../../effects/testing/sim/deployment/pod.ts";
import type { ProgramOptions, RunningProgram } from "../../../../effects/testing/sim/deployment/programs.ts";
import { World } from "../../../../effects/testing/sim/deployment/world.ts";
import { Application, type ApplicationOptions } from "./application.ts";
import type { Excuse, Outcome } from "./sweep.ts";

const INCIDENTS = [
  "emptied disk",
  "emptied disk",
  "emptied in isolation",
  "old copy",
  "partition",
  "blackout",
  "restart",
  "transfers",
] as const;

export interface IncidentPlan extends ApplicationOptions {
  /** With "one address" and "growth", one process runs alone at first. Only "growth" then lengthens the list. */
  readonly start: "list" | "DNS name" | "one address" | "growth";
  readonly hasIds: boolean;
  /** Whether processes have names and changing IP addresses, instead of fixed addresses. */
  readonly hasNames: boolean;
  readonly hasTieBreaker: boolean;
  /** Whether the original process of a growing cluster is down until the added ones have had time to elect a leader. */
  readonly isOriginalLate: boolean;
  /** Whether clients also change the state of a second cluster. Otherwise, their requests to it change nothing. */
  readonly writesAnywhere: boolean;
  /** The file operations during which processes are killed. */
  readonly kills: "none" | "any" | "rename";
  readonly incidents: readonly typeof INCIDENTS[number][];
  /** The index of the pod that the incidents strike. By default, each draws one. */
  readonly victim?: number;
}

/** Runs one seed. `fixed` replaces parts of what it draws. */
export async function runIncidents(seed: number, fixed: Partial<IncidentPlan> = {}): Promise<Outcome> {
  const world = new World(seed, { links: { minDelayMs: 0.2, maxDelayMs: 2 }, maxDnsLagMs: 2_000, hasReports: true });
  const start = world.pick(["list", "DNS name", "one address", "growth", "growth"] as const);
  const run = new IncidentRun(world, {
    start,
    program: world.pick(["store", "store", "job", "RaftKV"] as const),
    hasIds: world.below(3) > 0 && start !== "DNS name",
    hasNames: world.below(4) === 0 || start === "DNS name",
    hasTieBreaker: world.below(3) === 0,
    isOriginalLate: world.below(2) === 0,
    writesAnywhere: world.below(4) === 0,
    kills: world.pick(["none", "any", "rename"] as const),
    cleanupMs: world.pick([0, 0, 0, 300, 9_000]),
    paddingBytes: world.pick([0, 0, 40_000]),
    incidents: [world.pick(INCIDENTS), world.pick(INCIDENTS)],
    ...fixed,
  });
  const failure = await world.run(() => run.operate(), 10 * RECOVERY_MS);
  return { failure, excuses: [...run.excuses] };
}

/** A cluster with names may wait a minute before it gives way. */
const RECOVERY_MS = 90_000;

/** How long a process may need to notice a peer that can reach it. */
const NOTICE_MS = 2_000;

/** How long a process may need to open its port. */
const START_MS = 50;

/** How long two clusters with writes may run before both must have raised the alarm. */
const ALARM_MS = 15_000;

const POLL_MS = 200;

const ASKS_FOR_EMPTY_DIRECTORY = /delete this process's data directory|with an empty data directory/;

class IncidentRun {
  readonly excuses = new Set<Excuse>();
  readonly #world: World;
  readonly #plan: IncidentPlan;
  readonly #deployment: Deployment;
  readonly #application: Application;
  /** Whether this is `serve --cluster`, which asks nobody at its start and leaves new members to the operator. */
  readonly #isManual: boolean;
  /** Whether the configuration lets empty processes found a cluster without an answer from every other one. */
  readonly #canFork: boolean;
  /** The pods whose volumes no fault has touched since the last recovery. */
  #survivors = new Set<Pod>();
  /** The pod whose volume was copied while it ran alone. */
  #soleFounder: Pod | undefined;
  /** The empty pods that, at some time, could hear of no survivor. Only these may found a second cluster. */
  readonly #uninformed = new Set<Pod>();
  /** The pods that have been told to start with an empty directory. */
  readonly #advised = new Set<Pod>();
  /** The pods that may need the operator, once. */
  readonly #damaged = new Set<Pod>();
  /** The old copies that have stopped once, and so know that they are old. */
  readonly #knownOld = new Set<Pod>();
  /** For each pod, a copy of its volume from before its last start. */
  readonly #copies = new Map<Pod, MemoryDisk>();
  /** The ids that the operator has assigned. */
  readonly #assignedIds = new Map<Pod, number>();
  /** Until this time, the old copy of a sole voter cannot know that it is old. */
  #unawareUntil = 0;
  /** Under stale DNS, an emptied sole founder can fork again. The operator therefore keeps writes away from it. */
  #isRepairing = false;
  /** What has happened in a second cluster. */
  #second = { isWritten: false, hasAcknowledged: false, hasReported: false };

  constructor(world: World, plan: IncidentPlan) {
    this.#world = world;
    this.#plan = plan;
    // `serve` has no ids for a list of one address that others join by themselves.
    const isNumbered = plan.hasIds && !(plan.program === "RaftKV" && plan.start === "one address");
    this.#isManual = isNumbered && plan.program === "RaftKV" && plan.start === "list";
    this.#application = new Application(plan, world, ({ pod }) => this.#isApart(pod));
    this.#deployment = new Deployment({
      namespace: "app",
      service: plan.hasNames ? "app" : undefined,
      isShared: plan.start === "DNS name",
      advertises: true,
      isNumbered,
      program: (options, process) => this.#startProgram(options, process),
      stopped: ({ pod }, error) => this.#stopped(pod, reasonOf(error)),
    }, world);
    this.#canFork = isNumbered || plan.start === "one address";
    this.#deployment.mayFork = (pod) => this.#uninformed.has(pod);
    world.trace.tell(`The plan is ${JSON.stringify(plan)}.`);
  }

  async operate(): Promise<void> {
    this.#world.spawn(this.#useCluster());
    await this.#form();
    for (const incident of this.#plan.incidents) {
      const pod = this.#deployment.pods[this.#plan.victim ?? this.#world.pick([0, 0, 1, 2])];
      this.#deployment.tell(pod, `has the incident "${incident}"`);
      await this.#strike(incident, pod);
      await this.#recover();
    }
  }

  // ---- Starts and faults ----

  async #form(): Promise<void> {
    const world = this.#world;
    const deployment = this.#deployment;
    const { isOriginalLate, start } = this.#plan;
    const first = deployment.add();
    if (start === "one address" || start === "growth") {
      deployment.size = 1;
      this.#start(first);
      await this.#recover();
      await this.#closeAndCopy(first);
      this.#soleFounder = first;
      if (start === "growth") deployment.size = 3;
    }
    const added = [deployment.add(), deployment.add()];
    const isLate = isOriginalLate && start === "growth";
    for (const pod of world.shuffled(isLate ? added : deployment.pods)) {
      this.#start(pod);
      await world.sleep(world.below(world.pick([10, 1_500])));
    }
    if (isLate) {
      await world.sleep(2_000 + world.below(2_000));
      this.#start(first);
    }
    if (world.below(5) === 0) await this.#isolate(world.pick(deployment.pods));
    await this.#recover();
  }

  async #strike(incident: typeof INCIDENTS[number], pod: Pod): Promise<void> {
    const world = this.#world;
    const deployment = this.#deployment;
    switch (incident) {
      case "emptied disk":
      case "emptied in isolation":
        deployment.crash(pod, { wipe: true });
        this.#survivors.delete(pod);
        if (this.#isManual) this.#damaged.add(pod);
        await world.sleep(world.below(2_000));
        if (incident === "emptied in isolation") return await this.#isolate(pod, () => this.#start(pod));
        this.#start(pod);
        return world.below(3) === 0 ? await this.#secondFault() : undefined;
      case "old copy": {
        if (!this.#copies.has(pod)) {
          await this.#strike("restart", pod);
          await this.#recover();
        }
        deployment.rollBack(pod, this.#copies.get(pod)!);
        this.#survivors.delete(pod);
        if (pod === this.#soleFounder) this.excuses.add("an old copy of a sole voter started");
        this.#damaged.add(pod);
        await world.sleep(world.below(2_000));
        return this.#start(pod);
      }
      case "partition":
        world.network.reports.report(pod.member?.id ?? 0);
        return await this.#isolate(pod);
      case "blackout":
        for (const one of deployment.pods) deployment.crash(one);
        for (const one of world.shuffled(deployment.pods)) {
          await world.sleep(world.below(1_000));
          this.#start(one);
        }
        return;
      case "transfers":
        for (const { node } of deployment.pods) {
          await node?.transferLeadership(node.id);
          await world.sleep(500);
        }
        return;
      case "restart":
        await this.#closeAndCopy(pod);
        return this.#start(pod);
    }
  }

  async #secondFault(): Promise<void> {
    const pod = this.#world.pick(this.#deployment.pods);
    await this.#world.sleep(this.#world.below(1_500));
    await (this.#world.below(2) === 0 ? this.#isolate(pod) : this.#kill(pod));
  }

  async #isolate(pod: Pod, meanwhile?: () => void): Promise<void> {
    this.#deployment.tell(pod, "is isolated");
    this.#world.network.isolated = [pod.name];
    meanwhile?.();
    this.#noteUninformed();
    await this.#world.sleep(500 + this.#world.below(2_500));
    this.#world.network.isolated = [];
    this.#deployment.tell(pod, "is reachable again");
  }

  async #kill(pod: Pod): Promise<void> {
    if (pod.endpoint === null) return;
    this.#deployment.crash(pod);
    this.#noteUninformed();
    await this.#world.sleep(this.#world.below(500));
    this.#deployment.start(pod);
  }

  async #closeAndCopy(pod: Pod): Promise<void> {
    await this.#deployment.close(pod);
    if (!this.#copies.has(pod)) this.#copies.set(pod, pod.machine.disk.crash(this.#world.random));
  }

  /** Starts a pod, which may be killed once during a file operation. */
  #start(pod: Pod): void {
    const { kills } = this.#plan;
    let remaining = this.#world.below(kills === "rename" ? 4 : 80);
    pod.onOperation = ({ path, type }) => {
      if (!(kills === "any" || (kills === type && !path.endsWith(".tmp"))) || remaining-- !== 0) return;
      this.#deployment.tell(pod, `is killed during the ${type} of ${path}`);
      this.#world.spawn(this.#kill(pod));
    };
    this.#deployment.start(pod);
  }

  #startProgram(options: ProgramOptions, process: PodProcess): Promise<RunningProgram> {
    const { pod } = process;
    const log: Logger["log"] = (level, message, fields) => {
      options.logger.log(level, message, fields);
      if (process.isDead) return;
      if (level === "error" && Number(fields?.acknowledged) > 0) this.#second.hasReported = true;
    };
    this.#noteUninformed();
    if (pod.isOldCopy) this.#unawareUntil = this.#world.clock.now() + NOTICE_MS;
    const id = this.#assignedIds.get(pod);
    const isTieBreaker = this.#plan.hasTieBreaker && pod === this.#deployment.pods[2];
    const logged = { ...options, logger: { log } };
    return this.#application.start(id === undefined ? logged : { ...logged, id, join: true }, process, {
      isTieBreaker,
    });
  }

  // ---- The limits of what a process can know ----

  /** Whether a survivor answers at an address that `pod` lists, or dials `pod` if that lists only itself. */
  #canHearSurvivor({ endpoint, isOldCopy, name }: Pod): boolean {
    const { clock, network } = this.#world;
    return [...this.#survivors].some((other) => {
      if (!endpoint || !other.endpoint || clock.now() < other.endpoint.from + START_MS) return false;
      return this.#deployment.size > 1 && !isOldCopy
        ? network.reaches(endpoint, other.name, other.endpoint)
        : network.reaches(other.endpoint, name, endpoint);
    });
  }

  #noteUninformed(): void {
    const { pods, size } = this.#deployment;
    for (const pod of pods.slice(0, size)) {
      if (pod.endpoint === null || this.#survivors.has(pod) || this.#canHearSurvivor(pod)) continue;
      if (pod.isOldCopy) this.#unawareUntil = this.#world.clock.now() + NOTICE_MS;
      else if (this.#canFork && this.#survivors.size > 0 && pod.member === null) {
        this.#uninformed.add(pod);
        this.excuses.add("founders started empty while every survivor was silent");
      }
    }
  }

  #isApart(pod: Pod): boolean {
    if (pod.isOldCopy) {
      return pod === this.#soleFounder && !this.#knownOld.has(pod) && this.#world.clock.now() < this.#unawareUntil;
    }
    if (pod.member === null) this.#deployment.check();
    return this.#deployment.mayFork(pod) && pod.member?.clusterId !== this.#deployment.original;
  }

  // ---- Clients ----

  async #useCluster(): Promise<void> {
    for (;;) {
      await this.#world.sleep(POLL_MS);
      this.#deployment.check();
      this.#noteUninformed();
      const running = this.#application.runs.active.map(({ process }) => process.pod.name);
      if (running.length > 1) this.#world.fail("One job runs", `it runs in ${running.join(" and ")}`);
      for (const pod of this.#deployment.pods) {
        const isSuspect = pod.isOldCopy || pod.member?.clusterId !== this.#deployment.original;
        if (this.#world.below(isSuspect ? 3 : 20) === 0) this.#world.spawn(this.#request(pod));
      }
    }
  }

  async #request(pod: Pod): Promise<void> {
    const { program } = pod;
    if (program?.write === undefined) return;
    if (!this.#isApart(pod)) return await this.#deployment.write(pod);
    if (pod.isOldCopy) return;
    if (this.#plan.writesAnywhere && !this.#isRepairing) {
      this.#second.isWritten = true;
      return await this.#deployment.write(pod);
    }
    if (await program.write(null) !== "answered" || pod.program !== program || !this.#isApart(pod)) return;
    if (!this.#second.hasAcknowledged) this.#deployment.tell(pod, "acknowledges a request in a second cluster");
    this.#second.hasAcknowledged = true;
  }

  // ---- The operator ----

  #stopped(pod: Pod, why: string): void {
    if (!ASKS_FOR_EMPTY_DIRECTORY.test(why) || !this.#mayNeedOperator(pod)) {
      return this.#world.fail("Nodes do not stop by themselves", `${pod.name}: ${why}`);
    }
    // A supervisor restarts the process before an operator comes. A sole voter could serve again then.
    if (pod.isOldCopy && pod === this.#soleFounder && !this.#knownOld.has(pod)) {
      this.#knownOld.add(pod);
      return this.#world.spawn(this.#kill(pod));
    }
    this.#advised.add(pod);
    this.#deployment.crash(pod);
  }

  /** An emptied process that could not ask has kept its id, and is refused. */
  #mayNeedOperator(pod: Pod): boolean {
    return this.#damaged.has(pod) || (this.#deployment.mayFork(pod) && pod.member === null);
  }

  /** `serve` keeps running when it is refused or was removed, and `doctor` advises an empty directory. */
  #isRefused({ node }: Pod): boolean {
    return this.#plan.program === "RaftKV" && node !== null &&
      node.journal.observations().some((seen) =>
        seen.to === null && (seen.type === "Removed" ||
          (seen.type === "Unreachable" &&
            /LostData|RolledBack|lost its data|older than it was/.test(seen.refusal ?? "")))
      );
  }

  /** Waits until the pods are exactly the voters of the original cluster, and checks its state. */
  async #recover(): Promise<void> {
    const world = this.#world;
    const deployment = this.#deployment;
    for (const began = world.clock.now(); !this.#isWhole(); await world.sleep(POLL_MS)) {
      const elapsedMs = world.clock.now() - began;
      const uptimes = deployment.pods.map(({ endpoint }) => endpoint ? world.clock.now() - endpoint.from : 0);
      const second = deployment.pods.filter(({ member }) => member && member.clusterId !== deployment.original);
      const isRefused = (pod: Pod) => elapsedMs > 2 * NOTICE_MS && this.#mayNeedOperator(pod) && this.#isRefused(pod);
      const advised = deployment.pods.filter((pod) => this.#advised.has(pod) || isRefused(pod));
      if (advised.length > 0) await this.#empty(advised);
      else if (second.length > 0 && this.#second.isWritten && Math.min(elapsedMs, ...uptimes) > ALARM_MS) {
        // A write with an unknown outcome also keeps a cluster from giving way.
        for (const { member } of second) world.clusters.get(member!.clusterId)!.hasWrites = true;
        deployment.checkSecondCluster();
        this.#isRepairing = true;
        this.#second.isWritten = false;
        await this.#empty(second);
      } else if (elapsedMs > RECOVERY_MS) world.fail("The cluster recovers", this.#describe());
    }
    for (const pod of deployment.pods) pod.onOperation = undefined;
    if (this.#second.hasAcknowledged && !this.#second.hasReported) {
      world.fail("Discarded requests are reported", "a cluster gave way, and no error counts what it had acknowledged");
    }
    this.#second = { isWritten: false, hasAcknowledged: false, hasReported: false };
    this.#isRepairing = false;
    this.#survivors = new Set(deployment.pods);
    this.#uninformed.clear();
    this.#damaged.clear();
    await deployment.write(deployment.pods[0]);
    await deployment.checkWrites();
    await world.sleep(100); // until its last membership change is synced, the cluster may need every vote
  }

  async #empty(pods: readonly Pod[]): Promise<void> {
    const deployment = this.#deployment;
    for (const pod of pods) {
      deployment.tell(pod, "is emptied by the operator");
      deployment.crash(pod, { wipe: true });
      for (const set of [this.#advised, this.#damaged, this.#knownOld, this.#uninformed]) set.delete(pod);
    }
    await this.#world.sleep(NOTICE_MS);
    for (const pod of pods) {
      if (this.#isManual) await this.#addUnderNewId(pod);
      else deployment.start(pod);
    }
  }

  async #addUnderNewId(pod: Pod): Promise<void> {
    const { pods } = this.#deployment;
    const old = this.#assignedIds.get(pod) ?? pods.indexOf(pod) + 1;
    const id = Math.max(pods.length, ...this.#assignedIds.values()) + 1;
    const member = pods.find(({ node }) => node !== null)?.node;
    this.#assignedIds.set(pod, id);
    this.#copies.delete(pod); // its start would be refused, because the id differs
    await member?.changeMembers({ remove: [old] });
    this.#deployment.start(pod);
    await member?.changeMembers({ add: new Map([[id, pod.name]]) }, { timeoutMs: 20_000 });
  }

  #isWhole(): boolean {
    const { original, pods } = this.#deployment;
    return this.#application.isWorking && pods.every(({ isOldCopy, member, node }) => {
      if (node === null || isOldCopy || member?.clusterId !== original) return false;
      const { applied, last, lead, members } = node.status();
      return O.isSome(lead) && applied === last && members.length === pods.length &&
        members.every(({ connected, id, part }) =>
          part === "voter" && (connected || id === node.id) && pods.some((pod) => pod.node?.id === id)
        );
    });
  }

  #describe(): string {
    const { highestFence, runs } = this.#application;
    const fences = runs.active.map(({ fence }) => fence);
    return `${describePods(this.#deployment.pods)}; the job runs with the fences [${fences}], after ${highestFence}`;
  }
}

export function describePods(pods: readonly Pod[]): string {
  return pods.map(({ name, node }) => {
    if (node === null) return `${name} has no node`;
    const { clusterId, configuration: { learners, voters }, forming, id, role } = node.status();
    const wait = forming ? `, ${forming.state}` : "";
    return `${name} is ${role} ${id} of ${clusterId}, with voters [${voters}] and learners [${learners}]${wait}`;
  }).join("; ");
}
