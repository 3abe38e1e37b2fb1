// Nodes whose data directory is gone acknowledge no write, and keep serving reads and backups.
import { assert, assertEquals, assertObjectMatch, assertRejects } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { type Disk, DiskError } from "../../../../effects/base/disk/disk.ts";
import { memoryDisk } from "../../../../effects/base/disk/memory_disk.ts";
import { IS_UNLINKED } from "../../../../effects/base/disk/unlinked.ts";
import { fileStorage } from "../../../../effects/runtime/storage/file_storage.ts";
import { left, right } from "../../../support/either.ts";
import { landingTest } from "../../../support/tiers.ts";
import { Cluster, type CounterNode } from "../cluster.ts";

/** A disk whose open files keep working while `isLost`, and whose names are gone. */
function losableDisk(isLost: () => boolean): Disk {
  const disk = memoryDisk();
  const found = (path: string): string => {
    if (isLost()) throw new DiskError("NotFound", path, `no such file (${path})`);
    return path;
  };
  return {
    ...disk,
    list: (folder) => isLost() ? [] : disk.list(folder),
    open: (path, options) => Object.assign(disk.open(found(path), options), { [IS_UNLINKED]: isLost }),
    remove: (path) => disk.remove(found(path)),
    rename: (from, to) => disk.rename(found(from), to),
    syncFolder: (folder) => disk.syncFolder(found(folder)),
  };
}

/** A cluster whose counter is 1. Its small segments and logs soon need new files. */
async function started(size: number) {
  const cluster = new Cluster(size);
  const lost = new Set<number>();
  for (const id of cluster.members.keys()) {
    cluster.storages.set(id, fileStorage("data", { disk: losableDisk(() => lost.has(id)), segmentBytes: 1_024 }));
    await cluster.start(id, { compaction: { entries: 20, keep: 5 } });
  }
  const run = <A>(promise: Promise<A>): Promise<A> => cluster.clock.waitFor(promise);
  const leader = await cluster.leader();
  right(await run(leader.propose(1)));
  return {
    cluster,
    leader,
    lost,
    run,
    followers: [...cluster.nodes.values()].filter((node) => node !== leader),
    async assertServes(node: CounterNode, value: number): Promise<void> {
      assertEquals(right(await run(node.read(null))), value);
      right(await run(node.backup())).close();
    },
    [Symbol.asyncDispose]: () => cluster.close(),
  };
}

const REFUSED = { type: "Rejected", reason: "DirectoryDeleted" };

Deno.test("a sole node without its directory refuses writes and compaction until the directory returns", async () => {
  await using world = await started(1);
  const { cluster, leader, lost, run } = world;
  lost.add(1);
  assertObjectMatch(left(await run(leader.propose(1))), REFUSED);
  assertObjectMatch(left(await run(leader.propose(1, { idempotencyKey: "key" }))), REFUSED);
  await assertRejects(() => run(leader.compact()), Error, "the data directory was deleted");
  await cluster.clock.advance(10_000);
  await world.assertServes(leader, 1);
  lost.clear();
  await cluster.clock.advance(100);
  assertEquals(right(await run(leader.propose(1))), 2);
  assertEquals(await run(leader.compact()), leader.status().applied);
});

landingTest("a leader without its directory hands over, and follows without a new file", async () => {
  await using world = await started(3);
  const { cluster, followers, leader, lost, run } = world;
  lost.add(leader.id);
  await cluster.clock.advance(100);
  for (let i = 0; i < 100; i++) right(await run(followers[i % 2].propose(1)));
  await cluster.clock.advance(10_000);
  assertEquals(leader.status().role, "follower");
  assertObjectMatch(left(await run(leader.propose(1))), REFUSED);
  await world.assertServes(leader, 101);
});

landingTest("a leader appends no write that follows the loss of its directory, however soon", async () => {
  await using world = await started(3);
  const { followers, leader, lost, run } = world;
  lost.add(leader.id);
  const [own, forwarded] = await run(Promise.all([leader.propose(1), followers[0].propose(1)]));
  assertObjectMatch(left(own), REFUSED);
  assertEquals(right(forwarded), 2);
});

landingTest("followers without their directories form no quorum for a write", async () => {
  await using world = await started(3);
  const { cluster, followers, leader, lost, run } = world;
  for (const { id } of followers) lost.add(id);
  assertEquals(left(await run(leader.propose(1, { timeoutMs: 20_000 }))).type, "Timeout");
  for (const node of cluster.nodes.values()) await world.assertServes(node, 1);
  lost.delete(followers[0].id);
  assertEquals(right(await run(leader.propose(1))), 3);
});

landingTest("a cluster without any directory elects a leader that serves reads and backups", async () => {
  await using world = await started(3);
  const { cluster, followers, leader, lost, run } = world;
  for (const id of cluster.members.keys()) lost.add(id);
  await cluster.clock.advance(10_000);
  for (const node of cluster.nodes.values()) assert(E.isLeft(await run(node.propose(1))), `node ${node.id} wrote`);
  await cluster.stop(leader.id);
  await cluster.leader();
  for (const node of followers) await world.assertServes(node, 1);
});

Deno.test("compact() rejects if the snapshot fails, and the node keeps running", async () => {
  await using world = await started(1);
  const { cluster, leader, run } = world;
  cluster.counter(1).snapshot = () => {
    throw new Error("the state cannot be encoded");
  };
  await assertRejects(() => run(leader.compact()), Error, "the log was not compacted: the state cannot be encoded.");
  assertEquals(right(await run(leader.propose(1))), 2);
});
