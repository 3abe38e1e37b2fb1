// Draws a fleet of ephemeral members, its first start, and the episodes that follow.
import { seededRandom } from "../../../../effects/base/random/random.ts";
import { type Episode, EPISODES } from "./episodes.ts";
import { FIRST_STARTS, type FirstStart } from "./first_starts.ts";
import { Fleet, type FleetOptions } from "./fleet.ts";
import type { Outcome } from "./sweep.ts";

export interface DeployPlan extends FleetOptions {
  readonly founders: number;
  /** How many founders an autoscaler closes before the first episode, so that fewer than `expect` processes run. */
  readonly shortfall: number;
  readonly firstStart: FirstStart;
  readonly episodes: readonly Episode[];
  /** Whether a fault strikes during each episode that has none of its own. */
  readonly hasStrikes: boolean;
}

const WITHOUT_FAULTS: readonly Episode[] = ["rollout", "blueGreen", "scale", "restartInPlace", "restartAll"];

/** Runs one seed. `fixed` replaces parts of what it draws. */
export async function runDeploys(seed: number, fixed: Partial<DeployPlan> = {}): Promise<Outcome> {
  const plan = drawPlan(seed, fixed);
  const fleet = new Fleet(seed, plan);
  fleet.replicas = fleet.expect = plan.founders;
  const scenario = async (): Promise<void> => {
    if (plan.shortfall > 0) {
      fleet.replicas -= plan.shortfall;
      await fleet.settle();
    }
    for (const episode of plan.episodes) {
      fleet.world.trace.tell(`The episode is ${episode}.`);
      const hasStrike = plan.hasStrikes && WITHOUT_FAULTS.includes(episode);
      await Promise.all([EPISODES[episode](fleet), hasStrike && EPISODES.strike(fleet)]);
      await fleet.settle();
      if (plan.first !== "permanent") continue;
      await fleet.upgradePermanent();
      await fleet.settle();
    }
  };
  const failure = await fleet.run(scenario, undefined, () => FIRST_STARTS[plan.firstStart](fleet));
  return {
    failure: failure && { ...failure, story: [`The plan is ${JSON.stringify(plan)}.`, ...failure.story] },
    excuses: [...fleet.excuses],
  };
}

/** What makes a run long is rare: very stale DNS, many processes, and waits for processes to become established. */
function drawPlan(seed: number, fixed: Partial<DeployPlan>): DeployPlan {
  const random = seededRandom(seed);
  const chance = (probability: number): boolean => random.next() < probability;
  const pick = <A>(options: readonly A[]): A => options[Math.floor(random.next() * options.length)];
  const weighted = <Name extends string>(weights: Record<Name, number>): Name =>
    pick((Object.keys(weights) as Name[]).flatMap((name) => new Array<Name>(weights[name]).fill(name)));
  const { hasList, program } = { program: weighted({ store: 2, job: 1, RaftKV: 1 }), hasList: chance(0.3), ...fixed };
  const { shortfall = chance(0.15) ? pick([1, 2]) : 0 } = fixed;
  const drawEpisode = (): Episode =>
    weighted<Episode>({
      rollout: 24,
      blueGreen: hasList ? 8 : 3,
      recreate: 7,
      badRelease: 10,
      badMigration: program === "store" ? 5 : 0,
      abandonMigration: program === "store" ? 2 : 0,
      abandonGrowth: hasList ? 0 : 3,
      fixJob: program === "job" ? 6 : 0,
      scale: 14,
      burst: 3,
      peak: chance(0.25) ? 1 : 0,
      replaceLost: shortfall > 0 ? 40 : 3,
      evictBesideDead: 7,
      evictBesideFaulty: 6,
      outlastRemoval: 3,
      restartInPlace: 5,
      restartAll: 6,
      blackout: 3,
      disaster: 1,
      strike: 5,
    });
  const episodes = Array.from({ length: pick([1, 1, 2]) }, drawEpisode);
  return {
    program,
    hasList,
    first: weighted({ ephemeral: 4, permanent: 1, "tie-breaker": program === "RaftKV" ? 0 : 1 }),
    founders: shortfall > 0 ? pick([5, 6]) : chance(0.06) ? 5 : 3,
    shortfall,
    cleanupMs: pick([0, 0, 300, 3_000]),
    maxDnsLagMs: hasList ? 0 : chance(0.03) ? 30_000 : pick([0, 0, 1_000, 3_000]),
    hasSidecars: chance(0.08),
    cpuWaitMs: chance(episodes.includes("peak") ? 0.6 : 0.08) ? pick([20, 80]) : 0,
    firstStart: weighted({ calm: 20, faultyLink: 2, crashedFounder: 2, lostFounder: 1, staleAddress: hasList ? 0 : 2 }),
    episodes,
    hasStrikes: chance(0.4),
    shortLeases: pick([0, 0.5, 1]),
    ...fixed,
  };
}
