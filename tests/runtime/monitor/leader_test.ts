// What a program learns about its cluster's leader, and about its absence.
import { assertEquals, assertNotEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { type LeaderInfo, replicate, StoreError } from "../../../effects/mod.ts";
import { simulatedWorld } from "../../embedded/replicate/world.ts";

const add = (sum: number, by: number): number => sum + by;

Deno.test("onLeaderChange reports each leader, its addresses and its loss, without repetitions", async () => {
  const world = simulatedWorld(3);
  const seen: (LeaderInfo | undefined)[][] = [[], [], []];
  let port = 80;
  const stores = await world.run(Promise.all(world.ids.map((id) =>
    replicate(
      {
        ...world.options(id),
        clients: () => ({ api: `app${id}:${port}` }),
        onLeaderChange: (leader) => seen[id - 1].push(leader),
      },
      add,
      0,
    )
  )));
  const expectLeader = async (ids: readonly number[]): Promise<number> => {
    await world.clock.advance(5_000);
    const id = ids.find((id) => stores[id - 1].isLeader)!;
    const leader = { id, address: `n${id}:1`, clients: { api: `app${id}:${port}` } };
    for (const at of ids) assertEquals([seen[at - 1].at(-1), stores[at - 1].node.status().leader], [leader, leader]);
    return id;
  };
  const first = await expectLeader(world.ids);
  port = 81;
  await expectLeader(world.ids);
  world.isolate(first);
  await expectLeader(world.ids.filter((id) => id !== first));
  assertEquals([seen[first - 1].at(-1), stores[first - 1].node.status().leader], [undefined, undefined]);
  for (const calls of seen) calls.forEach((leader, i) => assertNotEquals(leader, calls[i - 1]));
  await world.run(Promise.all(stores.map((store) => store.close())));
});

Deno.test("an onLeaderChange that fails is logged", async () => {
  const world = simulatedWorld(1);
  const start = (onLeaderChange: () => unknown) =>
    world.run(replicate({ ...world.options(1), onLeaderChange }, add, 0));
  const store = await start(() => Promise.reject(new Error("no")));
  assertEquals(await world.run(store.dispatch(1)), 1);
  assertEquals(world.errors, ["The `onLeaderChange` callback failed"]);
  await world.run(store.close());
});

Deno.test("a read without a majority times out with the cause and the remedy", async () => {
  const world = simulatedWorld(3);
  const stores = await world.run(Promise.all(world.ids.map((id) => replicate(world.options(id), add, 0))));
  await world.run(stores[0].dispatch(1));
  const leader = stores.find(({ isLeader }) => isLeader)!;
  const others = stores.filter((store) => store !== leader);
  await world.run(Promise.all(others.map((store) => store.close())));
  const names = `nodes ${others.map(({ node }) => node.id).join(" and ")}`;
  for (const [timeoutMs, cause] of [[200, "did not confirm it in time"], [10_000, "has no leader"]] as const) {
    const { message, reason } = await assertRejects(() => world.run(leader.read({ timeoutMs })), StoreError, cause);
    assertEquals(reason, "Timeout");
    assertStringIncludes(
      message,
      `a majority of its processes is running and connected. This process cannot connect to ${names}.`,
    );
  }
  await world.run(leader.close());
});
