// Ephemeral members as a container platform runs them: each new process has an empty volume and some free address.
// Nobody repairs the cluster, unless the faults go beyond a limit.
import { reasonOf } from "../../../../effects/base/problem.ts";
import { Deployment } from "../../../../effects/testing/sim/deployment/deployment.ts";
import type { Pod, PodProcess } from "../../../../effects/testing/sim/deployment/pod.ts";
import type { LinkFault } from "../../../../effects/testing/sim/deployment/pod_network.ts";
import type { ProgramOptions, RunningProgram } from "../../../../effects/testing/sim/deployment/programs.ts";
import { World } from "../../../../effects/testing/sim/deployment/world.ts";
import type { Failure } from "../../../../effects/testing/sim/observe/outcome.ts";
import { Application, type ApplicationOptions, type Release, type Role } from "./application.ts";
import { type Declaration, FaultLedger } from "./fault_ledger.ts";
import { FleetWatch } from "./fleet_watch.ts";
import type { Excuse } from "./sweep.ts";

export interface FleetOptions extends ApplicationOptions {
  readonly maxDnsLagMs: number;
  /** Whether `cluster` lists the founders' IP addresses instead of one DNS name. */
  readonly hasList?: boolean;
  /** What the first process is. Unless it is ephemeral, it keeps its volume and is never replaced. */
  readonly first?: "ephemeral" | "permanent" | "tie-breaker";
  /** Whether a process that closes gets no new connections, as behind the sidecar of a service mesh. */
  readonly hasSidecars?: boolean;
  /** How long each task of a process may wait for a CPU. This counts as no fault. */
  readonly cpuWaitMs?: number;
  /** The probability that a process starts with `leaseEndsOnDisconnect`. */
  readonly shortLeases?: number;
}

export interface Strategy {
  /** How many processes may run beyond `replicas`. */
  readonly surge: number;
  /** How many processes fewer than `replicas` may be ready. */
  readonly unavailable: number;
  /** Whether old processes are killed instead of closed. */
  readonly kills?: boolean;
}

interface PodSpec extends Declaration, Role {
  readonly index: number;
  readonly release: Release;
}

const GRACE_MS = 30_000;
const POLL_MS = 250;

/** How long the checks of safety continue beyond a limit, before the operator starts afresh. */
const AFTERMATH_MS = 5_000;

/** Ends a scenario whose faults have gone beyond a limit. */
class BeyondLimit extends Error {}

export class Fleet {
  readonly world: World;
  readonly deployment: Deployment;
  readonly excuses = new Set<Excuse>();
  ledger: FaultLedger<Pod>;
  replicas = 3;
  /** The `expect` option of new processes. */
  expect = 3;
  /** What new processes run. */
  release: Release = { appVersion: 0 };
  /** Called when a process opens its port: once to find its place, and once for its node. */
  onListen?: (pod: Pod) => void;
  readonly #application: Application;
  readonly #closing = new Set<Pod>();
  readonly #specs = new Map<Pod, PodSpec>();
  /** The versions that have run since the last `settle`. A process cannot write while a member has a lower one. */
  #appVersions = new Set<number>();
  #watch: FleetWatch;
  #phase: "first start" | "running" | "beyond a limit" = "first start";
  /** The time and term of the last `settle`, and the number of closes since. */
  #settled = { at: -Infinity, term: 0, closes: 0 };

  constructor(seed: number, readonly options: FleetOptions) {
    const { hasList = false, maxDnsLagMs } = options;
    const world = new World(seed, { links: { minDelayMs: 0.2, maxDelayMs: 2 }, maxDnsLagMs, hasReports: true });
    this.world = world;
    this.#application = new Application(options, world);
    this.deployment = new Deployment({
      namespace: "app",
      service: hasList ? undefined : "app",
      isShared: !hasList,
      advertises: hasList,
      isEphemeral: true,
      program: (given, process) => this.#startProgram(given, process),
      stopped: ({ pod }, error) => world.fail("Nodes do not stop by themselves", `${pod.name}: ${reasonOf(error)}`),
    }, world);
    this.deployment.mayFork = (pod) => this.#phase === "beyond a limit" && !this.#reachesSurvivor(pod);
    this.deployment.mayBeOutdated = (id) =>
      [...this.#closing].some((pod) =>
        pod.node?.id === id && this.#specOf(pod).release.appVersion < this.release.appVersion
      );
    this.ledger = new FaultLedger(world.clock);
    this.#watch = new FleetWatch(world, this.deployment);
  }

  /** The pods that the platform does not want to stop. */
  get pods(): readonly Pod[] {
    return this.deployment.pods.filter((pod) => !this.#closing.has(pod));
  }

  /** Those of `pods` that the platform may discard. */
  get ephemeralPods(): readonly Pod[] {
    return this.pods.filter((pod) => this.#specOf(pod).isEphemeral);
  }

  get isJobRunning(): boolean {
    return this.#application.isWorking;
  }

  get voters(): readonly number[] {
    return this.#watch.latest()?.configuration.voters ?? [];
  }

  /** Starts the replicas, with `firstStart` if it is given, and runs `scenario` under load. */
  run(scenario: () => Promise<void>, limitMs = 900_000, firstStart?: () => Promise<void>): Promise<Failure | null> {
    this.deployment.size = this.expect;
    this.world.spawn(this.#useCluster());
    return this.world.run(async () => {
      await firstStart?.();
      await this.settle();
      try {
        await scenario();
      } catch (error) {
        if (!(error instanceof BeyondLimit)) throw error;
        await this.#startAfresh();
      }
    }, limitMs);
  }

  // ---- One process ----

  add(): Pod {
    const { deployment, expect, options: { first = "ephemeral", hasList }, release } = this;
    const taken = deployment.pods.map((pod) => this.#specOf(pod).index);
    let index = hasList ? 0 : this.#specs.size;
    while (taken.includes(index)) index++;
    const kind = this.#specs.size === 0 ? first : "ephemeral";
    const spec = { expect, index, isEphemeral: kind === "ephemeral", isTieBreaker: kind === "tie-breaker", release };
    const pod = deployment.add(index);
    this.#specs.set(pod, spec);
    const isNeverReady = release.defect === "migrate";
    this.ledger.added(pod, { ...spec, isNeverReady }, this.#specs.size <= expect && this.#phase === "first start");
    deployment.start(pod);
    this.world.spawn(this.#probe(pod));
    return pod;
  }

  /** Closes a pod, which keeps its volume. */
  async close(pod: Pod): Promise<void> {
    const { ledger, world } = this;
    const cancel = world.clock.after(GRACE_MS, () => world.fail("A process closes in time", pod.name));
    this.#closing.add(pod);
    this.#settled.closes++;
    ledger.closing(pod);
    if (this.options.hasSidecars && pod.endpoint !== null) world.network.draining.add(pod.endpoint);
    await this.deployment.close(pod);
    if (this.#mustServe() && !ledger.hasFailed(pod) && this.deployment.pods.includes(pod)) {
      this.#watch.checkHasLeft(pod);
    }
    ledger.closed(pod);
    this.#closing.delete(pod);
    cancel();
  }

  /** Closes a pod, and discards it. */
  async delete(pod: Pod): Promise<void> {
    await this.close(pod);
    this.#discard(pod);
  }

  /** Kills a pod, which keeps its volume. */
  crash(pod: Pod): void {
    this.#watch.latest();
    this.ledger.struck(pod, "crash");
    this.deployment.crash(pod);
  }

  /** Kills a pod, and discards it. */
  destroy(pod: Pod): void {
    this.crash(pod);
    this.#discard(pod);
  }

  /** Starts a stopped pod again, unless it has been discarded meanwhile. */
  resume(pod: Pod): void {
    if (!this.pods.includes(pod)) return;
    this.ledger.restarted(pod);
    this.deployment.start(pod);
  }

  async isolate(pods: readonly Pod[], ms: number): Promise<void> {
    for (const pod of pods) this.#noteLinkFault(pod, `is isolated for ${ms} ms`);
    this.world.network.isolated = pods.map(({ name }) => name);
    await this.world.sleep(ms);
    this.world.network.isolated = [];
  }

  async impair(pod: Pod, fault: LinkFault, ms: number): Promise<void> {
    this.#noteLinkFault(pod, `is ${fault} for ${ms} ms`);
    this.world.network.linkFaults.set(pod.name, fault);
    await this.world.sleep(ms);
    this.world.network.linkFaults.delete(pod.name);
  }

  // ---- All processes ----

  /** Replaces every ephemeral pod as a Kubernetes Deployment does. */
  async deploy({ kills, surge, unavailable }: Strategy): Promise<void> {
    const old = [...this.world.shuffled(this.ephemeralPods)];
    const remaining = (): readonly Pod[] => old.filter((pod) => this.pods.includes(pod));
    while (remaining().length > 0) {
      await this.until("A deploy finishes", () => {
        this.#fill(this.replicas + Math.min(surge, remaining().length));
        const ready = this.pods.filter((pod) => this.ledger.isReady(pod));
        const due = remaining().slice(0, Math.max(0, ready.length - (this.replicas - unavailable)));
        for (const pod of due) {
          if (kills) this.destroy(pod);
          else this.world.spawn(this.delete(pod));
        }
        return due.length > 0 || remaining().length === 0;
      });
    }
  }

  /** Restarts a permanent member with the current release, if it runs another. */
  async upgradePermanent(): Promise<void> {
    for (const pod of this.pods) {
      const spec = this.#specOf(pod);
      if (spec.isEphemeral || spec.isTieBreaker || spec.release === this.release) continue;
      await this.close(pod);
      this.#specs.set(pod, { ...spec, release: this.release });
      this.resume(pod);
    }
  }

  scale(replicas: number): void {
    this.replicas = replicas;
    this.#fill(replicas);
    const excess = Math.max(0, this.pods.length - replicas);
    for (const pod of [...this.world.shuffled(this.ephemeralPods)].slice(0, excess)) this.world.spawn(this.delete(pod));
  }

  /** Scales to `replicas`, waits until each process is a voter and the job runs, and checks the state. */
  async settle(): Promise<void> {
    await this.until("The cluster recovers", async () => {
      this.scale(this.replicas);
      return this.#isWhole() && (await Promise.all(this.pods.map((pod) => this.#watch.isReady(pod)))).every(Boolean);
    });
    this.#phase = "running";
    this.ledger.settled();
    this.#checkElections();
    const { deployment } = this;
    const servers = this.pods.filter((pod) => !this.#specOf(pod).isTieBreaker);
    const versions = servers.map((pod) => this.#specOf(pod).release.appVersion);
    if (this.ledger.unreplaced.some((pod) => this.#specOf(pod).release.appVersion < Math.min(...versions))) {
      this.excuses.add("a lost process of an earlier release got no replacement");
      this.replicas++;
      return await this.settle();
    }
    const writer = servers[versions.indexOf(Math.min(...versions))];
    const { answered } = deployment.requests;
    this.#appVersions = new Set(versions);
    await this.until("Writes succeed", async () => {
      await deployment.write(writer);
      return this.options.program === "job" || deployment.requests.answered > answered;
    });
    await deployment.checkWrites();
  }

  /** Demands that `condition` comes true, unless the faults go beyond a limit. That ends the scenario. */
  async until(check: string, condition: () => boolean | Promise<boolean>): Promise<void> {
    const { clock } = this.world;
    // Young processes stay a minority of the voters, so each doubling of the fleet may take half a minute.
    const limitMs = 30_000 * Math.max(2, Math.log2(this.replicas)) + 4 * this.options.maxDnsLagMs;
    for (const began = clock.now(); this.#phase !== "beyond a limit"; await this.world.sleep(POLL_MS)) {
      if (await condition()) return;
      if (clock.now() > Math.max(began, this.ledger.disturbedAt) + limitMs) this.#watch.fail(check, "it does not");
    }
    await this.world.sleep(AFTERMATH_MS);
    throw new BeyondLimit();
  }

  /** With a list, a new process waits for the address of one that closes. */
  #fill(count: number): void {
    while ((this.options.hasList ? this.deployment.pods : this.pods).length < count) this.add();
  }

  #specOf(pod: Pod): PodSpec {
    return this.#specs.get(pod)!;
  }

  #startProgram(given: ProgramOptions, process: PodProcess): Promise<RunningProgram> {
    const spec = this.#specOf(process.pod);
    if (!spec.isTieBreaker) this.#appVersions.add(spec.release.appVersion);
    process.gate.slow(this.options.cpuWaitMs ?? 0);
    const options: ProgramOptions = {
      ...given,
      expect: spec.expect,
      ephemeralMember: spec.isEphemeral,
      leaseEndsOnDisconnect: this.world.random.next() < (this.options.shortLeases ?? 0),
      compaction: { entries: 60, keep: 20 },
      transport: {
        open: (local, handler) => {
          if (!process.isDead) this.onListen?.(process.pod);
          return given.transport.open(local, handler);
        },
      },
    };
    return this.#application.start(options, process, spec);
  }

  async #probe(pod: Pod): Promise<void> {
    const { network } = this.world;
    const isDue = (): boolean =>
      !this.ledger.isReady(pod) && !this.#closing.has(pod) && !network.isolated.includes(pod.name) &&
      !network.linkFaults.has(pod.name);
    for (; this.deployment.pods.includes(pod); await this.world.sleep(POLL_MS)) {
      if (!isDue() || !await this.#watch.isReady(pod) || !isDue()) continue;
      this.deployment.tell(pod, "is ready");
      if (this.#specOf(pod).release.defect === "migrate") this.#watch.fail("A ready process can read", pod.name);
      this.ledger.ready(pod);
    }
  }

  #discard(pod: Pod): void {
    const { deployment: { pods }, world: { network } } = this;
    if (!pods.includes(pod)) return;
    this.ledger.discarded(pod);
    this.#checkLimit();
    this.deployment.crash(pod, { wipe: true });
    pods.splice(pods.indexOf(pod), 1);
    // With a list, the next process has the same name.
    network.linkFaults.delete(pod.name);
    network.isolated = network.isolated.filter((name) => name !== pod.name);
  }

  // ---- Limits ----

  #noteLinkFault(pod: Pod, sentence: string): void {
    this.deployment.tell(pod, sentence);
    this.ledger.struck(pod, "link");
  }

  #checkLimit(): void {
    if (this.#phase !== "running" || !this.ledger.isBeyondLimit) return;
    this.world.trace.tell("The faults are beyond the limit.");
    this.#phase = "beyond a limit";
    this.excuses.add("half of the processes were lost");
  }

  #mustServe(): boolean {
    return this.#phase === "running" && this.ledger.mustServe;
  }

  /** Whether the list leads a pod to a process with the cluster's data. It must then found no cluster, come what may. */
  #reachesSurvivor({ endpoint }: Pod): boolean {
    const { original, pods, size } = this.deployment;
    return pods.some((other) => {
      if (!endpoint || !other.endpoint || other.member?.clusterId !== original) return false;
      const isListed = this.options.hasList && this.#specOf(other).index < size;
      return this.world.network.reaches(endpoint, isListed ? other.name : "app:7001", other.endpoint);
    });
  }

  /** Follows the remedy for a lost majority: scale to zero, wait until all are gone, and scale up. */
  async #startAfresh(): Promise<void> {
    const { deployment, world } = this;
    world.trace.tell("The operator starts afresh.");
    for (const pod of [...deployment.pods]) this.destroy(pod);
    await world.sleep(2 * GRACE_MS);
    deployment.original = null;
    deployment.acknowledged.length = 0;
    this.ledger = new FaultLedger(world.clock);
    this.#watch = new FleetWatch(world, deployment);
    this.#phase = "first start";
    this.#settled.at = -Infinity;
    this.release = { appVersion: this.release.appVersion };
    this.replicas = this.expect;
    await this.settle();
  }

  // ---- Demands ----

  /** Only a lost process that the platform has not replaced may still have a vote. */
  #isWhole(): boolean {
    const { pods } = this;
    if (this.#closing.size > 0 || !pods.every((pod) => this.ledger.isReady(pod))) return false;
    const { learners = [], voters = [] } = this.#watch.latest()?.configuration ?? {};
    const declared = Math.max(pods.length, ...pods.map((pod) => this.#specOf(pod).expect));
    const maxVoters = Math.min(declared, pods.length + this.ledger.unreplaced.length);
    return (this.isJobRunning || !this.#canRunJob()) && voters.length <= maxVoters &&
      learners.length === 0 &&
      pods.every(({ member }) => member?.clusterId === this.deployment.original && voters.includes(member.id));
  }

  /** A job that throws moves only after several attempts, so the bound does not apply beside such a release. */
  #canRunJob(): boolean {
    return this.deployment.pods.every((pod) => this.#specOf(pod).release.defect !== "job") &&
      this.pods.some((pod) => this.ledger.isReady(pod) && !this.#specOf(pod).isTieBreaker);
  }

  /** Without a fault, a close moves leadership once, and a tie-breaker or a new release may pass it on. */
  #checkElections(): void {
    const { at, closes, term: before } = this.#settled;
    const term = this.#watch.latest()?.term ?? 0;
    if (this.ledger.disturbedAt < at && term - before > 2 * closes + 2) {
      this.#watch.fail("Leadership moves only for a reason", `${closes} closes took ${term - before} elections`);
    }
    this.#settled = { at: this.#canRunJob() ? this.world.clock.now() : -Infinity, term, closes: 0 };
  }

  async #useCluster(): Promise<void> {
    const { deployment, options: { cleanupMs }, world } = this;
    for (let answered = 0;; await world.sleep(world.below(1_000))) {
      const { disturbedAt } = this.ledger;
      const isExempt = !this.#mustServe() || !this.#canRunJob();
      this.#watch.check();
      this.#watch.demand("The job runs", isExempt || this.isJobRunning, disturbedAt + cleanupMs);
      const servers = deployment.pods.filter((pod) => !this.#specOf(pod).isTieBreaker);
      const isRising = this.#appVersions.size > 1;
      const writers = servers.filter((pod) => this.ledger.isReady(pod) && pod.program?.write);
      const hasWritten = deployment.requests.answered > answered;
      answered = deployment.requests.answered;
      this.#watch.demand("Writes succeed", isExempt || isRising || writers.length === 0 || hasWritten, disturbedAt);
      const targets = hasWritten || writers.length === 0 ? servers : writers;
      if (targets.length > 0) world.spawn(deployment.write(world.pick(targets)));
    }
  }
}
