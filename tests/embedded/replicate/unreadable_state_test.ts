// Who leads while a release's `migrate` throws.
import { assertEquals } from "@std/assert";
import { replicate, type ReplicateOptions } from "../../../mod.ts";
import { simulatedWorld } from "./world.ts";
import { landingTest } from "../../support/tiers.ts";

type Release = Partial<Pick<ReplicateOptions<number>, "appVersion" | "leaderPriority" | "migrate">>;

const BROKEN: Release = { appVersion: 1, migrate: (state) => state.missing.field };
const FIXED: Release = { appVersion: 1, migrate: (state) => 10 * state };

async function brokenCluster(size: number, more: Release = {}) {
  const { clock, ids, options, run } = simulatedWorld(size);
  const start = (id: number, release: Release) =>
    run(replicate({ ...release, ...options(id) }, (sum: number, by: number) => sum + by, 0));
  const stores: Awaited<ReturnType<typeof start>>[] = [];
  for (const id of ids) stores.push(await start(id, {}));
  async function deploy(id: number, release: Release) {
    await run(stores[id - 1].close());
    stores[id - 1] = await start(id, release);
    await clock.advance(3_000);
    return stores[id - 1];
  }
  async function assertLeaderStays(): Promise<void> {
    const { term } = stores[0].node.status();
    await clock.advance(15_000);
    assertEquals(stores[0].node.status().term, term);
  }
  await run(stores[0].dispatch(1));
  for (const id of ids) await deploy(id, { ...BROKEN, ...more });
  const follower = stores.findLastIndex(({ isLeader }) => !isLeader) + 1;
  return { assertLeaderStays, clock, deploy, follower, run, stores };
}

for (const [size, leaderPriority] of [[3, 0], [5, 7]]) {
  landingTest(`one fixed follower of ${size} ends the outage, beside priority ${leaderPriority}`, async () => {
    const { assertLeaderStays, deploy, follower, run, stores } = await brokenCluster(size, { leaderPriority });
    await assertLeaderStays();
    const fixed = await deploy(follower, FIXED);
    assertEquals(await run(fixed.dispatch(1, { timeoutMs: 2_000 })), 11);
    assertEquals(await run(Promise.all(stores.map((store) => store.read()))), stores.map(() => 11));
  });
}

landingTest("a process that is rolled back leads, and a higher priority does not take leadership back", async () => {
  const { assertLeaderStays, deploy, follower, run } = await brokenCluster(3, { leaderPriority: 7 });
  const old = await deploy(follower, {});
  await assertLeaderStays();
  assertEquals([old.isLeader, await run(old.dispatch(1))], [true, 2]);
});

landingTest("a process is offered leadership again once another has migrated the state", async () => {
  const { deploy, follower, run, stores, clock } = await brokenCluster(3, { leaderPriority: 7 });
  const fixed = await deploy(follower, FIXED);
  await run(fixed.dispatch(1));
  await clock.advance(10_000);
  assertEquals([fixed.isLeader, stores.some(({ isLeader }) => isLeader)], [false, true]);
});
