// What the operator and the platform do to a simulated deployment. `run_deployment.ts` plays the episodes in a random order, and
// waits after each until the cluster has recovered. The neighbor is another deployment, which shares the pool of IP addresses.
import * as E from "fp-ts/lib/Either.js";
import type { emptyFaultCounts } from "../../trials/faults.ts";
import type { Deployment } from "./deployment.ts";
import type { Pod } from "./pod.ts";
import { MAX_DNS_LAG_MS } from "./pod_network.ts";
import type { World } from "./world.ts";
import { waitForRecovery } from "./wait_for_recovery.ts";
import type { NodeId } from "../../../../core/entry.ts";

/** Loads are given in writes per interval of the clients. */
const LIGHT_LOAD = 0.1;

const HEAVY_LOAD = 50;

const MAX_PODS = 5;

/** A learner that has served this many reads under load keeps up well enough to vote. */
const READS_BEFORE_PROMOTION = 5;

export class Episodes {
  /** The number of writes that the clients send in each interval. An episode may change it while it runs. */
  load: number = LIGHT_LOAD;
  readonly all: readonly (() => Promise<void>)[] = [
    () => this.#rollOut(),
    () => this.#reuseAddress(),
    () => this.#replace(),
    () => this.#replaceUnderLoad(),
    () => this.#blackOut(),
  ];
  readonly #world: World;
  readonly #main: Deployment;
  readonly #neighbor: Deployment;
  readonly #faults: ReturnType<typeof emptyFaultCounts>;

  /** The episodes work on `main`, and count what they inject in `faults`. */
  constructor(world: World, main: Deployment, neighbor: Deployment, faults: ReturnType<typeof emptyFaultCounts>) {
    this.#world = world;
    this.#main = main;
    this.#neighbor = neighbor;
    this.#faults = faults;
  }

  /** Restarts each pod once the previous one is ready. One may come back without its volume. */
  async #rollOut(): Promise<void> {
    const main = this.#main;
    const unlucky = this.#world.pick([...main.pods, null, null]);
    this.#world.trace.tell("A rollout begins.");
    for (const pod of main.pods.toReversed()) {
      await this.restart(main, pod, { maxDownMs: 2_000, wipe: pod === unlucky });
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
      await this.restart(neighbor, stranger, { maxDownMs: 0, wipe: this.#world.random.next() < 0.5 });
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
    await this.restart(main, pod, { maxDownMs: 2_000, wipe: true });
    const secondFault = this.#world.pick([
      () => this.restart(main, other, { maxDownMs: 3_000 }),
      () => this.restart(main, pod, { maxDownMs: 1_000 }),
      () => this.restart(main, pod, { maxDownMs: 1_000, wipe: true }),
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
    const newId = highestMemberId(main) + 1;
    this.#setDelay(newId, 150);
    this.#faults.slowLinks++;
    await this.restart(main, this.#world.pick(main.pods.slice(1)), { maxDownMs: 0, wipe: true });
    for (let i = 0; i < 400 && !isLearner(main, newId); i++) await this.#world.sleep(100);

    this.load = HEAVY_LOAD;
    let served = 0;
    for (let tries = 0; tries < 8 && isLearner(main, newId); tries++) {
      const barrier = await main.pods.find(({ node }) => node?.id === newId)?.node?.barrier({ timeoutMs: 800 });
      const isServed = barrier !== undefined && E.isRight(barrier);
      if (isServed) served++;
      if (isServed && served === READS_BEFORE_PROMOTION) {
        this.#world.fail("A learner that keeps up is promoted", `node ${newId} serves reads but does not vote`);
      }
      await this.#world.sleep(700);
    }
    this.load = LIGHT_LOAD;
    this.#setDelay(newId, 1);
  }

  /** Sets the delay of all links from and to a node. */
  #setDelay(node: NodeId, ms: number): void {
    for (const where of [{ from: node }, { to: node }]) {
      this.#world.network.conditions.set({ minDelayMs: ms, maxDelayMs: ms }, where);
    }
  }

  /** Every pod stops, and the neighbor takes their addresses. The first loses its volume and starts before the others. */
  async #blackOut(): Promise<void> {
    const main = this.#main;
    this.#faults.blackouts++;
    await this.#world.sleep(100); // until its last membership change is synced, the cluster may need the first pod's vote
    // Without writes, a second cluster must give way. With them, it must keep running.
    this.load = this.#world.pick([0, LIGHT_LOAD]);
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
    this.load = LIGHT_LOAD;
  }

  async restart(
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

function highestMemberId({ pods }: Deployment): NodeId {
  return Math.max(...pods.flatMap(({ node }) => node?.status().members.map(({ id }) => id) ?? []));
}

/** Whether any pod knows node `id` as a learner. */
function isLearner({ pods }: Deployment, id: NodeId): boolean {
  return pods.flatMap(({ node }) => node?.status().configuration.learners ?? []).includes(id);
}
