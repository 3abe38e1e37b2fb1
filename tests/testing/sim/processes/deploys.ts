// Draws deploys of ephemeral members, with scaling, restarts, crashes and partitions.
import { seededRandom } from "../../../../effects/runtime/random/random.ts";
import type { Failure } from "../../../../effects/testing/sim/observe/outcome.ts";
import { Fleet, type FleetOptions } from "./fleet.ts";

export interface DeployOutcome {
  readonly failure: Failure | null;
  /** Whether the seed went beyond the guarantees. */
  readonly hasLostMajority: boolean;
}

/** Runs one seed. `fixed` replaces parts of what it draws. */
export async function runDeploys(seed: number, fixed: Partial<FleetOptions> = {}): Promise<DeployOutcome> {
  const random = seededRandom(seed);
  const pick = <A>(options: readonly A[]): A => options[Math.floor(random.next() * options.length)];
  const options: FleetOptions = {
    program: pick(["store", "store", "job", "RaftKV"] as const),
    cleanupMs: pick([0, 0, 300, 3_000]),
    // Stale DNS makes a run long, so the worst case is rare.
    maxDnsLagMs: random.next() < 0.04 ? 30_000 : pick([0, 0, 1_000, 3_000]),
    ...fixed,
  };
  const fleet = new Fleet(seed, options);
  const { world } = fleet;
  world.trace.tell(`The plan is ${JSON.stringify(options)}.`);
  const failure = await fleet.run(async () => {
    for (const episode of world.shuffled([deploy, world.pick([scale, scale, restartInPlace, restartAll, strike])])) {
      world.trace.tell(`The episode is ${episode.name}.`);
      await Promise.all([episode(fleet), episode !== strike && world.below(3) === 0 && strike(fleet)]);
      await fleet.settle();
    }
  });
  return { failure, hasLostMajority: fleet.hasLostMajority };
}

async function deploy(fleet: Fleet): Promise<void> {
  const { replicas, world } = fleet;
  const surge = world.pick([0, 1, 1, 2, replicas]);
  const unavailable = surge === 0 ? 1 + world.below(replicas - 1) : world.pick([0, 0, 1]);
  const strategy = { surge, unavailable, kills: world.below(12) === 0 };
  if (world.below(2) === 0) fleet.expect = Math.max(2, replicas);
  world.trace.tell(`It replaces ${replicas} processes with ${JSON.stringify(strategy)}, and expects ${fleet.expect}.`);
  await fleet.deploy(strategy);
}

function scale(fleet: Fleet): Promise<void> {
  fleet.scale(fleet.world.pick([1, 1, 2, 2, 4, 5, 6, 7]));
  return Promise.resolve();
}

async function restartInPlace(fleet: Fleet): Promise<void> {
  const pod = fleet.world.pick(fleet.pods);
  await fleet.close(pod);
  await fleet.world.sleep(fleet.world.below(2_000));
  fleet.resume(pod);
}

async function restartAll(fleet: Fleet): Promise<void> {
  const { pods, world } = fleet;
  const spreadMs = world.pick([1, 3_000]);
  await Promise.all(pods.map((pod) => world.sleep(world.below(spreadMs)).then(() => fleet.close(pod))));
  for (const pod of world.shuffled(pods)) {
    await world.sleep(world.below(spreadMs));
    fleet.resume(pod);
  }
}

/** Some faults outlast the silence after which a member is removed. */
async function strike(fleet: Fleet): Promise<void> {
  const { deployment, world } = fleet;
  await world.sleep(world.below(world.pick([300, 3_000])));
  const [pod, other = pod] = world.shuffled(deployment.pods);
  const [fault, ms] = [world.pick(["partition", "crash", "destroy"]), world.pick([300, 2_500, 13_000])];
  if (pod === undefined) return;
  if (fault === "partition") return await fleet.isolate(world.pick([[pod], [pod, other]]), ms);
  deployment.tell(pod, `has the fault "${fault}"`);
  if (fault === "destroy") return fleet.destroy(pod);
  fleet.crash(pod);
  await world.sleep(ms);
  fleet.resume(pod);
}
