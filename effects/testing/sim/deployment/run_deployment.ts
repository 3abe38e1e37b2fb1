// Simulates a deployment that relies on discovery, beside a neighbor that shares its IP addresses. An operator rolls it
// out, scales it, replaces its volumes and restores it, and a second fault strikes during each replacement. Finally,
// a third deployment grows from one pod to three.
//
// DNS lags by up to 30 s, and the network is never partitioned. The cluster must pass the simulator's checks and keep
// every acknowledged write.
import { IN_SECOND_CLUSTER, LOST_ITS_DATA } from "../../../runtime/node/forming/wording.ts";
import { reasonOf } from "../../../base/problem.ts";
import { emptyFaultCounts } from "../../trials/faults.ts";
import type { Subject } from "../batch/subject.ts";
import type { RunOutcome } from "../observe/outcome.ts";
import { emptyTally } from "../observe/tally.ts";
import type { Plan } from "../plan/plan.ts";
import { Deployment } from "./deployment.ts";
import type { Configuration, Pod } from "./pod.ts";
import { MAX_DNS_LAG_MS } from "./pod_network.ts";
import { startLedger, startStore } from "./programs.ts";
import { World } from "./world.ts";
import { RECOVERY_MS, waitForRecovery } from "./wait_for_recovery.ts";
import { copyData } from "./copy_data.ts";
import { Episodes } from "./episodes.ts";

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

const WRITE_INTERVAL_MS = 100;

const INITIAL_PODS = 3;
const RESTARTS_DURING_BOOTSTRAP = 8;

class DeploymentRun {
  readonly #plan: Plan;
  readonly #world: World;
  /** The deployment that the episodes work on. */
  readonly #main: Deployment;
  readonly #neighbor: Deployment;
  readonly #grown: Deployment;
  readonly #faults = emptyFaultCounts();
  readonly #episodes: Episodes;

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
    this.#episodes = new Episodes(this.#world, this.#main, this.#neighbor, this.#faults);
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
      // A fractional load is the probability of one more write.
      for (let due = this.#episodes.load - this.#world.random.next(); due > 0; due--) {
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
      await this.#episodes.restart(deployment, this.#world.pick(deployment.pods), { maxDownMs: 2_000 });
    }
    for (const deployment of [main, this.#neighbor]) for (const pod of deployment.pods) deployment.start(pod);
    await waitForRecovery(this.#world, this.#neighbor);
    await waitForRecovery(this.#world, main);
    for (const episode of this.#world.shuffled(this.#episodes.all)) {
      await episode();
      await waitForRecovery(this.#world, main);
    }
    this.#faults.recoveries++;
    await copyData(this.#world, main);
    await waitForRecovery(this.#world, main);
    await waitForRecovery(this.#world, this.#neighbor);
    await main.checkWrites();
    for (const deployment of [main, this.#neighbor]) for (const pod of deployment.pods) deployment.crash(pod);
    await growInOneDeploy(this.#world, this.#grown);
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
}

/** One pod with data becomes three. All get the longer list at once, and start in any order. */
async function growInOneDeploy(world: World, grown: Deployment): Promise<void> {
  world.trace.tell(`A deployment of one pod grows: ${JSON.stringify(grown.configuration)}.`);
  grown.size = 1;
  const first = grown.add();
  grown.start(first);
  while (grown.acknowledged.length === 0) {
    await world.sleep(1_000);
    await grown.write(first);
  }
  grown.crash(first);
  grown.size = 3;
  grown.mayFork = () => grown.configuration.isNumbered ?? false;
  for (const pod of world.shuffled([first, grown.add(), grown.add()])) {
    grown.start(pod);
    await world.sleep(world.pick([0, 1_000, MAX_DNS_LAG_MS]) * world.random.next());
  }
  // No operator helps.
  const startedAt = world.clock.now();
  while (true) {
    const ready = await Promise.all(grown.pods.map((pod) => grown.isReady(pod)));
    if (ready.every(Boolean)) return;
    if (world.clock.now() - startedAt > RECOVERY_MS) {
      world.fail("A grown deployment forms one cluster", `${grown.pods[ready.indexOf(false)].name} is not a voter`);
    }
    await world.sleep(1_000);
  }
}
