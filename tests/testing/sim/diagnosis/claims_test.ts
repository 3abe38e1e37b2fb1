// Checks the numbers on the screens. The headline and the tolerance are tested by experiment: the test stops as many
// voters as `status` allows, and writes. Counts, times and durations are compared with the injected faults.
import { assert, assertEquals } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { type CollectedReports, diagnoseCollected } from "../../../../effects/runtime/diagnosis/fetch_reports.ts";
import { memoryDisk } from "../../../../effects/base/disk/memory_disk.ts";
import { describeFault, describeFinding } from "../../../../effects/runtime/findings/describe_finding.ts";
import type { Cause } from "../../../../effects/runtime/findings/finding.ts";
import { seededRandom } from "../../../../effects/base/random/random.ts";
import { summarize } from "../../../../effects/runtime/status/summarize.ts";
import { right } from "../../../support/either.ts";
import { landingTest, releaseTest } from "../../../support/tiers.ts";
import { FaultyCluster } from "../../../runtime/diagnosis/faulty_cluster.ts";
import { times } from "../../../support/times.ts";

function answersOf(world: FaultyCluster): CollectedReports {
  const down = [...world.cluster.members].filter(([id]) => !world.cluster.nodes.has(id));
  return {
    reports: world.reports(),
    unanswered: down.map(([id, address]) => ({ id, address, why: "", silence: "refused", isRefused: false })),
  };
}

releaseTest("a run without a fault is healthy at every moment, and has no finding", async () => {
  for (let seed = 1; seed <= 5; seed++) {
    const size = 1 + seed % 5;
    const world = await FaultyCluster.started(size, seed);
    for (let i = 0; i < 10; i++, await world.pass(730)) {
      const { failureTolerance, health, notes } = summarize(1 + i % size, answersOf(world));
      assertEquals([health, failureTolerance, notes, world.findings()], ["healthy", (size - 1) >> 1, [], []]);
    }
    await world.close();
  }
});

// ---- The headline and the tolerance ----

const CAPACITY = 4_000_000;

type Condition = (world: FaultyCluster) => unknown;

const fillDisk: Condition = (world) => {
  const { disk } = world.machine(3);
  disk.open("other", { create: true }).truncate(disk.space!("")!.freeBytes - 10_000);
};

const withholdSnapshot: Condition = async (world) => {
  world.cluster.network.set({ snapshotBreaks: 1 });
  await world.disconnect(3, 12_000);
};

/** Each begins in a cluster that node 1 leads. */
const CONDITIONS: Readonly<Record<string, Condition>> = {
  "no fault": () => {},
  "a stopped voter": (world) => world.kill(3),
  "a voter that hears nothing": ({ cluster }) => cluster.network.setFilter((_, to) => to !== 3),
  "a hung disk": (world) => world.machine(3).syncMs = [1e6, 1e6],
  "a full disk": fillDisk,
  "a voter that cannot get its snapshot": withholdSnapshot,
  "a voter that gets heartbeats but no entries": ({ cluster }) =>
    cluster.network.setFilter((_, to, parcel) =>
      to !== 3 || (parcel.type === "Message" ? parcel.message.type !== "Append" : parcel.type !== "SnapshotChunk")
    ),
  "followers that cannot reach each other": ({ cluster }) =>
    cluster.network.setFilter((from, to) => from === 1 || to === 1),
};

async function acceptsWrites({ cluster }: FaultyCluster): Promise<boolean> {
  const writes = Array.from(cluster.nodes.values(), (node) => node.propose(1, { timeoutMs: 2_000 }));
  return (await cluster.waitFor(Promise.all(writes))).some(E.isRight);
}

/** Stops `victims` one by one until writes fail. Returns the tolerance that was claimed, and the one that was found. */
async function experiment(
  size: number,
  condition: Condition,
  victims: readonly number[],
): Promise<readonly [number | null, number]> {
  const world = new FaultyCluster(size, 1, { compaction: { entries: 20, keep: 5 } });
  if (condition === fillDisk) world.machine(3).disk = memoryDisk({ capacity: CAPACITY });
  await world.startAll();
  right(await world.cluster.waitFor(world.cluster.node(1).transferLeadership(1)));
  await condition(world);
  const claims: (number | null)[] = [];
  for (let stopped = 0;; world.kill(victims[stopped++])) {
    await world.pass(8_000);
    const answers = answersOf(world);
    const { failureTolerance, health, problems } = summarize(answers.reports[0].id, answers);
    const works = await acceptsWrites(world);
    claims.push(failureTolerance);
    assertEquals(health !== "unavailable", works, `${health} without nodes ${victims.slice(0, stopped)}: ${problems}`);
    if (stopped === 0) assertEquals(health === "healthy", condition === CONDITIONS["no fault"], health);
    if (!works) return [claims[0], stopped - 1];
  }
}

for (const [name, condition] of Object.entries(CONDITIONS)) {
  releaseTest(`the headline and the tolerance are true with ${name}`, async () => {
    for (const size of [3, 5].slice(0, times(2, 1))) {
      const [claimed, leaderFirst] = await experiment(size, condition, [1, 2, 4]);
      const [, followerFirst] = await experiment(size, condition, [2, 1, 4]);
      assertEquals(claimed, Math.min(leaderFirst, followerFirst), `${size} nodes`);
    }
  });
}

// ---- Counts, times and durations ----

interface RepeatedFault {
  readonly causes: readonly Cause["type"][];
  /** Each occurrence lasts this long, or up to 50 % longer. */
  readonly ms: number;
  readonly inject: (world: FaultyCluster, id: number, ms: number) => Promise<void>;
}

const restartAfter = (end: "kill" | "stop"): RepeatedFault["inject"] => async (world, id, ms) => {
  await world[end](id);
  await world.pass(ms);
  await world.start(id);
};

const REPEATED: Readonly<Record<string, RepeatedFault>> = {
  resets: { causes: ["Cut"], ms: 120, inject: (world, id, ms) => world.disconnect(id, ms) },
  "resets between two ticks": { causes: ["Cut"], ms: 20, inject: (world, id, ms) => world.disconnect(id, ms) },
  disconnections: { causes: ["Cut"], ms: 3_000, inject: (world, id, ms) => world.disconnect(id, ms) },
  pauses: { causes: ["StoodStill"], ms: 600, inject: (world, id, ms) => world.pause(id, ms) },
  crashes: { causes: ["Crashed", "Down"], ms: 2_000, inject: restartAfter("kill") },
  restarts: { causes: ["Restarted", "Down"], ms: 2_000, inject: restartAfter("stop") },
};

/** For a start and an end. Followers probe each other once a second, so they notice a recovery later. */
const PRECISION_MS = [500, 1_100];

/** Each finding must span whole occurrences and state their number, and together they must cover all. */
function assertTrueTimes(
  world: FaultyCluster,
  causes: RepeatedFault["causes"],
  truth: readonly (readonly [number, number])[],
  run: string,
): void {
  const findings = diagnoseCollected(answersOf(world)).filter(({ cause }) => cause.type !== "HandedOver");
  const real = truth.map(([from, to]) =>
    describeFault({ cause: { type: "NoLeader" }, from, to: to < Infinity ? to : null }).replace(/.*leader/, "")
  );
  const context = [`${run}, injected${real}`, ...findings.map(describeFinding)].join("\n");
  const indexOf = (at: number, end: 0 | 1): number =>
    truth.findIndex((span) => span[end] === at || Math.abs(span[end] - at) <= PRECISION_MS[end]);
  let counted = 0;
  for (const finding of findings) {
    const [first, last] = [indexOf(finding.from, 0), indexOf(finding.to ?? Infinity, 1)];
    const count = Number(describeFault(finding).match(/(\d+) times/)?.[1] ?? 1);
    assert(causes.includes(finding.cause.type), `no such fault: ${context}`);
    assert(first >= 0 && last >= 0, `wrong times: ${context}`);
    assert(count === last - first + 1, `wrong count: ${context}`);
    const longestMs = Math.max(...truth.slice(first, last + 1).map(([from, to]) => to - from));
    const claimedMs = finding.cause.type === "Cut" ? finding.cause.longestMs : undefined;
    assert(claimedMs === undefined || Math.abs(claimedMs - longestMs) <= PRECISION_MS[1], `wrong duration: ${context}`);
    counted += count;
  }
  assert(counted === truth.length, `wrong total: ${context}`);
}

for (const [name, { causes, inject, ms }] of Object.entries(REPEATED)) {
  releaseTest(`repeated ${name} are reported with their number and times`, async () => {
    for (let seed = 1; seed <= times(9, 2); seed++) {
      const [world, random] = [await FaultyCluster.started(3, seed), seededRandom(seed)];
      const { id } = await (seed % 2 === 0 ? world.cluster.leader() : world.cluster.follower());
      const now = (): number => world.cluster.node(id % 3 + 1).journal.now;
      const truth: [number, number][] = [];
      for (let i = 3 + Math.floor(3 * random.next()); i > 0; i--) {
        const from = now();
        await inject(world, id, ms * (1 + random.next() / 2));
        truth.push([from, now()]);
        await world.pass([1_500, 2_300, 7_000][seed % 3]);
      }
      assertTrueTimes(world, causes, truth, `seed ${seed}`);
      // A fault that lasts begins when it begins, not with the earlier ones.
      if (causes.includes("Down")) {
        truth.push([now(), Infinity]);
        world.kill(id);
        await world.pass(4_000);
        assertTrueTimes(world, causes, truth, `seed ${seed}`);
      }
      await world.close();
    }
  });
}

landingTest("a pause of both followers is a lost quorum, even if no request has waited", async () => {
  const world = new FaultyCluster(3);
  for (const id of [1, 2, 3]) await world.start(id);
  const leader = await world.cluster.leader();
  const [first, second] = [1, 2, 3].filter((id) => id !== leader.id);
  await world.pass(2_000);
  world.machine(first).gate.freeze();
  await world.pause(second, 2_000);
  world.machine(first).gate.thaw();
  await world.pass(4_000);
  // Both pauses are findings, and the first one names their common effect.
  const losses = world.findings().map((text) => /^No quorum: [^.]*/.exec(text)?.[0]);
  assertEquals(losses, [`No quorum: nodes ${first} and ${second} unavailable`, undefined]);
  await world.close();
});

landingTest("a process that reports before it has noticed its own pause is not called disconnected", async () => {
  const world = await FaultyCluster.started(3);
  await world.pause((await world.cluster.follower()).id, 2_000);
  const causes = diagnoseCollected(answersOf(world)).map(({ cause }) => cause.type);
  assertEquals(causes, ["Unheard"]);
  await world.close();
});
