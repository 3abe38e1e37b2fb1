// What the job's status says when processes die.
import { assertEquals, assertMatch, assertNotMatch, fail } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { type ClusterMember, runOnLeader, seededRandom, SimulatedClock } from "../../../effects/mod.ts";
import { CONNECTIONS_CLOSED } from "../../../effects/runtime/node/contract/job_status.ts";
import { LostRuns, type LostRunsParts } from "../../../effects/runtime/node/leadership/lost_runs.ts";
import { startTieBreaker } from "../../../effects/embedded/replicate/tie_breaker.ts";
import { adviseOnJob, describeJob } from "../../../effects/runtime/status/describe_job.ts";
import { Machine } from "../../../effects/testing/sim/simulated_host/machine.ts";
import { Observer } from "../../../effects/testing/sim/observe/observer.ts";
import { screenOf } from "./screen.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { simulatedWorld } from "../../embedded/replicate/world.ts";

async function started(size: number, tieBreaker?: number) {
  const world = simulatedWorld(size);
  const { clock, ids, options, run } = world;
  const observer = new Observer({ checks: [], cluster: { hosts: [] }, fail: (_, why) => fail(why) });
  const machines = ids.map((id) => new Machine(id, { clock, observer, random: seededRandom(id) }));
  const members = new Map<number, ClusterMember>();
  let runner = Promise.withResolvers<number>();
  const start = async (id: number): Promise<void> => {
    const { settings } = machines[id - 1].boot(options(id).transport);
    const own = { ...options(id), ...settings };
    members.set(id, await (id === tieBreaker ? startTieBreaker(own) : runOnLeader(own, () => runner.resolve(id))));
  };
  const kill = (id: number): void => {
    if (members.get(id)?.isLeader) runner = Promise.withResolvers();
    machines[id - 1].crash();
    members.delete(id);
  };
  await run(Promise.all(ids.map(start)));
  await clock.advance(4_000);
  const jobs = () => [...members.values()].map(({ node }) => node.status().job!);
  return {
    ...{ ...world, jobs, kill, machines, members },
    runner: () => run(runner.promise),
    async restart(id: number, thenMs: number): Promise<void> {
      kill(id);
      await clock.advance(200);
      await run(start(id));
      await run(runner.promise);
      await clock.advance(thenMs);
    },
    assertAll(state: string, aborts: number): void {
      for (const job of jobs()) assertEquals([job.state, job.aborts, job.failures], [state, aborts, 0]);
    },
  };
}

Deno.test("kills of a sole process are counted and noted, but may be deploys and are no alarm", async () => {
  const { assertAll, members, restart } = await started(1);
  for (let i = 0; i < 4; i++) await restart(1, 1_000);
  assertAll("running", 4);
  assertMatch(screenOf([...members.values()]), /^Healthy.*4 times.*its process died/s);
});

for (const [size, runMs] of [[3, 0], [3, 20_000], [5, 2_000]]) {
  releaseTest(`a job that ends each of ${size} processes after ${runMs} ms is failing until a run lasts`, async () => {
    const { assertAll, clock, jobs, restart, runner } = await started(size);
    const deaths = 2 * size + 1; // enough in any order
    for (let i = 0; i < deaths; i++) await restart(await runner(), runMs);
    await clock.advance(3_000);
    assertAll("failing", deaths);
    assertMatch(adviseOnJob(jobs()[0])[0], /^Processes keep dying .* node \d/);
    await clock.advance(10_000 + runMs);
    assertAll("running", deaths);
    await restart(await runner(), 3_000);
    assertAll("running", deaths + 1);
  });
}

Deno.test("a leader that dies and stays down is one abort, and no alarm", async () => {
  const { assertAll, clock, jobs, kill, runner } = await started(3);
  const id = await runner();
  kill(id);
  await clock.advance(6_000);
  assertAll("running", 1);
  assertEquals(jobs()[0].lastAbort?.node, id);
  assertMatch(describeJob(jobs()[0])[1], /aborted on node \d before .*died/);
});

landingTest("a follower that keeps crashing is a note while it is up, and no setback of the job", async () => {
  const { assertAll, clock, members, restart, runner } = await started(3);
  for (let i = 0; i < 3; i++) await restart(await runner() % 3 + 1, 5_000);
  assertAll("running", 0);
  assertMatch(screenOf([...members.values()]), /^Healthy.*Note: Node \d crashed 3 times/s);
  await clock.advance(60_000);
  assertNotMatch(screenOf([...members.values()]), /Note/);
});

landingTest("a rolling restart by kill is no alarm, even if it hits each process while it leads", async () => {
  const { assertAll, clock, ids, members, restart, run } = await started(5);
  for (const id of ids) {
    await run(members.get(id)!.node.transferLeadership(id));
    await clock.advance(1_500);
    await restart(id, 3_000);
    assertAll("running", id);
  }
});

for (
  const { deaths, tieBreaker } of [
    { deaths: [1, 2, 1] },
    { deaths: [1, 2, 3, 2] },
    { deaths: [1, 2, 3, 1, 2, 3, 1] },
    { deaths: [1, 2, 1, 2, 1], tieBreaker: 3 },
  ]
) {
  landingTest(`two rolling restarts explain the deaths of the leaders ${deaths}, except for the last`, async () => {
    const { assertAll, clock, members, restart, run } = await started(3, tieBreaker);
    for (const [i, id] of deaths.entries()) {
      await run(members.get(id)!.node.transferLeadership(id));
      await clock.advance(1_500);
      await restart(id, 3_000);
      assertAll(i < deaths.length - 1 ? "running" : "failing", i + 1);
    }
  });
}

landingTest("rolling restarts in quick succession are no alarm, because followers end too", async () => {
  const { assertAll, ids, restart, runner } = await started(3);
  for (let round = 1; round <= 5; round++) {
    const leader = await runner();
    for (const id of [...ids.filter((id) => id !== leader), leader]) await restart(id, 3_000);
    assertAll("running", round);
  }
});

Deno.test("the loser of a split vote counts as a restarted follower once it meets the winner", () => {
  const node = { id: 1, term: 7, vote: O.some(1), log: { last: { term: 7 } }, configuration: { members: [1, 2, 3] } };
  const lost = new LostRuns({
    clock: new SimulatedClock(),
    cluster: { local: { metadata: { crashes: [2], starts: 2 }, save: () => {} } },
    engine: { node: { ...node, role: "follower", lead: O.some(2) } },
    identity: { id: 1 },
    probes: { peers: new Map(), reportOf: () => undefined },
  } as unknown as LostRunsParts);
  lost.recall();
  assertEquals(lost.last?.node, 1);
  lost.tick(100);
  assertEquals(lost.report(100), { runs: [], sinceTerm: 7 });
});

landingTest("a leader that was only cut off is counted once, and one that closes not at all", async () => {
  const { assertAll, clock, ids, isolate, jobs, members, network, run, runner } = await started(3);
  isolate(await runner());
  await clock.advance(6_000);
  network.partition([ids]);
  await clock.advance(6_000);
  const leader = jobs()[0].run!.node;
  assertAll("running", 1);
  await run(members.get(leader)!.close());
  members.delete(leader);
  await clock.advance(4_000);
  assertAll("running", 1);
  assertMatch(jobs()[0].lastAbort!.reason, /no majority/);
});

Deno.test("a step of the leader's wall clock is named as the reason of the abort, which does not expire by it", async () => {
  const { assertAll, clock, jobs, machines, runner } = await started(3);
  machines[await runner() - 1].clockErrorMs = 7_200_000;
  await clock.advance(4_000);
  assertAll("running", 1);
  for (const { lastAbort } of jobs()) assertMatch(lastAbort!.reason, /wall clock jumped/);
});

Deno.test("a longer election timeout is no advice against closed connections", () => {
  const adviceFor = (reason: string): string =>
    adviseOnJob({ state: "restarting", failures: 0, aborts: 3, lastAbort: { node: 1, at: 0, reason } }).join();
  assertMatch(adviceFor(CONNECTIONS_CLOSED), /turn off `leaseEndsOnDisconnect`/);
  assertNotMatch(adviceFor(CONNECTIONS_CLOSED), /electionMs/);
  assertMatch(adviceFor("the node lost the leadership"), /increase `electionMs`/);
});

Deno.test("the advice on deaths points neither to a later abort nor to a single throw", () => {
  const lastAbort = { node: 1, at: 2, reason: CONNECTIONS_CLOSED };
  for (const thrown of [{ failures: 0 }, { failures: 1, lastFailure: { node: 2, at: 1, reason: "oops" } }]) {
    assertMatch(adviseOnJob({ state: "failing", aborts: 4, lastAbort, ...thrown }).join(), /^Processes keep dying\D*$/);
  }
});

landingTest("a leader that keeps blocking does not blame its peers", async () => {
  const { clock, machines, members } = await started(3);
  for (let i = 0; i < 7; i++) {
    const { gate } = machines[[...members.values()].find(({ isLeader }) => isLeader)!.node.id - 1];
    gate.freeze();
    await clock.advance(950);
    gate.thaw();
    await clock.advance(1_500);
  }
  assertMatch(screenOf([...members.values()]), /Note: .*lapsed while this process was blocked/);
  assertNotMatch(screenOf([...members.values()]), /no quorum answered/);
});

landingTest("a follower gives another one ten seconds before it calls that voter dead", async () => {
  const { clock, kill, members, runner } = await started(4);
  await clock.advance(15_000);
  kill(await runner() % 4 + 1);
  await clock.advance(7_000);
  assertNotMatch(screenOf([...members.values()]), /still a voter/);
  await clock.advance(4_000);
  for (const member of members.values()) assertMatch(screenOf([member]), /still a voter/);
});
