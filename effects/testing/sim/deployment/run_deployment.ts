// Simulates a deployment that relies on discovery, beside a neighbor that shares its IP addresses. An operator rolls it
// out, scales it, replaces its volumes and restores it, and a second fault strikes during each replacement. Finally,
// a third deployment grows from one pod to three.
//
// DNS lags by up to 30 s, and the network is never partitioned. The cluster must pass the simulator's checks and keep
// every acknowledged write.
import * as E from "fp-ts/lib/Either.js";
import { openBackup } from "../../../runtime/backup/backup_file.ts";
import { restoreBackup } from "../../../runtime/backup/restore.ts";
import { type MemoryDisk, memoryDisk } from "../../../base/disk/memory_disk.ts";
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
import { MEETING_MS, RECOVERY_MS, waitForRecovery } from "./wait_for_recovery.ts";
import type { SnapshotFile } from "../../../runtime/storage/storage.ts";

/** Runs `simulate --deployments`. Of a plan, it uses only the seed. */
export const subject: Subject = {
  run: async (plan) => ({ outcome: await new DeploymentRun(plan).outcome(), history: () => "" }),
};

/** How the pods of the main deployment and its neighbor find each other. The seed picks one style. */
const DISCOVERY_STYLES = [
  { isShared: false, advertises: true },
  { isShared: true, advertises: true },
  { isShared: false, advertises: true, expect: 1 },
  { isShared: true, advertises: false },
  { isShared: false, advertises: false },
];

/** The same for the deployment that grows. */
const GROWTH_STYLES = [
  { isShared: false, isNumbered: true },
  { isShared: false },
  { isShared: false, isNumbered: true },
  { isShared: true },
];

/** Loads are given in writes per interval. */
const WRITE_INTERVAL_MS = 100;
const LIGHT_LOAD = 0.1;
const HEAVY_LOAD = 50;

const INITIAL_PODS = 3;
const MAX_PODS = 5;
const RESTARTS_DURING_BOOTSTRAP = 8;

class DeploymentRun {
  readonly #plan: Plan;
  readonly #world: World;
  /** The deployment that the episodes work on. */
  readonly #main: Deployment;
  readonly #neighbor: Deployment;
  readonly #grown: Deployment;
  readonly #faults = emptyFaultCounts();
  #load = LIGHT_LOAD;

  constructor(plan: Plan) {
    this.#plan = plan;
    this.#world = new World(plan.seed, {
      links: { minDelayMs: 0.2, maxDelayMs: 2 },
      maxDnsLagMs: MAX_DNS_LAG_MS,
      slowLookupMs: 5_000,
      hasReports: true,
    });
    const style = DISCOVERY_STYLES[plan.seed % DISCOVERY_STYLES.length];
    // The neighbor often has the same names in another namespace.
    const service = this.#world.pick(["kv", "other"]);
    this.#main = this.#deploy({ ...style, namespace: "own", service: "kv" });
    this.#neighbor = this.#deploy({ ...style, namespace: "neighbor", service, expect: undefined });
    const growth = GROWTH_STYLES[plan.seed % GROWTH_STYLES.length];
    this.#grown = this.#deploy({ ...growth, advertises: true, namespace: "grown", service: "app" });
    this.#world.trace.tell(`The deployment is ${JSON.stringify(style)}.`);
  }

  async outcome(): Promise<RunOutcome> {
    const { clock, trace } = this.#world;
    this.#world.spawn(this.#useCluster());
    const failure = await this.#world.run(() => this.#operate(), 100 * RECOVERY_MS);
    const { hash } = trace;
    const { requests } = this.#main;
    const tally = { ...emptyTally(), runs: 1, simulatedMs: clock.now(), requests, faults: this.#faults };
    return { plan: this.#plan, failure, hash, tally: { ...tally, commits: this.#main.acknowledged.length } };
  }

  /** Writes through random pods, and checks both deployments all the while. */
  async #useCluster(): Promise<void> {
    while (true) {
      await this.#world.sleep(WRITE_INTERVAL_MS);
      for (const deployment of [this.#main, this.#neighbor, this.#grown]) deployment.check();
      for (let due = this.#load - this.#world.random.next(); due > 0; due--) {
        void this.#main.write(this.#world.pick(this.#main.pods));
      }
    }
  }

  async #operate(): Promise<void> {
    const main = this.#main;
    for (const deployment of [main, this.#neighbor]) for (let i = 0; i < INITIAL_PODS; i++) deployment.add();
    // Under stale DNS, a sole founder that has lost its volume cannot tell that from a first start.
    const firstVolume = main.pods[0].machine;
    main.mayFork = () => main.configuration.expect === 1 && main.pods[0].machine !== firstVolume;
    // Pods restart while they bootstrap, so that their addresses pass from one to another.
    for (let i = 0; i < RESTARTS_DURING_BOOTSTRAP; i++) {
      const deployment = this.#world.pick([main, main, this.#neighbor]);
      await this.#restart(deployment, this.#world.pick(deployment.pods), { maxDownMs: 2_000 });
    }
    for (const deployment of [main, this.#neighbor]) for (const pod of deployment.pods) deployment.start(pod);
    await waitForRecovery(this.#world, this.#neighbor);
    await waitForRecovery(this.#world, main);
    const episodes = [this.#rollOut, this.#reuseAddress, this.#replace, this.#replaceUnderLoad, this.#blackOut];
    for (const episode of this.#world.shuffled(episodes)) {
      await episode.call(this);
      await waitForRecovery(this.#world, main);
    }
    await this.#copyData();
    await waitForRecovery(this.#world, main);
    await waitForRecovery(this.#world, this.#neighbor);
    await main.checkWrites();
    for (const deployment of [main, this.#neighbor]) for (const pod of deployment.pods) deployment.crash(pod);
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
    for (const startedAt = this.#world.clock.now();; await this.#world.sleep(1_000)) {
      const ready = await Promise.all(grown.pods.map((pod) => grown.isReady(pod)));
      if (ready.every(Boolean)) return;
      if (this.#world.clock.now() - startedAt > RECOVERY_MS) {
        this.#world.fail(
          "A grown deployment forms one cluster",
          `${grown.pods[ready.indexOf(false)].name} is not a voter`,
        );
      }
    }
  }

  /** Restarts each pod once the previous one is ready. One may come back without its volume. */
  async #rollOut(): Promise<void> {
    const main = this.#main;
    const unlucky = this.#world.pick([...main.pods, null, null]);
    this.#world.trace.tell("A rollout begins.");
    for (const pod of main.pods.toReversed()) {
      await this.#restart(main, pod, { maxDownMs: 2_000, wipe: pod === unlucky });
      await waitForRecovery(this.#world, main);
    }
  }

  /** A member is rescheduled with its data, and meanwhile an empty pod gets its address, or the reverse. */
  async #reuseAddress(): Promise<void> {
    const main = this.#main;
    const neighbor = this.#neighbor;
    const moved = this.#world.pick(main.pods);
    const stranger = this.#world.pick(neighbor.pods);
    const canGrow = main.pods.length < MAX_PODS && (main.configuration.advertises || main.configuration.isShared);
    main.crash(moved);
    this.#faults.crashes++;
    if (this.#world.random.next() < 0.5) {
      await this.#restart(neighbor, stranger, { maxDownMs: 0, wipe: this.#world.random.next() < 0.5 });
    }
    if (canGrow) main.start(main.add());
    await this.#world.sleep(this.#world.random.next() * MAX_DNS_LAG_MS);
    main.start(moved);
    await waitForRecovery(this.#world, neighbor);
  }

  /** A volume is lost, and something else fails before the replacement is ready. */
  async #replace(): Promise<void> {
    const main = this.#main;
    const pod = this.#world.pick(main.pods);
    const other = main.pods.find((candidate) => candidate !== pod && candidate.node?.status().role === "leader") ??
      this.#world.pick(main.pods.filter((candidate) => candidate !== pod));
    await this.#restart(main, pod, { maxDownMs: 2_000, wipe: true });
    const secondFault = this.#world.pick([
      () => this.#restart(main, other, { maxDownMs: 3_000 }),
      () => this.#restart(main, pod, { maxDownMs: 1_000 }),
      () => this.#restart(main, pod, { maxDownMs: 1_000, wipe: true }),
      () => {
        this.#world.network.outageUntil = this.#world.clock.now() + 10_000;
      },
    ]);
    await this.#world.sleep(this.#world.random.next() * 1_500);
    await secondFault();
  }

  /** The new member is far away, so under load it always lacks the entries of a round trip. */
  async #replaceUnderLoad(): Promise<void> {
    const main = this.#main;
    if (!main.configuration.advertises) return;
    const learners = () => main.pods.flatMap(({ node }) => node?.status().configuration.learners ?? []);
    const newId = 1 + Math.max(...main.pods.flatMap(({ node }) => node?.status().members.map(({ id }) => id) ?? []));
    const setDelay = (ms: number): void => {
      for (const where of [{ from: newId }, { to: newId }]) {
        this.#world.network.conditions.set({ minDelayMs: ms, maxDelayMs: ms }, where);
      }
    };
    setDelay(150);
    this.#faults.slowLinks++;
    await this.#restart(main, this.#world.pick(main.pods.slice(1)), { maxDownMs: 0, wipe: true });
    for (let i = 0; i < 400 && !learners().includes(newId); i++) await this.#world.sleep(100);
    this.#load = HEAVY_LOAD;
    const learner = () => main.pods.find(({ node }) => node?.id === newId)?.node;
    for (let served = 0, tries = 0; tries < 8 && learners().includes(newId); tries++) {
      const barrier = await learner()?.barrier({ timeoutMs: 800 });
      if (barrier !== undefined && E.isRight(barrier) && ++served === 5) {
        this.#world.fail("A learner that keeps up is promoted", `node ${newId} serves reads but does not vote`);
      }
      await this.#world.sleep(700);
    }
    this.#load = LIGHT_LOAD;
    setDelay(1);
  }

  /** Every pod stops, and the neighbor takes their addresses. The first loses its volume and starts before the others. */
  async #blackOut(): Promise<void> {
    const main = this.#main;
    this.#faults.blackouts++;
    await this.#world.sleep(100); // until its last membership change is synced, the cluster may need the first pod's vote
    // Without writes, a second cluster must give way. With them, it must keep running.
    this.#load = this.#world.pick([0, LIGHT_LOAD]);
    for (const pod of main.pods) main.crash(pod, { wipe: pod === main.pods[0] });
    const strangers = this.#neighbor.pods.slice(1);
    for (const pod of strangers) this.#neighbor.crash(pod);
    this.#world.network.reverseReleased();
    for (const pod of strangers) this.#neighbor.start(pod);
    for (const pod of main.pods) {
      main.start(pod);
      await this.#world.sleep(this.#world.random.next() * (pod === main.pods[0] ? MAX_DNS_LAG_MS : 2_000));
    }
    await waitForRecovery(this.#world, this.#neighbor);
    await waitForRecovery(this.#world, main);
    this.#load = LIGHT_LOAD;
  }

  /**
   * Restores a backup or recovers a copy of a volume. Either it is a drill in a new pod, or it replaces the cluster, whose
   * other pods then return with their old data.
   */
  async #copyData(): Promise<void> {
    const main = this.#main;
    const clock = this.#world.clock;
    const random = this.#world.random;
    const isDrill = random.next() < 0.5;
    const isRestore = random.next() < 0.5;
    const { machine, node } = main.pods[0];
    this.#world.trace.tell(
      `The operator ${isRestore ? "restores a backup" : "recovers a copy"}${isDrill ? " as a drill" : ""}.`,
    );
    this.#faults.recoveries++;
    const copiedWrites = main.acknowledged.length;
    const file = orThrow(await node?.backup({ timeoutMs: 20_000 }) ?? E.left("the first pod is down"));
    const pod = isDrill ? main.add() : main.pods[0];
    const disk = isRestore || machine.node === null
      ? await this.#restoredDisk(file, pod)
      : await recoveredCopy(machine.disk, clock, random, {
        index: machine.node.applied,
        configuration: machine.node.configuration,
      });
    file.close();
    main.mayFork = () => true;
    if (!isDrill) {
      for (const old of main.pods) main.crash(old, { wipe: old === pod });
      main.original = null;
      main.acknowledged.length = copiedWrites;
    }
    pod.machine.replaceDisk(disk);
    main.start(pod);
    while (pod.member === null) await this.#world.sleep(100);
    for (const old of main.pods) main.start(old);
    if (!isDrill) return;
    await this.#world.sleep(MEETING_MS);
    main.checkSecondCluster();
    main.crash(pod);
    main.pods.pop();
  }

  /** A new volume for `pod`, on which the backup in `file` is restored as a cluster of one. */
  async #restoredDisk(
    file: SnapshotFile,
    pod: Pod,
  ): Promise<MemoryDisk> {
    const { clock, random } = this.#world;
    const bytes = new Uint8Array(file.size);
    file.read(bytes, 0);
    const backupDisk = memoryDisk();
    backupDisk.open("backup", { create: true }).write(bytes, 0);
    const backup = orThrow(openBackup(backupDisk, "backup", clock));
    const disk = memoryDisk();
    const options = { id: 1, members: new Map([[1, pod.name]]), random };
    const restored = await restoreBackup(backup, storageOn(disk, clock), options)();
    if (E.isLeft(restored)) throw restored.left;
    return disk;
  }

  async #restart(
    deployment: Deployment,
    pod: Pod,
    { maxDownMs, wipe = false }: { readonly maxDownMs: number; readonly wipe?: boolean },
  ): Promise<void> {
    this.#faults[wipe ? "wipedDisks" : "crashes"]++;
    deployment.crash(pod, { wipe });
    await this.#world.sleep(this.#world.random.next() * maxDownMs);
    deployment.start(pod);
  }
}
