// Programs that do work of their own between two calls, so that the node is in another phase at the second call.
import assert from "node:assert/strict";
import * as raft from "../../../../mod.ts";
import { program } from "./machine.ts";
import { append, collect, idle, IDS, type List, right } from "./world.ts";

for (const setupMs of [0, 50, 700]) {
  program(`a store is used after ${setupMs} ms of set-up between all calls, also after a restart`, async (m) => {
    for (const before of [[], ["a", "b"]]) {
      const leaders: unknown[] = [];
      const store = await m.store(1, idle, { onLeaderChange: (leader) => void leaders.push(leader?.id) }, 1);
      assert.deepEqual(store.state, before);
      await m.pass(setupMs);
      const seen: List[] = [];
      store.subscribe((state) => seen.push(state));
      const first = store.dispatch("a");
      await m.pass(setupMs);
      const states = [[...before, "a"], [...before, "a", "b"]];
      assert.deepEqual(await m.all([first, store.dispatch("b")]), states);
      // A subscriber may first get the state that it found.
      assert.deepEqual(seen.filter((state) => state.length > before.length), states);
      await m.until(() => m.running.length === 1, 500);
      assert.deepEqual(leaders, [1]);
      await m.wait(store.close());
      await m.pass(setupMs);
      await m.all([store.stopped, store.close()]);
    }
    assert.deepEqual([m.runs.length, m.errors()], [2, []]);
  });

  program(`a node is watched and given leader work after ${setupMs} ms of set-up`, async (m) => {
    const node = await m.node(1, {}, 1);
    await m.pass(setupMs);
    const watched = collect(node.watch());
    const work = () => node.whileLeader(async () => right(await node.propose(2)));
    assert.equal(right(await m.takes(0, 900, work)), 2);
    await m.pass(setupMs);
    assert.equal(right(await m.takes(0, 200, work)), 4);
    await m.wait(node.close());
    await m.until(() => watched.isDone, 100);
    assert.equal(watched.items.filter(({ type }) => type === "Applied").length, 2);
  });

  program(
    `one program starts three processes ${setupMs} ms apart, and writes before the last has started`,
    async (m) => {
      const writes: Promise<List>[] = [];
      for (const id of IDS) {
        writes.push((await m.store(id, idle, { address: m.peer(id) })).dispatch(`${id}`));
        await m.pass(setupMs);
      }
      await m.all(writes);
      assert.deepEqual((await m.wait(m.stores[1].read())).toSorted(), ["1", "2", "3"]);
      assert.deepEqual(IDS.map((id) => m.stores[id].node.id), IDS);
    },
  );

  program(`a program whose set-up fails after ${setupMs} ms closes at once, and starts again`, async (m) => {
    const store = await m.store(1, idle, { monitor: m.http(1) }, 1);
    await m.pass(setupMs);
    await m.takes(0, 1_500, () => store[Symbol.asyncDispose]());
    const count = m.runs.length;
    await m.pass(500);
    assert.deepEqual([m.runs.length, m.running], [count, []]);
    const next = await m.store(1, idle, { monitor: m.http(1) }, 1);
    assert.deepEqual([await m.wait(next.dispatch("a")), m.errors()], [["a"], []]);
  });
}

program("a subscriber that follows a restart immediately gets the current state once", async (m) => {
  const first = await m.store(1, undefined, {}, 1);
  await m.wait(first.dispatch("old").then(() => first.close()));
  const seen: List[] = [];
  await m.own(m.starting(1, undefined, {}, 1).then((store) => (store.subscribe((state) => seen.push(state)), store)));
  await m.pass(1_500);
  assert.deepEqual(seen, [["old"]]);
});

program("a job waits for the program's set-up, and then uses the program's handle", async (m) => {
  const setup = Promise.withResolvers<void>();
  const store: raft.ReplicatedStore<List, string> = await m.own(
    raft.replicate(m.member(1, 1), append, [], async (_, __, own) => {
      await setup.promise;
      await store.dispatch("handle");
      await own.dispatch("run");
    }),
  );
  await m.wait(store.dispatch("set-up"));
  await m.clock.advance(60_000);
  setup.resolve();
  await m.pass(300);
  assert.deepEqual([store.state, m.errors()], [["set-up", "handle", "run"], []]);
});

program("a program with its own clock awaits a first start before it advances that clock", async (m) => {
  const options = (id: number) => ({ ...m.member(id), id: 1, cluster: [m.peer(id)], storage: raft.memoryStorage() });
  const store = await m.own(await raft.replicate(options(1), append, [], m.recorded(1)));
  const job = await m.own(await raft.runOnLeader(options(2), () => {}));
  await m.until(() => store.isLeader && job.isLeader && m.running.length === 1, 900);
});
