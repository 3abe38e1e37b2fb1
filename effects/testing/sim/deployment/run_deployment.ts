// Simulates a deployment that relies on discovery, beside a neighbor that shares its IP addresses. An operator rolls it
// out, scales it, replaces its volumes and restores it, and a second fault strikes during each replacement. Finally,
// a third deployment grows from one pod to three.
//
// DNS lags by up to 30 s, and the network is never partitioned. The cluster must pass the simulator's checks and keep
// every acknowledged write.
import * as E from "fp-ts/lib/Either.js";
import { openBackup } from "../../../runtime/backup/backup_file.ts";
import { restoreBackup } from "../../../runtime/backup/restore.ts";
import { memoryDisk } from "../../../base/disk/memory_disk.ts";
import { IN_SECOND_CLUSTER, LOST_ITS_DATA } from "../../../runtime/node/forming/wording.ts";
import { reasonOf } from "../../../base/problem.ts";
import { emptyFaultCounts } from "../../trials/faults.ts";
import type { Subject } from "../batch/subject.ts";
import { storageOn } from "../simulated_host/inspect.ts";
import { orThrow, recoveredCopy } from "../nemesis/disaster_recovery.ts";
import type { RunOutcome } from "../observe/outcome.ts";
import { emptyTally } from "../observe/tally.ts";
import type { Plan } from "../plan/plan.ts";
import { type Configuration, Deployment, type Pod } from "./deployment.ts";
import { MAX_DNS_LAG_MS } from "./pod_network.ts";
import { startLedger, startStore } from "./programs.ts";
import { World } from "./world.ts";

/** Runs `simulate --deployments`. Of a plan, it uses only the seed. */
export const subject: Subject = {
  run: async (plan) => ({ outcome: await new DeploymentRun(plan).outcome(), history: () => "" }),
};

/** The time for every pod to become ready. It allows for stale answers at the leader and then at the new node. */
const RECOVERY_MS = 8 * MAX_DNS_LAG_MS;

/** How long two clusters may take to notice each other. */
const MEETING_MS = 4 * MAX_DNS_LAG_MS;

class DeploymentRun {
  readonly #plan: Plan;
  readonly #world: World;
  readonly #own: Deployment;
  readonly #neighbor: Deployment;
  readonly #grown: Deployment;
  readonly #faults = emptyFaultCounts();
  /** The number of writes per 100 ms. */
  #load = 0.1;

  constructor(plan: Plan) {
    this.#plan = plan;
    this.#world = new World(plan.seed, {
      links: { minDelayMs: 0.2, maxDelayMs: 2 },
      maxDnsLagMs: MAX_DNS_LAG_MS,
      slowLookupMs: 5_000,
      hasReports: true,
    });
    const style = [
      { isShared: false, advertises: true },
      { isShared: true, advertises: true },
      { isShared: false, advertises: true, expect: 1 },
      { isShared: true, advertises: false },
      { isShared: false, advertises: false },
    ][plan.seed % 5];
    // The neighbor often has the same names in another namespace.
    const service = this.#world.pick(["kv", "other"]);
    this.#own = this.#deploy({ ...style, namespace: "own", service: "kv" });
    this.#neighbor = this.#deploy({ ...style, namespace: "neighbor", service, expect: undefined });
    const growth = [{ isShared: false, isNumbered: true }, { isShared: false }, { isShared: false, isNumbered: true }, {
      isShared: true,
    }][plan.seed % 4];
    this.#grown = this.#deploy({ ...growth, advertises: true, namespace: "grown", service: "app" });
    this.#world.trace.tell(`The deployment is ${JSON.stringify(style)}.`);
  }

  async outcome(): Promise<RunOutcome> {
    const { clock, trace } = this.#world;
    this.#world.spawn(this.#useCluster());
    const failure = await this.#world.run(() => this.#operate(), 100 * RECOVERY_MS);
    const { hash } = trace;
    const { requests } = this.#own;
    const tally = { ...emptyTally(), runs: 1, simulatedMs: clock.now(), requests, faults: this.#faults };
    return { plan: this.#plan, failure, hash, tally: { ...tally, commits: this.#own.acknowledged.length } };
  }

  /** Writes through random pods, and checks both deployments all the while. */
  async #useCluster(): Promise<void> {
    for (;;) {
      await this.#world.sleep(100);
      for (const deployment of [this.#own, this.#neighbor, this.#grown]) deployment.check();
      for (let due = this.#load - this.#world.random.next(); due > 0; due--) {
        void this.#own.write(this.#world.pick(this.#own.pods));
      }
    }
  }

  async #operate(): Promise<void> {
    const own = this.#own;
    for (const deployment of [own, this.#neighbor]) for (let i = 0; i < 3; i++) deployment.add();
    // Under stale DNS, a sole founder that has lost its volume cannot tell that from a first start.
    const firstVolume = own.pods[0].machine;
    own.mayFork = () => own.configuration.expect === 1 && own.pods[0].machine !== firstVolume;
    // Pods restart while they bootstrap, so that their addresses pass from one to another.
    for (let i = 0; i < 8; i++) {
      const deployment = this.#world.pick([own, own, this.#neighbor]);
      await this.#restart(deployment, this.#world.pick(deployment.pods), 2_000);
    }
    for (const deployment of [own, this.#neighbor]) for (const pod of deployment.pods) deployment.start(pod);
    await this.#recover(this.#neighbor);
    await this.#recover(own);
    const episodes = [this.#rollOut, this.#reuseAddress, this.#replace, this.#replaceUnderLoad, this.#blackOut];
    for (const episode of this.#world.shuffled(episodes)) {
      await episode.call(this);
      await this.#recover(own);
    }
    await this.#copyData();
    await this.#recover(own);
    await this.#recover(this.#neighbor);
    await own.checkWrites();
    for (const deployment of [own, this.#neighbor]) for (const pod of deployment.pods) deployment.crash(pod);
    await this.#growInOneDeploy();
    await this.#grown.checkWrites();
  }

  #deploy(configuration: Omit<Configuration, "program" | "stopped">): Deployment {
    const deployment: Deployment = new Deployment({
      ...configuration,
      program: (options, process) =>
        configuration.isNumbered ? startStore(options) : startLedger(options, (why) => {
          if (!process.isDead) process.pod.hasMetCluster = why?.type === "FounderMetCluster";
        }),
      stopped: ({ pod }, error) => this.#checkStop(deployment, pod, reasonOf(error)),
    }, this.#world);
    return deployment;
  }

  #checkStop({ original }: Deployment, pod: Pod, why: string): void {
    // deno-lint-ignore sentences/no-reading -- the simulated operator has only the message of the stopped process
    pod.hasGivenWay = [IN_SECOND_CLUSTER, LOST_ITS_DATA].some((words) => why.includes(words));
    if (pod.member !== null && this.#world.clusters.get(pod.member.clusterId)?.hasWrites) {
      this.#world.fail("A cluster with writes never stops", `${pod.name}: ${why}`);
    } else if (!pod.hasGivenWay || pod.member?.clusterId === original) {
      this.#world.fail("Nodes do not stop by themselves", `${pod.name}: ${why}`);
    }
  }

  // ---- Episodes ----

  /** One pod with data becomes three. All get the longer list at once, and start in any order. */
  async #growInOneDeploy(): Promise<void> {
    const grown = this.#grown;
    this.#world.trace.tell(`A deployment of one pod grows: ${JSON.stringify(grown.configuration)}.`);
    grown.size = 1;
    const first = grown.add();
    grown.start(first);
    while (grown.acknowledged.length === 0) {
      await this.#world.sleep(1_000);
      await grown.write(first);
    }
    grown.crash(first);
    grown.size = 3;
    grown.mayFork = () => grown.configuration.isNumbered ?? false;
    for (const pod of this.#world.shuffled([first, grown.add(), grown.add()])) {
      grown.start(pod);
      await this.#world.sleep(this.#world.pick([0, 1_000, MAX_DNS_LAG_MS]) * this.#world.random.next());
    }
    // No operator helps.
    for (const began = this.#world.clock.now();; await this.#world.sleep(1_000)) {
      const ready = await Promise.all(grown.pods.map((pod) => grown.isReady(pod)));
      if (ready.every(Boolean)) return;
      if (this.#world.clock.now() - began > RECOVERY_MS) {
        this.#world.fail(
          "A grown deployment forms one cluster",
          `${grown.pods[ready.indexOf(false)].name} is not a voter`,
        );
      }
    }
  }

  /** Restarts each pod once the previous one is ready. One may come back without its volume. */
  async #rollOut(): Promise<void> {
    const own = this.#own;
    const unlucky = this.#world.pick([...own.pods, null, null]);
    this.#world.trace.tell("A rollout begins.");
    for (const pod of own.pods.toReversed()) {
      await this.#restart(own, pod, 2_000, pod === unlucky);
      await this.#recover(own);
    }
  }

  /** A member is rescheduled with its data, and meanwhile an empty pod gets its address, or the reverse. */
  async #reuseAddress(): Promise<void> {
    const own = this.#own;
    const neighbor = this.#neighbor;
    const moved = this.#world.pick(own.pods);
    const stranger = this.#world.pick(neighbor.pods);
    const canGrow = own.pods.length < 5 && (own.configuration.advertises || own.configuration.isShared);
    own.crash(moved);
    this.#faults.crashes++;
    if (this.#world.random.next() < 0.5) await this.#restart(neighbor, stranger, 0, this.#world.random.next() < 0.5);
    if (canGrow) own.start(own.add());
    await this.#world.sleep(this.#world.random.next() * MAX_DNS_LAG_MS);
    own.start(moved);
    await this.#recover(neighbor);
  }

  /** A volume is lost, and something else fails before the replacement is ready. */
  async #replace(): Promise<void> {
    const own = this.#own;
    const pod = this.#world.pick(own.pods);
    const other = own.pods.find((one) => one !== pod && one.node?.status().role === "leader") ??
      this.#world.pick(own.pods.filter((one) => one !== pod));
    await this.#restart(own, pod, 2_000, true);
    const secondFault = this.#world.pick([
      () => this.#restart(own, other, 3_000),
      () => this.#restart(own, pod, 1_000),
      () => this.#restart(own, pod, 1_000, true),
      () => {
        this.#world.network.outageUntil = this.#world.clock.now() + 10_000;
      },
    ]);
    await this.#world.sleep(this.#world.random.next() * 1_500);
    await secondFault();
  }

  /** The new member is far away, so under load it always lacks the entries of a round trip. */
  async #replaceUnderLoad(): Promise<void> {
    const own = this.#own;
    if (!own.configuration.advertises) return;
    const learners = () => own.pods.flatMap(({ node }) => node?.status().configuration.learners ?? []);
    const highest = Math.max(...own.pods.flatMap(({ node }) => node?.status().members.map(({ id }) => id) ?? []));
    const setDelay = (ms: number): void => {
      for (const where of [{ from: highest + 1 }, { to: highest + 1 }]) {
        this.#world.network.conditions.set({ minDelayMs: ms, maxDelayMs: ms }, where);
      }
    };
    setDelay(150);
    this.#faults.slowLinks++;
    await this.#restart(own, this.#world.pick(own.pods.slice(1)), 0, true);
    for (let i = 0; i < 400 && !learners().includes(highest + 1); i++) await this.#world.sleep(100);
    this.#load = 50;
    const learner = () => own.pods.find(({ node }) => node?.id === highest + 1)?.node;
    for (let served = 0, tries = 0; tries < 8 && learners().includes(highest + 1); tries++) {
      const barrier = await learner()?.barrier({ timeoutMs: 800 });
      if (barrier !== undefined && E.isRight(barrier) && ++served === 5) {
        this.#world.fail("A learner that keeps up is promoted", `node ${highest + 1} serves reads but does not vote`);
      }
      await this.#world.sleep(700);
    }
    this.#load = 0.1;
    setDelay(1);
  }

  /** Every pod stops, and the neighbor takes their addresses. The first loses its volume and starts before the others. */
  async #blackOut(): Promise<void> {
    const own = this.#own;
    this.#faults.blackouts++;
    await this.#world.sleep(100); // until its last membership change is synced, the cluster may need the first pod's vote
    // Without writes, a second cluster must give way. With them, it must keep running.
    this.#load = this.#world.pick([0, 0.1]);
    for (const pod of own.pods) own.crash(pod, { wipe: pod === own.pods[0] });
    const strangers = this.#neighbor.pods.slice(1);
    for (const pod of strangers) this.#neighbor.crash(pod);
    this.#world.network.reverseReleased();
    for (const pod of strangers) this.#neighbor.start(pod);
    for (const pod of own.pods) {
      own.start(pod);
      await this.#world.sleep(this.#world.random.next() * (pod === own.pods[0] ? MAX_DNS_LAG_MS : 2_000));
    }
    await this.#recover(this.#neighbor);
    await this.#recover(own);
    this.#load = 0.1;
  }

  /**
   * Restores a backup or recovers a copy of a volume. Either it is a drill in a new pod, or it replaces the cluster, whose
   * other pods then return with their old data.
   */
  async #copyData(): Promise<void> {
    const own = this.#own;
    const clock = this.#world.clock;
    const random = this.#world.random;
    const isDrill = random.next() < 0.5;
    const isRestore = random.next() < 0.5;
    const { machine, node } = own.pods[0];
    this.#world.trace.tell(
      `The operator ${isRestore ? "restores a backup" : "recovers a copy"}${isDrill ? " as a drill" : ""}.`,
    );
    this.#faults.recoveries++;
    const copied = own.acknowledged.length;
    const file = orThrow(await node?.backup({ timeoutMs: 20_000 }) ?? E.left("the first pod is down"));
    const pod = isDrill ? own.add() : own.pods[0];
    let disk = memoryDisk();
    if (isRestore || machine.node === null) {
      const bytes = new Uint8Array(file.size);
      const store = memoryDisk();
      file.read(bytes, 0);
      store.open("backup", { create: true }).write(bytes, 0);
      const options = { id: 1, members: new Map([[1, pod.name]]), random };
      const backup = orThrow(openBackup(store, "backup", clock));
      const restored = await restoreBackup(backup, storageOn(disk, clock), options)();
      if (E.isLeft(restored)) throw restored.left;
    } else {
      const { applied: index, configuration } = machine.node;
      disk = await recoveredCopy(machine.disk, clock, random, { index, configuration });
    }
    file.close();
    own.mayFork = () => true;
    if (!isDrill) {
      for (const old of own.pods) own.crash(old, { wipe: old === pod });
      own.original = null;
      own.acknowledged.length = copied;
    }
    pod.machine.replaceDisk(disk);
    own.start(pod);
    while (pod.member === null) await this.#world.sleep(100);
    for (const old of own.pods) own.start(old);
    if (!isDrill) return;
    await this.#world.sleep(MEETING_MS);
    own.checkSecondCluster();
    own.crash(pod);
    own.pods.pop();
  }

  async #restart(deployment: Deployment, pod: Pod, maxDownMs: number, wipe = false): Promise<void> {
    this.#faults[wipe ? "wipedDisks" : "crashes"]++;
    deployment.crash(pod, { wipe });
    await this.#world.sleep(this.#world.random.next() * maxDownMs);
    deployment.start(pod);
  }

  /** Waits until the pods are exactly the voters, and meanwhile does what the nodes' messages ask for. */
  async #recover(deployment: Deployment): Promise<void> {
    const { configuration: { advertises, namespace }, pods } = deployment;
    const goneSince = new Map<number, number>();
    for (let began = this.#world.clock.now();; await this.#world.sleep(1_000)) {
      const elapsedMs = this.#world.clock.now() - began;
      const ready = await Promise.all(pods.map((pod) => deployment.isReady(pod)));
      const member = pods[ready.indexOf(true)]?.node;
      const gone = member?.status().members.map(({ id }) => id).filter((id) =>
        !pods.some(({ node }) => node?.id === id)
      );
      if (ready.every(Boolean) && gone?.length === 0) return;
      const second = elapsedMs > MEETING_MS ? deployment.checkSecondCluster() : [];
      for (const pod of [...second, ...pods.filter(({ hasGivenWay }) => hasGivenWay)]) {
        deployment.crash(pod, { wipe: true });
        deployment.start(pod);
        began = this.#world.clock.now();
      }
      // A new deployment that has met its namesake cannot tell it from a cluster of its own that has gone dark.
      if (deployment.original === null && elapsedMs > MEETING_MS && pods.every(({ hasMetCluster }) => hasMetCluster)) {
        this.#world.trace.tell(`The operator empties every volume in ${namespace}.`);
        for (const pod of pods) deployment.crash(pod, { wipe: true });
        await this.#world.sleep(MAX_DNS_LAG_MS);
        for (const pod of pods) deployment.start(pod);
        began = this.#world.clock.now();
        continue;
      }
      // Without configured names, a node cannot prove that it replaces a member, so the operator removes that member.
      for (const id of advertises ? [] : gone ?? []) {
        const since = goneSince.get(id) ?? this.#world.clock.now();
        goneSince.set(id, since);
        if (this.#world.clock.now() - since < 2 * MAX_DNS_LAG_MS) continue;
        this.#world.trace.tell(`The operator removes node ${id} in ${namespace}.`);
        await member?.changeMembers({ remove: [id] });
      }
      if (elapsedMs > RECOVERY_MS) {
        const states = pods.map(({ name, node }, i) =>
          `${name} (${ready[i] ? "ready" : `id ${node?.id ?? "unknown"}`})`
        );
        this.#world.fail("The cluster recovers", `in ${namespace}: ${states.join(", ")}`);
      }
    }
  }
}
