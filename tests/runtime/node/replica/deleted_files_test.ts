// A running node survives what other programs do to single files of its directory.
import { assertEquals, assertGreater, assertMatch } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import type { Disk } from "../../../../effects/base/disk/disk.ts";
import { memoryDisk } from "../../../../effects/base/disk/memory_disk.ts";
import { fileStorage } from "../../../../effects/runtime/storage/file_storage.ts";
import { left, right } from "../../../support/either.ts";
import { Cluster } from "../cluster.ts";

const WRITES = 60;
const COMPACTION = { compaction: { entries: 1_000, keep: 10 } };

/** A sole node whose log is compacted, and has several segments after its snapshot. */
async function started(disk: Disk = memoryDisk()) {
  const cluster = new Cluster(1);
  const { clock } = cluster;
  cluster.storages.set(1, fileStorage("data", { disk, clock, segmentBytes: 1_024 }));
  const node = await cluster.start(1, COMPACTION);
  for (let i = 0; i < WRITES; i++) {
    right(await clock.waitFor(node.propose(1)));
    if (i === WRITES / 2) await clock.waitFor(node.compact());
  }
  return { cluster, disk, node };
}

const VICTIMS = {
  "its snapshot": (names: readonly string[]) => names.filter((name) => name.endsWith(".snapshot")),
  "its old segments": (names: readonly string[]) => names.filter((name) => name.endsWith(".seg")).slice(0, -2),
};

for (const [what, select] of Object.entries(VICTIMS)) {
  for (const waitMs of [0, 90_000]) {
    Deno.test(`a node that closes ${waitMs} ms after it has lost ${what} restarts with all writes`, async () => {
      const { cluster, disk, node } = await started();
      const victims = select(disk.list("data"));
      assertGreater(victims.length, 0);
      for (const name of victims) disk.remove(`data/${name}`);
      await cluster.clock.advance(waitMs);
      right(await cluster.clock.waitFor(node.propose(1)));
      await cluster.clock.waitFor(node.close({ transferLeadership: waitMs > 0 }));
      const restarted = await cluster.start(1, COMPACTION);
      assertEquals(right(await cluster.clock.waitFor(restarted.read(null))), WRITES + 1);
      await cluster.close();
    });
  }
}

Deno.test("a snapshot is replaced within seconds each time it is deleted", async () => {
  const { cluster, disk } = await started();
  for (let round = 0; round < 3; round++) {
    const [snapshot, ...others] = VICTIMS["its snapshot"](disk.list("data"));
    assertEquals([typeof snapshot, others], ["string", []]);
    disk.remove(`data/${snapshot}`);
    await cluster.clock.advance(6_000);
  }
  await cluster.close();
});

for (const isIdle of [false, true]) {
  Deno.test(`where locks do not exclude, ${isIdle ? "an idle" : "a busy"} node stops for a second process`, async () => {
    const { cluster, disk, node } = await started({ ...memoryDisk(), lock: () => O.some(() => {}) });
    const second = right(await cluster.clock.waitFor(fileStorage("data", { disk }).open()));
    second.rememberPeer(7, O.some("a"));
    await cluster.clock.waitFor(second.sync());
    if (!isIdle) left(await cluster.clock.waitFor(node.propose(1)));
    assertMatch(JSON.stringify(await cluster.clock.waitFor(node.stopped)), /Another process has written/);
    await cluster.clock.waitFor(second.close());
    const restarted = await cluster.start(1, COMPACTION);
    assertEquals(right(await cluster.clock.waitFor(restarted.read(null))), WRITES);
    await cluster.close();
  });
}
