// Programs on a small volume, and what disk-space.md of 0.5.0 says about one full disk among three.
import assert from "node:assert/strict";
import * as raft from "../../../../mod.ts";
import { addressed, between, idle, IDS, othersThan, program, reasonOf, right, type World } from "./world.ts";

const MIB = 2 ** 20;
const VOLUME = 20 * MIB;
const RESERVE = VOLUME / 10;

/** Starts three stores on volumes that another program shares. Returns a function that sets their free space. */
async function onSharedVolumes(w: World): Promise<(reserves: Record<number, number>) => Promise<void>> {
  const free: Record<number, number> = { 1: 8, 2: 8, 3: 8 };
  for (const id of IDS) {
    w.disks.set(id, {
      ...raft.memoryDisk(),
      space: () => ({ totalBytes: VOLUME, freeBytes: Math.round(free[id] * RESERVE) }),
    });
  }
  await w.three(idle);
  await w.wait(w.stores[1].dispatch("first"));
  await w.clock.advance(3_000);
  return (reserves) => {
    Object.assign(free, reserves);
    return w.clock.advance(6_000);
  };
}

program("the reserve is 40 MiB, and at most a tenth of the volume", async (w) => {
  for (const [mib, reserve] of [[10, 1], [100, 10], [10_000, 40]]) {
    w.disks.set(1, raft.memoryDisk({ capacity: mib * MIB }));
    const store = await w.store(1, idle, {}, 1);
    await w.wait(store.dispatch("a"));
    const { reserveBytes, totalBytes } = store.node.status().disk!;
    assert.deepEqual([totalBytes, reserveBytes], [mib * MIB, reserve * MIB]);
    await w.wait(store.close());
  }
});

program("a store with a job grows, writes more than its volume, backs up and restarts on 4 MiB", async (w) => {
  for (const id of IDS) w.disks.set(id, raft.memoryDisk({ capacity: 4 * MIB }));
  const alone = await w.store(1, idle, addressed(1), 1);
  await w.wait(alone.dispatch("old").then(() => alone.close()));
  for (const id of IDS) await w.store(id, idle, addressed(id));
  await w.until(() => w.stores[1].node.status().configuration.voters.length === 3);
  for (let i = 0; i < 150; i++) {
    await w.all<unknown>([w.stores[2].dispatch("x".repeat(30_000)), w.sleep(200)]);
    await w.wait(w.stores[2].dispatch("clear"));
  }
  await w.wait(w.stores[3].dispatch("last"));
  right(await w.wait(w.stores[2].node.backup())).close();
  await w.all(IDS.map((id) => w.stores[id].close()));
  assert.deepEqual((await w.three(idle, addressed))[1].state, ["last"]);
  await w.until(() => w.running.length === 1);
});

program("a leader below its reserve passes the job on, and writes continue", async (w) => {
  const setFree = await onSharedVolumes(w);
  const [full] = w.running;
  const [second, third] = othersThan(full);
  await setFree({ [full]: 1.05, [second]: 2.1, [third]: 2.1 });
  assert.deepEqual([w.running, w.errors()], [[full], []]);
  await setFree({ [full]: 0.95 });
  assert.deepEqual([w.running.length, w.stores[full].isLeader], [1, false]);
  assert.deepEqual(await w.wait(w.stores[second].dispatch("a")), ["first", "a"]);
  assert.deepEqual(w.stores[second].node.status().diskFull ?? [], []);
  assert.match(w.errors().join(), /DiskLow/);
});

program("a follower stops taking entries at a quarter of its reserve, and catches up when it has room", async (w) => {
  const setFree = await onSharedVolumes(w);
  const [full, other] = othersThan(w.running[0]);
  await setFree({ [full]: 0.3 });
  await w.wait(w.stores[other].dispatch("a"));
  await setFree({ [full]: 0.2 });
  await w.wait(w.stores[other].dispatch("b"));
  await w.clock.advance(2_000);
  assert.deepEqual(w.stores[full].state, ["first", "a"]);
  assert.equal(await w.wait(reasonOf(w.stores[full].read({ timeoutMs: 2_000 }))), "Timeout");
  await setFree({ [full]: 3 });
  assert.deepEqual(await w.wait(w.stores[full].dispatch("c")), ["first", "a", "b", "c"]);
  assert.equal(w.runs.length, 1);
});

program("without a majority at twice its reserve, only the writes that add data are rejected", async (w) => {
  const setFree = await onSharedVolumes(w);
  const [full, other] = othersThan(w.running[0]);
  const store = w.stores[other];
  await setFree({ [other]: 1.9 });
  await setFree({ [full]: 0.9 });
  for (const id of IDS) assert.equal(await w.wait(reasonOf(w.stores[id].dispatch("a"))), "DiskFull");
  assert.deepEqual([store.node.status().diskFull, await w.wait(store.read()), w.running.length], [
    [full],
    ["first"],
    1,
  ]);
  right(await w.wait(store.node.backup())).close();
  assert.deepEqual(await w.wait(store.dispatch("clear")), []);
  await setFree({ [full]: 1.1 });
  assert.equal(await w.wait(reasonOf(store.dispatch("a"))), "DiskFull");
  await setFree({ [full]: 1.15 });
  assert.deepEqual(await w.wait(store.dispatch("a")), ["a"]);
  between(store.node.status().members[full - 1].diskFreeBytes! / RESERVE, 1.14, 1.16);
});

program("a job starts for the first time on a volume that is below its reserve, and can delete", async (w) => {
  const first = await w.store(1, undefined, {}, 1);
  await w.wait(first.dispatch("old").then(() => first.close()));
  w.disks.set(1, { ...w.disks.get(1)!, space: () => ({ totalBytes: VOLUME, freeBytes: RESERVE / 2 }) });
  await w.store(1, idle, {}, 1);
  const { firstState, store } = await w.run(1);
  assert.deepEqual([firstState, await w.wait(reasonOf(store.dispatch("new")))], [["old"], "DiskFull"]);
  assert.deepEqual(await w.wait(store.dispatch("clear")), []);
});
