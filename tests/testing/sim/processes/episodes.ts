// What happens to a fleet that runs. After each episode, it must recover by itself.
import type { Pod } from "../../../../effects/testing/sim/deployment/pod.ts";
import { DEAD_MS, ESTABLISHED_MS } from "./fault_ledger.ts";
import type { Fleet } from "./fleet.ts";

export const EPISODES = {
  rollout,
  blueGreen,
  recreate,
  badRelease,
  badMigration,
  abandonMigration,
  abandonGrowth,
  fixJob,
  scale,
  burst,
  peak,
  replaceLost,
  evictBesideDead,
  evictBesideFaulty,
  outlastRemoval,
  restartInPlace,
  restartAll,
  blackout,
  disaster,
  strike,
} satisfies Record<string, (fleet: Fleet) => Promise<void>>;

export type Episode = keyof typeof EPISODES;

// ---- Deploys ----

async function rollout(fleet: Fleet): Promise<void> {
  const { options: { hasList, hasSidecars, maxDnsLagMs }, replicas, world } = fleet;
  // The last voter can pass the state on only to a process that finds it at once.
  const maxUnavailable = Math.max(replicas - 1, hasList || hasSidecars || maxDnsLagMs > 0 ? 0 : 1);
  const surge = world.pick([maxUnavailable > 0 ? 0 : 1, 1, 1, 1, 2, replicas]);
  const unavailable = surge === 0 ? 1 + world.below(maxUnavailable) : Math.min(world.pick([0, 0, 1]), maxUnavailable);
  const strategy = { surge, unavailable, kills: world.below(12) === 0 };
  if (!hasList && world.below(2) === 0) fleet.expect = Math.max(2, replicas + world.pick([0, 0, 0, 2]));
  drawRelease(fleet);
  world.trace.tell(`It replaces ${replicas} processes with ${JSON.stringify(strategy)}, and expects ${fleet.expect}.`);
  await fleet.deploy(strategy);
}

/** Stops the old processes only when all new ones are ready. With a list, a second deploy returns to its addresses. */
async function blueGreen(fleet: Fleet): Promise<void> {
  for (let remaining = fleet.options.hasList ? 2 : 1; remaining > 0; remaining--) {
    drawRelease(fleet);
    const blue = fleet.ephemeralPods;
    const green = blue.map(() => fleet.add());
    const isDone = (pod: Pod): boolean => fleet.ledger.isReady(pod) || !fleet.pods.includes(pod);
    await fleet.until("A deploy finishes", () => green.every(isDone));
    await Promise.all(blue.map((pod) => fleet.delete(pod)));
    await fleet.until("A deploy finishes", () => fleet.ledger.mustServe);
    await fleet.world.sleep(remaining > 1 ? fleet.world.below(15_000) : 0);
  }
}

/** Stops all processes but the first, before any replacement starts. */
async function recreate(fleet: Fleet): Promise<void> {
  const { pods: [, ...others], world } = fleet;
  const spreadMs = world.pick([1, 3_000]);
  await Promise.all(others.map((pod) => world.sleep(world.below(spreadMs)).then(() => fleet.delete(pod))));
}

function drawRelease(fleet: Fleet): void {
  if (fleet.world.below(3) > 0) return;
  fleet.release = { appVersion: fleet.release.appVersion + 1 };
  fleet.world.trace.tell(`The new appVersion is ${fleet.release.appVersion}.`);
}

// ---- Bad releases ----

/** New processes fail while they are young, and are rolled back. With `minReadySeconds`, no old one stops meanwhile. */
async function badRelease(fleet: Fleet): Promise<void> {
  const { replicas, world } = fleet;
  if (fleet.expect < 3) return await rollout(fleet);
  await establish(fleet);
  const surge = world.pick([1, 2, replicas, replicas, 2 * replicas]);
  const sequel = world.pick(["stays down", "restarts", "is replaced"] as const);
  const lifeMs = world.pick(sequel === "stays down" ? [300, 2_000, 8_000, 28_000] : [300, 2_000, 5_000]);
  world.trace.tell(`Each of ${surge} new processes crashes after about ${lifeMs} ms, and ${sequel}.`);
  await Promise.all(Array.from({ length: surge }, async () => {
    let pod = fleet.add();
    for (let restarts = sequel === "stays down" ? 0 : 3;; restarts--) {
      await world.sleep(lifeMs + world.below(1_000) - 300);
      if (restarts === 0) return fleet.destroy(pod);
      if (sequel === "restarts") fleet.crash(pod);
      else fleet.destroy(pod);
      await world.sleep(world.below(2_000));
      if (sequel === "restarts") fleet.resume(pod);
      else pod = fleet.add();
    }
  }));
}

/** A release cannot read the state, so its rollout stalls. The previous release then returns. */
async function badMigration(fleet: Fleet): Promise<void> {
  const { release, world } = fleet;
  fleet.release = { appVersion: release.appVersion + 1, defect: "migrate" };
  const broken = Array.from({ length: world.pick([1, 1, 3]) }, () => fleet.add());
  await world.sleep(4_000 + fleet.options.maxDnsLagMs);
  fleet.release = release;
  await Promise.all(broken.map((pod) => fleet.delete(pod)));
  fleet.replicas++;
}

/** A blue-green deploy waits in vain for a release that cannot read the state, and then kills its processes. */
async function abandonMigration(fleet: Fleet): Promise<void> {
  const { release, world } = fleet;
  if (fleet.expect < 3) return await badMigration(fleet);
  await establish(fleet);
  fleet.release = { appVersion: release.appVersion + 1, defect: "migrate" };
  const broken = fleet.pods.map(() => fleet.add());
  await world.sleep(ESTABLISHED_MS + 5_000 + fleet.options.maxDnsLagMs);
  fleet.release = release;
  for (const pod of broken) fleet.destroy(pod);
}

/** The first process of a release that raises `expect` is lost, and the release is withdrawn. */
async function abandonGrowth(fleet: Fleet): Promise<void> {
  await growTo(fleet, Math.max(3, fleet.expect));
  const { expect, options: { hasList } } = fleet;
  if (!hasList) fleet.expect = fleet.replicas + 2;
  const pod = fleet.add();
  fleet.expect = expect;
  await fleet.until("A deploy finishes", () => fleet.ledger.isReady(pod));
  fleet.destroy(pod);
}

async function establish(fleet: Fleet): Promise<void> {
  await growTo(fleet, fleet.expect);
  await fleet.until("Processes become established", () => fleet.ledger.isEstablished);
}

/** The job throws in every process. One process of the next release must get the job, and keep it. */
async function fixJob(fleet: Fleet): Promise<void> {
  const { release: { appVersion }, world } = fleet;
  fleet.release = { appVersion, defect: "job" };
  await fleet.deploy({ surge: 1, unavailable: 0 });
  await fleet.settle();
  await fleet.upgradePermanent();
  fleet.release = { appVersion: appVersion + 1 };
  fleet.add();
  let idleAt = world.clock.now();
  await fleet.until("The job moves to a release that can run it", () => {
    if (!fleet.isJobRunning) idleAt = world.clock.now();
    return world.clock.now() - idleAt > 12_000;
  });
  await fleet.deploy({ surge: 1, unavailable: 0 });
}

// ---- Scaling and evictions ----

function scale(fleet: Fleet): Promise<void> {
  fleet.scale(Math.max(minReplicas(fleet), fleet.world.pick([1, 1, 2, 2, 4, 5, 5, 7])));
  return Promise.resolve();
}

/** An autoscaler adds many processes, and takes them back whether or not all are ready. */
async function burst(fleet: Fleet): Promise<void> {
  const { world } = fleet;
  fleet.scale(world.pick([6, 9, 9, 20]));
  world.trace.tell(`It scales to ${fleet.replicas} processes.`);
  await world.sleep(world.below(6_000));
  const kept = world.pick(fleet.pods.filter((pod) => fleet.ledger.isReady(pod)));
  fleet.replicas = Math.max(minReplicas(fleet), world.pick([1, 3, 3]));
  const others = [...world.shuffled(fleet.ephemeralPods)].filter((pod) => pod !== kept);
  await Promise.all(others.slice(0, fleet.pods.length - fleet.replicas).map((pod) => fleet.delete(pod)));
}

async function peak(fleet: Fleet): Promise<void> {
  await growTo(fleet, 20);
  // A shortage of CPU is worst while many processes shut down.
  for (const { machine } of fleet.pods) machine.gate.slow(3 * (fleet.options.cpuWaitMs ?? 0));
  fleet.scale(3);
}

/** A process is lost, and its replacement starts before or after the others have given it up. */
async function replaceLost(fleet: Fleet): Promise<void> {
  await growTo(fleet, 3);
  fleet.destroy(drawVictim(fleet, fleet.ephemeralPods));
  await fleet.world.sleep(fleet.world.pick([0, 3_000, DEAD_MS + 3_000]));
}

/** A minority dies and gets no replacement, as on a failed worker. Another process is then evicted. */
async function evictBesideDead(fleet: Fleet): Promise<void> {
  await growTo(fleet, 3);
  while (fleet.ledger.toleratesLoss) fleet.destroy(drawVictim(fleet, fleet.ephemeralPods));
  await fleet.world.sleep(DEAD_MS + fleet.world.pick([1, 3_000]));
  await fleet.delete(drawVictim(fleet, fleet.ephemeralPods));
}

/** The fault lasts longer than a process waits to leave. */
async function evictBesideFaulty(fleet: Fleet): Promise<void> {
  const { world } = fleet;
  await growTo(fleet, 4);
  const faulty = drawVictim(fleet, fleet.pods);
  const fault = fleet.impair(faulty, world.pick(["deaf", "deaf", "mute", "slow"]), 20_000);
  await world.sleep(world.below(4_000));
  await fleet.delete(drawVictim(fleet, fleet.ephemeralPods.filter((pod) => pod !== faulty)));
  fleet.replicas--;
  await fault;
}

/** A process is cut off for so long that it is removed, and must join again. */
async function outlastRemoval(fleet: Fleet): Promise<void> {
  await growTo(fleet, fleet.expect + 1);
  await fleet.isolate([drawVictim(fleet, fleet.ephemeralPods)], 14_000);
}

async function growTo(fleet: Fleet, replicas: number): Promise<void> {
  fleet.replicas = Math.max(fleet.replicas, replicas);
  await fleet.settle();
}

function minReplicas({ options: { first = "ephemeral" } }: Fleet): number {
  return first === "ephemeral" ? 1 : 2;
}

// ---- Restarts and faults ----

async function restartInPlace(fleet: Fleet): Promise<void> {
  const pod = drawVictim(fleet, fleet.pods);
  await fleet.close(pod);
  await fleet.world.sleep(fleet.world.below(2_000));
  fleet.resume(pod);
}

async function restartAll(fleet: Fleet): Promise<void> {
  const { pods, world } = fleet;
  const spreadMs = world.pick([1, 3_000]);
  await Promise.all(pods.map((pod) => world.sleep(world.below(spreadMs)).then(() => fleet.close(pod))));
  await resumeAll(fleet, spreadMs);
}

/** Every process crashes and keeps its volume, as when a release that fails after its rollout is reverted in place. */
async function blackout(fleet: Fleet): Promise<void> {
  for (const pod of fleet.world.shuffled(fleet.pods)) {
    await fleet.world.sleep(fleet.world.below(2_000));
    fleet.crash(pod);
  }
  await resumeAll(fleet, 3_000);
}

async function resumeAll(fleet: Fleet, spreadMs: number): Promise<void> {
  for (const pod of fleet.world.shuffled(fleet.pods)) {
    await fleet.world.sleep(fleet.world.below(spreadMs));
    fleet.resume(pod);
  }
}

/** Goes beyond the limit on purpose, to check that the replacements wait and that the remedy works. */
function disaster(fleet: Fleet): Promise<void> {
  for (const pod of fleet.pods.slice(1)) fleet.destroy(pod);
  fleet.scale(fleet.replicas + 1);
  return Promise.resolve();
}

/** Injects one fault. Some outlast the silence after which a member is removed. */
async function strike(fleet: Fleet): Promise<void> {
  const { deployment, world } = fleet;
  await world.sleep(world.below(world.pick([300, 3_000])));
  const pod = drawVictim(fleet, deployment.pods);
  const fault = world.pick(["partition", "link", "crash", "loss"]);
  const ms = world.pick([300, 2_500, 13_000]);
  if (pod === undefined) return;
  if (fault === "partition") return await fleet.isolate(world.pick([[pod], [pod, world.pick(deployment.pods)]]), ms);
  if (fault === "link") return await fleet.impair(pod, world.pick(["deaf", "mute", "slow"]), ms);
  deployment.tell(pod, "is killed");
  if (fault === "loss" && fleet.ledger.toleratesLoss && fleet.ephemeralPods.includes(pod)) return fleet.destroy(pod);
  fleet.crash(pod);
  await world.sleep(ms);
  fleet.resume(pod);
}

/** Prefers the leader, and the newest process, which is its likely successor. */
function drawVictim({ world }: Fleet, pods: readonly Pod[]): Pod {
  const leader = pods.find(({ node }) => node?.status().role === "leader");
  return world.pick([leader, leader, pods.at(-1), pods.at(-1), undefined]) ?? world.pick(pods);
}
