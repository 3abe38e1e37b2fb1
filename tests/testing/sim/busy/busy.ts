// Busy programs with a long election timeout: blocks must disturb nothing, and only silence may cost that timeout.
import { seededRandom } from "../../../../effects/base/random/random.ts";
import type { Pod } from "../../../../effects/testing/sim/deployment/pod.ts";
import type { Outcome } from "../processes/sweep.ts";
import { BusyFleet, type BusyOptions } from "./busy_fleet.ts";

export interface BusyPlan extends BusyOptions {
  readonly episodes: readonly Episode[];
}

export type Episode = keyof typeof EPISODES;

/** Two elections at the default timeout, and two steps of the job. */
const QUICK_MS = 6_000;

/** What the manual allows for leaving while no voter is blocked or silent. */
const LEAVING_MS = 15_000;

const EPISODES = {
  blockJob: (fleet: BusyFleet) =>
    undisturbed(fleet, () => {
      fleet.blocksInJob.push(...drawBlocks(fleet));
      return fleet.until("The job runs", 5 * fleet.options.electionMs, () => fleet.blocksInJob.length === 0);
    }),

  blockTogether: (fleet: BusyFleet) =>
    undisturbed(fleet, () => blockRepeatedly(fleet, fleet.world.pick([fleet.pods, fleet.followers]))),

  /** The leader and a minority of the followers block independently. */
  blockApart: (fleet: BusyFleet) =>
    undisturbed(
      fleet,
      () => Promise.all([fleet.runner, ...minority(fleet)].map((pod) => blockRepeatedly(fleet, [pod]))),
    ),

  /** Blocks that can fall between two ticks, and begin during an fsync. */
  blockBriefly: (fleet: BusyFleet) =>
    undisturbed(fleet, async () => {
      const { pods, world } = fleet;
      const [pod, ms] = [world.pick(pods), world.pick([300, 700, 1_100])];
      for (let i = 0; i < 20; i++) await world.sleep(1).then(() => fleet.block(pod, ms));
    }),

  async killLeader(fleet: BusyFleet) {
    const [{ runner, world }, restarted] = [fleet, minority(fleet)];
    if (world.pick([true, false])) {
      fleet.kill(restarted);
      fleet.start(restarted);
      await world.sleep(world.pick([0, 20, 1_000]));
    }
    fleet.kill([runner]);
    if (fleet.pods.length > 0) await fleet.works("A kill moves the job", recoveryMs(fleet));
  },

  async restart(fleet: BusyFleet) {
    const { pods, world } = fleet;
    fleet.kill(pods);
    for (const pod of [...world.shuffled(pods)].slice(world.below(pods.length / 2))) {
      await world.sleep(world.below(world.pick([200, 200, 3_000])));
      fleet.start([pod]);
    }
    await fleet.works("A restart is quick", recoveryMs(fleet));
  },

  async loseMachine(fleet: BusyFleet) {
    fleet.kill([fleet.runner], { isSilent: true });
    if (fleet.pods.length > 0) await fleet.works("Silence moves the job", 4 * fleet.options.electionMs);
  },

  async killSuccessor(fleet: BusyFleet) {
    for (const successor of minority(fleet).slice(0, 1)) {
      fleet.world.spawn(fleet.block(successor, 1_000));
      void fleet.runner.node?.transferLeadership(successor.node?.id);
      await fleet.world.sleep(500);
      fleet.kill([successor]);
      await fleet.works("A transfer ends with its target", QUICK_MS);
    }
  },

  /** The followers end before or while the leader asks one of them to take over. */
  async closeLast(fleet: BusyFleet) {
    const { followers, runner, world } = fleet;
    const victims = followers.slice(world.below(followers.length / 2));
    // The job pauses after each step. In the middle of one, it would get five seconds to return.
    await fleet.works("The job runs", QUICK_MS);
    for (const pod of victims) world.spawn(fleet.block(pod, 2_000));
    world.spawn(world.sleep(world.pick([0, 1_000])).then(() => fleet.kill(victims)));
    await world.sleep(100);
    await Promise.all([fleet.close(runner, 2_000), world.sleep(1_000)]);
  },

  async closeOne(fleet: BusyFleet) {
    await fleet.close(fleet.world.pick([fleet.runner, ...minority(fleet)]), 3_000);
    if (fleet.pods.length > 0) await fleet.works("A close moves the job", QUICK_MS);
  },

  async evictBesideDead(fleet: BusyFleet) {
    const { options: { electionMs }, world } = fleet;
    const isSilent = world.pick([true, false]);
    fleet.kill(minority(fleet), { isSilent });
    await world.sleep(world.pick([3_000, 15_000]));
    await fleet.close(world.pick(fleet.pods), LEAVING_MS + (isSilent ? 2 * electionMs : 0));
    await fleet.works("An eviction keeps the cluster", isSilent ? 4 * electionMs : recoveryMs(fleet));
  },

  /** A bad release, whose processes crash or hang, and then a good one. */
  async deployBesideBadRelease(fleet: BusyFleet) {
    const { deployment, pods: old, world } = fleet;
    const bad = Array.from({ length: 1 + world.below(3) }, () => deployment.add());
    fleet.start(bad);
    await world.sleep(world.below(5_000));
    if (world.pick([true, false])) { for (const pod of bad) world.spawn(fleet.block(pod, 60_000)); }
    await fleet.works("A bad release does not stop the job", QUICK_MS);
    fleet.kill(bad);
    for (const pod of world.shuffled(old)) {
      const added = deployment.add();
      fleet.start([added]);
      await fleet.until("A deploy finishes", 45_000, () => added.node !== null && !added.node.status().forming);
      await fleet.close(pod, LEAVING_MS);
      await fleet.works("A close moves the job", QUICK_MS);
    }
  },

  async scaleDownBesideBlocked(fleet: BusyFleet) {
    const { options: { electionMs }, world } = fleet;
    const [survivor, ...others] = world.shuffled(fleet.pods);
    const blocked = fleet.block(survivor, electionMs / 2);
    await Promise.all([blocked, ...others.map((pod) => fleet.close(pod, LEAVING_MS + electionMs / 2))]);
    await fleet.works("Scaling down keeps the cluster", recoveryMs(fleet));
  },
} satisfies Record<string, (fleet: BusyFleet) => Promise<void>>;

export const EPISODE_NAMES = Object.keys(EPISODES) as readonly Episode[];

const BLOCKS: readonly Episode[] = ["blockJob", "blockTogether", "blockApart", "blockBriefly"];
const CRASHES: readonly Episode[] = ["killLeader", "restart", "killSuccessor"];

/** The fields of `fixed` replace what the seed draws. */
export async function runBusy(seed: number, fixed: Partial<BusyPlan> = {}): Promise<Outcome> {
  const { episodes, ...options } = { ...drawPlan(seed), ...fixed };
  const fleet = new BusyFleet(seed, options);
  fleet.world.trace.tell(JSON.stringify({ ...options, episodes }));
  const failure = await fleet.run(async () => {
    for (const episode of episodes) {
      fleet.start(fleet.deployment.pods);
      await fleet.works("A restart is quick", recoveryMs(fleet));
      await fleet.world.sleep(3_000);
      fleet.world.trace.tell(`Episode ${episode}`);
      await EPISODES[episode](fleet);
    }
  });
  return { failure, excuses: [] };
}

function drawPlan(seed: number): BusyPlan {
  const random = seededRandom(seed);
  const pick = <A>(...options: readonly A[]): A => options[Math.floor(random.next() * options.length)];
  const ephemeralMember = pick(true, false);
  const endings: readonly Episode[] = ephemeralMember
    ? ["closeOne", "deployBesideBadRelease", "evictBesideDead", "scaleDownBesideBlocked"]
    : ["closeOne", "closeLast", "loseMachine"];
  return {
    size: pick(ephemeralMember ? 3 : 1, 3, 3, 3, 5),
    electionMs: pick(10_000, 15_000, 30_000, 30_000, 60_000),
    heartbeatMs: pick(100, 500, 1_000, 1_000),
    leaseEndsOnDisconnect: pick(true, true, true, false),
    ephemeralMember,
    readsLast: pick(true, false),
    episodes: [pick(...BLOCKS), pick(...CRASHES), pick(...CRASHES), pick(...endings)],
  };
}

/** Full promises must run out, and then the election timer applies. */
function recoveryMs({ options: { electionMs, leaseEndsOnDisconnect, size } }: BusyFleet): number {
  return leaseEndsOnDisconnect || size === 1 ? QUICK_MS : 4 * electionMs;
}

function minority({ followers }: BusyFleet): readonly Pod[] {
  return followers.slice(0, followers.length / 2);
}

function drawBlocks({ options: { electionMs }, world }: BusyFleet): readonly number[] {
  return Array.from({ length: 1 + world.below(4) }, () => electionMs / 2 * world.pick([1, world.random.next() ** 2]));
}

async function blockRepeatedly(fleet: BusyFleet, pods: readonly Pod[]): Promise<void> {
  for (const ms of drawBlocks(fleet)) {
    await fleet.world.sleep(fleet.world.pick([50, 200, 3_000]));
    await Promise.all(pods.map((pod) => fleet.block(pod, ms)));
  }
}

/** Demands that nothing is aborted, moved, removed or reported during `blocks` and shortly afterwards. */
async function undisturbed(fleet: BusyFleet, blocks: () => Promise<unknown>): Promise<void> {
  const { runner, warnings, world } = fleet;
  const observe = (): string => {
    const { configuration, term } = runner.node?.status() ?? {};
    return `${fleet.aborts} aborts, term ${term}, voters ${configuration?.voters}`;
  };
  const [before, known] = [observe(), warnings.length];
  let endsAt = Infinity;
  world.spawn(blocks().then(() => endsAt = world.clock.now() + 5_000));
  while (world.clock.now() < endsAt) {
    await world.sleep(world.below(2_000));
    if (observe() !== before) fleet.fail("A block disturbs nothing", `${observe()} after ${before}`);
    const alarms = [...warnings.slice(known), ...fleet.problems()];
    if (alarms.length > 0) fleet.fail("A block raises no alarm", alarms.join(" "));
  }
  await fleet.works("The job runs", QUICK_MS);
}
