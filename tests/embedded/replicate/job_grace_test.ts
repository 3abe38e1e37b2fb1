// `jobGraceMs`: how long `close` waits for a run.
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { wait } from "../../../effects/base/clock/clock.ts";
import { replicate, runOnLeader } from "../../../mod.ts";
import { simulatedWorld } from "./world.ts";
import { landingTest } from "../../support/tiers.ts";

/** Three stores whose job needs `stepMs` after its abort, and then saves. Resolves once it runs. */
async function setUp(stepMs: number, more: object) {
  const world = simulatedWorld(3);
  const events: string[] = [];
  const stores = await world.run(
    Promise.all(world.ids.map((id) =>
      replicate(
        { ...world.options(id), ...more },
        (_, saved: number) => saved,
        0,
        async (signal, _fence, store) => {
          events.push(`starts with ${store.state}`);
          if (events.length > 1) return;
          await new Promise((resolve) => signal.addEventListener("abort", resolve));
          await wait(stepMs, world.clock);
          events.push(`saves ${await store.dispatch(1).catch(() => "nothing")}`);
        },
      )
    )),
  );
  await world.clock.advance(10_000);
  const leader = stores.find(({ isLeader }) => isLeader)!;
  const others = stores.filter((store) => store !== leader);
  const closeAll = () => world.run(Promise.all(stores.map((store) => store.close())));
  return { ...world, closeAll, events, leader, others };
}

landingTest("during jobGraceMs, a run keeps the job, is not stuck, and can save", async () => {
  const { clock, closeAll, errors, events, leader, others, run } = await setUp(50_000, { jobGraceMs: 60_000 });
  const closed = leader.close();
  await clock.advance(40_000);
  const { state, stuck } = others[0].node.status().job!;
  assertEquals([leader.isLeader, state, stuck], [true, "running", undefined]);
  await run(closed);
  await clock.advance(1_000);
  assertEquals([events, errors], [["starts with 0", "saves 1", "starts with 1"], []]);
  await closeAll();
});

for (const move of ["a transfer", "a higher priority", "a removal"]) {
  landingTest(`after ${move}, the next run waits for the previous one, and writes do not`, async () => {
    const { clock, closeAll, events, leader, others: [other], run } = await setUp(2_000, {});
    if (move === "a transfer") await run(leader.node.transferLeadership(other.node.id));
    else if (move === "a removal") await run(other.node.changeMembers({ remove: [leader.node.id] }));
    else other.node.setLeaderPriority(5);
    for (let ms = 0; ms < 10_000 && leader.isLeader; ms += 100) await clock.advance(100);
    await run(other.dispatch(7));
    assertEquals(events, ["starts with 0"]);
    await clock.advance(move === "a removal" ? 5_100 : 2_100);
    assertEquals(events, ["starts with 0", "saves nothing", "starts with 7"]);
    await closeAll();
  });
}

landingTest("after a transfer, the next run waits for at most jobGraceMs", async () => {
  const { clock, closeAll, events, leader, others: [other], run } = await setUp(4_000, { jobGraceMs: 1_000 });
  await run(leader.node.transferLeadership(other.node.id));
  await clock.advance(1_200);
  assertEquals(events, ["starts with 0", "starts with 0"]);
  await clock.advance(3_000);
  await closeAll();
});

landingTest("during jobGraceMs, a process with a higher priority waits too", async () => {
  const { clock, closeAll, events, leader, others, run } = await setUp(50_000, { jobGraceMs: 60_000 });
  const closed = leader.close();
  await clock.advance(1_000);
  await others[0].node.setLeaderPriority(5);
  await run(closed);
  await clock.advance(1_000);
  assertEquals(events, ["starts with 0", "saves 1", "starts with 1"]);
  await closeAll();
});

for (
  const [jobGraceMs, expectedMs] of [[undefined, 5_000], [0, 0], [800, 800], [20_000, 20_000]] as const
) {
  Deno.test(`with a jobGraceMs of ${jobGraceMs}, close reports a run after ${expectedMs} ms and continues`, async () => {
    const { clock, closeAll, errors, leader, run } = await setUp(50_000, { jobGraceMs });
    assertEquals(errors, []);
    const startedAt = clock.now();
    await run(leader.close());
    const lateMs = clock.now() - startedAt - expectedMs;
    assert(lateMs >= 0 && lateMs < 500, `close was ${lateMs} ms late`);
    assertEquals(errors.map((error) => error.includes("increase jobGraceMs")), [true]);
    await closeAll();
  });
}

Deno.test("after any other abort, a run is stuck after five seconds whatever jobGraceMs is", async () => {
  const { clock, errors, ids, options, run } = simulatedWorld(2);
  const start = (id: number) => runOnLeader({ ...options(id), jobGraceMs: 60_000 }, () => wait(30_000, clock));
  const jobs = await run(Promise.all(ids.map(start)));
  await clock.advance(5_000);
  await run(jobs.find(({ isLeader }) => isLeader)!.node.transferLeadership());
  await clock.advance(5_500);
  assertStringIncludes(errors.join(), "five seconds after its abort");
  await run(Promise.all(jobs.map((job) => job.close())));
});

Deno.test("a successor waits for the directory for as much longer as jobGraceMs is", async () => {
  const { clock, options, run } = simulatedWorld(1);
  const start = () => runOnLeader({ ...options(1), address: "n1:1", jobGraceMs: 60_000 }, () => wait(55_000, clock));
  const first = await run(start());
  await clock.advance(5_000);
  const [second] = await run(Promise.all([start(), first.close()]));
  assertEquals(second.node.id, 1);
  await run(second.close());
});
