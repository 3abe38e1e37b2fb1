/** A node whose data folder has gone back in time is refused by whoever has seen more of it. */
import { assert, assertEquals, assertExists, assertStringIncludes } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { type MemoryDisk, memoryDisk } from "../../../effects/runtime/disk/memory_disk.ts";
import { fileStorage } from "../../../effects/runtime/storage/file_storage.ts";
import { left } from "../../either.ts";
import { Cluster } from "./cluster.ts";

function copyOf(disk: MemoryDisk): MemoryDisk {
  const copy = memoryDisk();
  copy.makeFolder("data");
  for (const name of disk.list("data")) {
    const from = disk.open(`data/${name}`);
    const bytes = new Uint8Array(from.size());
    from.read(bytes, 0);
    from.close();
    const to = copy.open(`data/${name}`, { create: true });
    to.write(bytes, 0);
    to.close();
  }
  return copy;
}

Deno.test("an old copy of a data folder is refused, and no acknowledged write is lost", async () => {
  const cluster = new Cluster(3);
  const disks = new Map([1, 2, 3].map((id) => [id, memoryDisk()]));
  const start = (id: number) => {
    const disk = disks.get(id);
    assertExists(disk);
    return cluster.start(id, { storage: fileStorage("data", { disk, clock: cluster.clock }) });
  };
  for (const id of [1, 2, 3]) await start(id);
  await cluster.leader();
  assertEquals(await cluster.waitFor(cluster.node(1).propose(1)), E.right(1));
  await cluster.stop(3);
  const copy = copyOf(disks.get(3) ?? memoryDisk());
  await start(3);
  await cluster.clock.advance(1_000);
  await cluster.stop(2);
  assertEquals(await cluster.waitFor(cluster.node(1).propose(1)), E.right(2)); // nodes 1 and 3 have it
  await cluster.stop(1);
  await cluster.stop(3);
  disks.set(3, copy);
  const second = await start(2);
  const events = second.events()[Symbol.asyncIterator]();
  await start(3);
  const answer = await cluster.waitFor(second.read(null));
  left(answer); // both together are a majority, which has forgotten the second write
  const refused = await events.next();
  assert(!refused.done && refused.value.type === "PeerRefused", JSON.stringify(refused));
  assertStringIncludes(refused.value.message, "The data of node 3 is older than it was");
  await start(1);
  assertEquals(await cluster.waitFor(second.read(null)), E.right(2));
  await cluster.close();
});

Deno.test("a copy of a folder in use is refused by all who have heard that the log went further", async () => {
  const cluster = new Cluster(3);
  const disks = new Map([1, 2, 3].map((id) => [id, memoryDisk()]));
  const start = (id: number) =>
    cluster.start(id, { storage: fileStorage("data", { disk: disks.get(id) ?? memoryDisk(), clock: cluster.clock }) });
  for (const id of [1, 2, 3]) await start(id);
  await cluster.leader();
  await cluster.waitFor(cluster.node(2).transferLeadership(1)); // node 2 does not learn from acknowledgements
  const copy = copyOf(disks.get(3) ?? memoryDisk());
  assertEquals(await cluster.waitFor(cluster.node(1).propose(1)), E.right(1));
  await cluster.clock.advance(12_000);
  await cluster.stop(1);
  await cluster.stop(3);
  disks.set(3, copy);
  const second = cluster.node(2);
  await start(3);
  await cluster.clock.advance(5_000);
  assertEquals([O.isNone(second.status().lead), second.status().counters["peersRefused"] > 0], [true, true]);
  await start(1);
  assertEquals(await cluster.waitFor(second.read(null)), E.right(1));
  await cluster.close();
});

Deno.test("nodes that start again and again are not refused", async () => {
  const cluster = await Cluster.started(3);
  for (let round = 0; round < 4; round++) {
    for (const id of [1, 2, 3]) {
      await cluster.stop(id);
      await cluster.start(id);
      await cluster.leader();
    }
  }
  for (const node of cluster.nodes.values()) {
    assertEquals(node.status().counters.peersRefused, 0);
    assertEquals(await cluster.waitFor(node.read(null)), E.right(0));
  }
  await cluster.close();
});
