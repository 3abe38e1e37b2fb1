// Ephemeral members under one DNS name, as a container platform runs them: each new process has an empty volume and
// some free IP address. Nobody repairs the cluster.
import * as E from "fp-ts/lib/Either.js";
import type { Status } from "../../../../effects/runtime/node/contract/raft_node.ts";
import { reasonOf } from "../../../../effects/runtime/problem.ts";
import { Deployment, type Pod } from "../../../../effects/testing/sim/deployment/deployment.ts";
import { World } from "../../../../effects/testing/sim/deployment/world.ts";
import type { Failure } from "../../../../effects/testing/sim/observe/outcome.ts";
import { Application, type ApplicationOptions } from "./application.ts";
import { describePods } from "./incidents.ts";

export interface FleetOptions extends ApplicationOptions {
  readonly maxDnsLagMs: number;
}

export interface Strategy {
  /** How many processes may run beyond `replicas`. */
  readonly surge: number;
  /** How many processes fewer than `replicas` may be ready. */
  readonly unavailable: number;
  /** Whether old processes are killed instead of closed. */
  readonly kills?: boolean;
}

const GRACE_MS = 30_000;
const POLL_MS = 250;

/** A change of members that was in flight during a loss may still restore the majority. */
const LOSS_MS = 8_000;

/** Ends a scenario that has gone beyond the guarantees. */
class MajorityLost extends Error {}

export class Fleet {
  readonly world: World;
  readonly deployment: Deployment;
  replicas = 3;
  /** The `expect` option of new processes. */
  expect = 3;
  /** Whether the scenario went beyond the guarantees, so that the cluster had to start afresh. */
  hasLostMajority = false;
  readonly #options: FleetOptions;
  readonly #application: Application;
  readonly #closing = new Set<Pod>();
  readonly #expectOf = new WeakMap<Pod, number>();
  /** The ids whose data is gone, and the data directory that each id has had. */
  readonly #lostIds = new Set<number>();
  readonly #owners = new Map<number, string | null>();
  /** The status of the node that has applied the most. */
  #latest: Status | undefined;
  /** Whether something since the last `settle` may have kept a member from leaving. Nothing else excuses a loss. */
  #isDisturbed = false;

  constructor(seed: number, options: FleetOptions) {
    const { maxDnsLagMs } = this.#options = options;
    const world = this.world = new World(seed, {
      links: { minDelayMs: 0.2, maxDelayMs: 2 },
      maxDnsLagMs,
      hasReports: true,
    });
    this.#application = new Application(options, world);
    this.deployment = new Deployment({
      namespace: "app",
      service: "app",
      isShared: true,
      advertises: false,
      isEphemeral: true,
      program: (given, process) => {
        const own = {
          expect: this.#expectOf.get(process.pod),
          ephemeralMember: true,
          compaction: { entries: 60, keep: 20 },
        };
        return this.#application.start({ ...given, ...own }, process);
      },
      stopped: ({ pod }, error) => world.fail("Nodes do not stop by themselves", `${pod.name}: ${reasonOf(error)}`),
    }, world);
    // Only if no survivor is listed may new processes start afresh.
    this.deployment.mayFork = ({ endpoint }) =>
      this.#isBeyondLimit() &&
      !this.deployment.pods.some((other) =>
        other.member?.clusterId === this.deployment.original && endpoint && other.endpoint &&
        world.network.reaches(endpoint, "app:7001", other.endpoint)
      );
  }

  /** The pods that the platform does not want to stop. */
  get pods(): readonly Pod[] {
    return this.deployment.pods.filter((pod) => !this.#closing.has(pod));
  }

  get isJobRunning(): boolean {
    return this.#application.isWorking;
  }

  get voters(): readonly number[] {
    this.#observe();
    return this.#latest?.configuration.voters ?? [];
  }

  /** Starts the replicas, and runs `scenario` under load. */
  run(scenario: () => Promise<void>, limitMs = 900_000): Promise<Failure | null> {
    this.world.spawn(this.#useCluster());
    return this.world.run(async () => {
      await this.settle();
      try {
        await scenario();
      } catch (error) {
        if (!(error instanceof MajorityLost)) throw error;
        await this.#startAfresh();
      }
    }, limitMs);
  }

  add(): Pod {
    const pod = this.deployment.add();
    this.#expectOf.set(pod, this.expect);
    this.deployment.start(pod);
    return pod;
  }

  /** Closes a pod, which keeps its volume. */
  async close(pod: Pod): Promise<void> {
    const cancel = this.world.clock.after(GRACE_MS, () => this.world.fail("A process closes in time", pod.name));
    this.#closing.add(pod);
    await this.deployment.close(pod);
    this.#closing.delete(pod);
    cancel();
  }

  /** Closes a pod, and discards it. */
  async delete(pod: Pod): Promise<void> {
    // The last voter cannot leave unless a new process finds it in time.
    this.#isDisturbed ||= this.#options.maxDnsLagMs > 0 &&
      !this.pods.some((other) => other !== pod && other.member !== null);
    await this.close(pod);
    this.#discard(pod);
  }

  /** Kills a pod, which keeps its volume. */
  crash(pod: Pod): void {
    this.#observe();
    this.#isDisturbed = true;
    this.deployment.crash(pod);
  }

  /** Kills a pod, and discards it. */
  destroy(pod: Pod): void {
    this.crash(pod);
    this.#discard(pod);
  }

  /** Starts a stopped pod again, unless it has been discarded meanwhile. */
  resume(pod: Pod): void {
    if (this.pods.includes(pod)) this.deployment.start(pod);
  }

  async isolate(pods: readonly Pod[], ms: number): Promise<void> {
    for (const pod of pods) this.deployment.tell(pod, `is isolated for ${ms} ms`);
    this.#isDisturbed = true;
    this.world.network.isolated = pods.map(({ name }) => name);
    await this.world.sleep(ms);
    this.world.network.isolated = [];
  }

  /** Replaces every pod as a Kubernetes Deployment does. It does not wait for pods that are closing. */
  async deploy({ kills, surge, unavailable }: Strategy): Promise<void> {
    const old = [...this.world.shuffled(this.pods)];
    const remaining = (): readonly Pod[] => old.filter((pod) => this.pods.includes(pod));
    while (remaining().length > 0) {
      await this.until("A deploy finishes", async () => {
        while (this.pods.length < this.replicas + Math.min(surge, remaining().length)) this.add();
        const ready = await this.#readyPods();
        const due = remaining().slice(0, Math.max(0, ready.length - (this.replicas - unavailable)));
        for (const pod of due) {
          if (kills) this.destroy(pod);
          else this.world.spawn(this.delete(pod));
        }
        return due.length > 0 || remaining().length === 0;
      });
    }
  }

  scale(replicas: number): void {
    this.replicas = replicas;
    while (this.pods.length < replicas) this.add();
    for (const pod of [...this.world.shuffled(this.pods)].slice(replicas)) this.world.spawn(this.delete(pod));
  }

  /** Scales to `replicas`, waits until each process is a voter and the job runs, and checks the state. */
  async settle(): Promise<void> {
    const { deployment } = this;
    this.scale(this.replicas);
    await this.until(
      "The cluster recovers",
      async () => this.#isWhole() && (await this.#readyPods()).length === this.replicas,
    );
    await deployment.write(this.pods[0]);
    await deployment.checkWrites();
    this.#isDisturbed = this.voters.length > this.replicas;
  }

  async until(check: string, condition: () => boolean | Promise<boolean>): Promise<void> {
    const { clock } = this.world;
    const deadline = clock.now() + 60_000 + 4 * this.#options.maxDnsLagMs;
    for (let withinLimitAt = clock.now(); !await condition(); await this.world.sleep(POLL_MS)) {
      if (!this.#isBeyondLimit()) withinLimitAt = clock.now();
      if (clock.now() - withinLimitAt > LOSS_MS) throw new MajorityLost();
      if (clock.now() > deadline) this.world.fail(check, describePods(this.deployment.pods));
    }
  }

  /** The pods whose `/ready` would succeed. */
  async #readyPods(): Promise<readonly Pod[]> {
    const members = this.pods.filter(({ node }) => node !== null && node.status().forming === undefined);
    // A pod that is killed meanwhile never answers.
    const timeout = this.world.sleep(1_000).then(() => false);
    const answers = await Promise.all(
      members.map(({ node }) => Promise.race([node!.barrier({ timeoutMs: 800 }).then(E.isRight), timeout])),
    );
    return members.filter((pod, i) => answers[i] && this.pods.includes(pod));
  }

  /** A dead voter stays while there are no more than `expect`. */
  #isWhole(): boolean {
    const { pods, voters } = this;
    const maxVoters = Math.max(pods.length, ...pods.map((pod) => this.#expectOf.get(pod) ?? 0));
    return this.#closing.size === 0 && this.#application.isWorking && voters.length <= maxVoters &&
      this.#latest?.members.length === voters.length &&
      pods.every(({ member }) => member?.clusterId === this.deployment.original && voters.includes(member.id));
  }

  #isBeyondLimit(): boolean {
    const voters = this.#latest?.configuration.voters ?? [];
    return this.#isDisturbed && 2 * voters.filter((id) => this.#lostIds.has(id)).length >= voters.length;
  }

  #discard(pod: Pod): void {
    const { pods } = this.deployment;
    if (!pods.includes(pod)) return;
    this.#lostIds.add(pod.member?.id ?? pod.machine.id);
    this.deployment.crash(pod, { wipe: true });
    pods.splice(pods.indexOf(pod), 1);
  }

  /** Follows the remedy for a lost majority: scale to zero, wait until all are gone, and scale up. */
  async #startAfresh(): Promise<void> {
    this.hasLostMajority = true;
    this.world.trace.tell("A majority of the voters has lost its data. The operator starts afresh.");
    for (const pod of this.pods) this.destroy(pod);
    await this.world.sleep(2 * GRACE_MS);
    [this.deployment.original, this.deployment.acknowledged.length] = [null, 0];
    [this.#latest, this.#isDisturbed, this.replicas] = [undefined, false, this.expect];
    this.#lostIds.clear();
    this.#owners.clear();
    await this.settle();
  }

  #observe(): void {
    this.deployment.check();
    for (const { incarnation, member, name, node } of this.deployment.pods) {
      if (node === null || member?.clusterId !== this.deployment.original) continue;
      const status = node.status();
      if (status.applied > (this.#latest?.applied ?? 0)) this.#latest = status;
      if ((this.#owners.get(member.id) ?? incarnation) !== incarnation) {
        this.world.fail("No id is reused", `${name} has the id ${member.id}`);
      }
      this.#owners.set(member.id, incarnation);
    }
  }

  async #useCluster(): Promise<void> {
    for (;;) {
      await this.world.sleep(this.world.below(1_000));
      this.#observe();
      if (this.pods.length > 0) this.world.spawn(this.deployment.write(this.world.pick(this.deployment.pods)));
    }
  }
}
