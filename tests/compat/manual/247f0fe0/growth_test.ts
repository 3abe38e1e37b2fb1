// What replicate.md and discovery.md of 0.5.0 say about adding processes, and about two clusters that meet.
import assert from "node:assert/strict";
import * as raft from "../../../../mod.ts";
import {
  addressed,
  addressOf,
  assertRising,
  between,
  idle,
  IDS,
  type List,
  type Options,
  program,
  reasonOf,
  right,
  startFailure,
  type Store,
  type World,
} from "./world.ts";

const withoutId = (id: number): Options => ({ address: addressOf(id), id: undefined });

/** Runs process 1 alone, writes "old", and stops it. Returns the id of its cluster. */
async function original(w: World, options = addressed): Promise<string | undefined> {
  const store = await w.store(1, idle, options(1), 1);
  await w.wait(store.dispatch("old"));
  await w.run(1);
  const { clusterId } = store.node.status();
  await w.wait(store.close());
  return clusterId;
}

/** Starts the added processes before the original, and waits until their cluster runs the job. */
async function premature(w: World, options: Options = {}): Promise<Store[]> {
  await original(w);
  for (const id of [2, 3]) await w.store(id, idle, { ...addressed(id), ...options });
  assert.deepEqual((await w.run(2)).firstState, []);
  return w.stores.slice(2);
}

function hasVoters(count: number): (member: raft.ClusterMember) => boolean {
  return ({ node }) => {
    const { voters, votersOutgoing } = node.status().configuration;
    return voters.length === count && voters.includes(node.id) && votersOutgoing.length === 0;
  };
}

const filesSetAside = (w: World, id: number) =>
  w.disks.get(id)!.list("data").filter((name) => /.\.premature-./.test(name));

for (const [form, options] of [["with ids", addressed], ["without ids", withoutId]] as const) {
  for (const [order, gapMs] of [[[1, 2, 3], 0], [[1, 3, 2], 4_000], [[2, 1, 3], 700], [[3, 2, 1], 4_000]] as const) {
    program(`one process grows to three ${form}, started as ${order}, ${gapMs} ms apart`, async (w) => {
      const clusterId = await original(w, options);
      const stores = await w.all(
        order.map((id, i) => w.sleep(i * gapMs).then(() => w.starting(id, idle, options(id)))),
      );
      for (const store of stores) await w.own(store);
      await w.until(() => stores.every((store) => hasVoters(3)(store) && store.node.status().clusterId === clusterId));
      await w.clock.advance(3_000);
      assert.deepEqual(await w.all(stores.map((store) => store.read())), [["old"], ["old"], ["old"]]);
      assert.deepEqual([w.running.length, filesSetAside(w, 1)], [1, []]);
      assertRising([...new Set(w.runs.map(({ fence }) => fence))]);
      if (options === withoutId) {
        assert.deepEqual(w.runs.slice(1).filter(({ firstState }) => firstState[0] !== "old"), []);
      } else assert(w.stores[1].node.status().term >= w.clock.date() - 60_000, "The term must jump to the date.");
      await w.crash(w.stores[1]);
      assert.deepEqual(await w.wait(w.stores[2].dispatch("new")), ["old", "new"]);
      await w.store(1, idle, options(1));
      await w.wait(w.stores[3].close());
      assert.deepEqual(await w.wait((await w.store(3, idle, options(3))).read()), ["old", "new"]);
    });
  }
}

program("processes with an address of their own join a cluster whose list stays as it is", async (w) => {
  await original(w);
  const stores = [await w.store(1, idle, addressed(1), 1)];
  for (const id of [2, 3]) stores.push(await w.store(id, idle, withoutId(id), 1));
  await w.until(() => stores.every(hasVoters(3)));
  assert.deepEqual(await w.wait(stores[2].dispatch("new")), ["old", "new"]);
  right(await w.wait(stores[0].node.changeMembers({ remove: [stores[1].node.id, stores[2].node.id] })));
  assert.deepEqual(await w.wait(stores[0].read()), ["old", "new"]);
  await w.wait(assert.rejects(stores[1].stopped, /removed/));
});

program("three processes grow to five without a jump of the term", async (w) => {
  await w.three(idle, addressed);
  await w.wait(w.stores[1].dispatch("old"));
  for (const id of [4, 1, 2, 5, 3]) {
    if (id <= 3) await w.wait(w.stores[id].close());
    assert.deepEqual(await w.wait((await w.store(id, idle, addressed(id), 5)).read()), ["old"]);
  }
  await w.until(() => w.stores.every(hasVoters(5)));
  between(w.stores[1].node.status().term, 1, 100);
});

program("a process with data refuses a reordered, shortened or changed list, and may drop its id", async (w) => {
  await w.three(undefined, addressed);
  await w.wait(w.stores[1].dispatch("old"));
  await w.wait(w.stores[1].close());
  for (const ids of [[1, 3, 2], [1, 2], [1, 2, 4], [1, 4, 2, 3]]) {
    await w.wait(startFailure(w.starting(1, undefined, { ...addressed(1), cluster: ids.map(addressOf) })));
  }
  const store = await w.store(1, undefined, withoutId(1));
  assert.deepEqual([store.node.id, await w.wait(store.read())], [1, ["old"]]);
});

program("without ids, the first start waits for every listed process", async (w) => {
  const starting = [1, 2].map((id) => w.starting(id, idle, withoutId(id)));
  await w.clock.advance(90_000);
  assert.equal(w.runs.length, 0);
  for (const store of await w.all([...starting, w.starting(3, idle, withoutId(3))])) await w.own(store);
  await w.run(1, 6_000);
});

for (const [form, options] of [["with", addressed], ["without", withoutId]] as const) {
  program(`a process ${form} an id that lost its disk rejoins with a new node.id`, async (w) => {
    await w.three(idle, options);
    await w.wait(w.stores[1].dispatch("old"));
    await w.clock.advance(2_000);
    await w.crash(w.stores[2]);
    w.disks.delete(2);
    const store = await w.store(2, idle, options(2));
    assert.deepEqual(await w.wait(store.read()), ["old"]);
    await w.until(() => w.stores.every(hasVoters(3)));
    between(store.node.id, 4, Infinity);
  });
}

program("a premature cluster aborts its job, keeps its files and joins, while its handles keep working", async (w) => {
  const leaders: unknown[] = [];
  const [store] = await premature(w, { onLeaderChange: (leader) => void leaders.push(leader?.address) });
  const { node } = store;
  const [seen, unwanted]: List[][] = [[], []];
  let hasStopped = false;
  store.stopped.finally(() => hasStopped = true);
  assert.deepEqual([await w.wait(store.read()), await w.wait(store.dispatch("nothing"))], [[], []]);
  const unsubscribe = store.subscribe((state) => seen.push(state));
  store.subscribe((state) => unwanted.push(state))();
  await w.clock.advance(20_000);
  await w.store(1, idle, addressed(1));
  await w.until(() => w.runs[1].signal.aborted, 3_000);
  await w.until(() => w.stores.every((one) => hasVoters(3)(one) && one.state[0] === "old"), 10_000);
  assert.notEqual(store.node, node);
  assert.deepEqual([seen.at(-1), unwanted, hasStopped, leaders.at(-1)], [["old"], [], false, addressOf(1)]);
  for (const id of [2, 3]) assert.notDeepEqual(filesSetAside(w, id), []);
  unsubscribe();
  assert.deepEqual([await w.wait(store.dispatch("new")), seen.at(-1)], [["old", "new"], ["old"]]);
  right(await w.wait(w.stores[1].node.transferLeadership(store.node.id)));
  await w.until(() => w.running[0] === 2 && store.isLeader);
  assertRising([...new Set(w.runs.map(({ fence }) => fence))]);
  await w.all([store.close(), store.stopped]);
});

program("requests that are pending in an added process continue in the original cluster", async (w) => {
  await original(w);
  const store = await w.store(2, idle, addressed(2));
  const pending = [store.dispatch("new"), store.read()];
  await w.clock.advance(3_000);
  await w.store(1, idle, addressed(1));
  const [dispatched, read] = await w.all(pending);
  assert.deepEqual([dispatched, read[0]], [["old", "new"], "old"]);
});

program("a premature cluster of runOnLeader gives way, and the fence keeps increasing", async (w) => {
  const runs: { signal: AbortSignal; fence: number }[] = [];
  const start = (id: number, size: number) =>
    w.own(
      raft.runOnLeader(
        { ...w.member(id, size), address: addressOf(id) },
        (signal, fence) => runs.push({ signal, fence }),
      ),
    );
  const first = await start(1, 1);
  await w.until(() => runs.length === 1);
  const { clusterId } = first.node.status();
  await w.wait(first.close());
  const members = [await start(2, 3), await start(3, 3)];
  await w.until(() => runs.length === 2);
  members.push(await start(1, 3));
  await w.until(() => members.every((member) => hasVoters(3)(member) && member.node.status().clusterId === clusterId));
  await w.clock.advance(2_000);
  assert.equal(runs.filter(({ signal }) => !signal.aborted).length, 1);
  assertRising([...new Set(runs.map(({ fence }) => fence))]);
});

program("after a change in the premature cluster, both clusters keep serving", async (w) => {
  const [store] = await premature(w);
  await w.wait(store.dispatch("other"));
  w.logs.length = 0;
  const first = await w.store(1, idle, addressed(1));
  await w.clock.advance(20_000);
  assert.deepEqual(await w.all([first.dispatch("a"), store.dispatch("b")]), [["old", "a"], ["other", "b"]]);
  assert.deepEqual(IDS.flatMap((id) => filesSetAside(w, id)), []);
  assert.notDeepEqual(w.errors(), []);
});

program("a cluster that has compacted its log does not give way", async (w) => {
  const stores = await premature(w, { compaction: { keep: 0 } });
  await w.clock.advance(500);
  await w.all(stores.map(({ node }) => node.compact()));
  await w.store(1, idle, addressed(1));
  await w.clock.advance(15_000);
  assert.deepEqual([await w.wait(stores[0].read()), filesSetAside(w, 2)], [[], []]);
});

program("a cluster that has run with all its members does not give way, even without writes", async (w) => {
  await original(w);
  const olderDisk = w.disks.get(1)!;
  w.disks.clear();
  await w.three(idle, addressed);
  await w.clock.advance(3_000);
  await w.wait(w.stores[1].close());
  w.disks.set(1, olderDisk);
  await w.store(1, idle, addressed(1));
  await w.clock.advance(15_000);
  assert.deepEqual([await w.wait(w.stores[2].dispatch("new")), filesSetAside(w, 2)], [["new"], []]);
});

program("a premature process with a storage of its own stops instead of joining", async (w) => {
  await original(w);
  const { storage } = w.environment(2);
  const store = await w.store(2, idle, { ...addressed(2), storage: { open: (repair) => storage.open(repair) } });
  await w.store(1, idle, addressed(1));
  await w.wait(assert.rejects(store.stopped));
  assert.deepEqual([await w.wait(w.stores[1].read()), filesSetAside(w, 2)], [["old"], []]);
});

program("acceptJoins: false keeps an added process out, and close ends its wait", async (w) => {
  await original(w);
  const store = await w.store(2, idle, addressed(2));
  const first = await w.store(1, idle, { ...addressed(1), acceptJoins: false });
  await w.clock.advance(5_000);
  assert.equal(first.node.status().members.length, 1);
  const read = reasonOf(store.read());
  await w.takes(0, 2_500, () => store.close());
  assert.deepEqual(await w.all<unknown>([store.stopped, read]), [undefined, "Aborted"]);
});
