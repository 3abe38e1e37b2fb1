import { assertEquals } from "@std/assert";
import { wait } from "../../../../effects/base/clock/clock.ts";
import { memoryDisk } from "../../../../effects/base/disk/memory_disk.ts";
import { fileStorage } from "../../../../effects/runtime/storage/file_storage.ts";
import { right } from "../../../support/either.ts";
import type { Cluster } from "../cluster.ts";
import { ledByNode1 } from "../faults.ts";
import { LANDING } from "../../../support/tiers.ts";
import { describe, it } from "../../../support/bdd.ts";

/** A cluster whose leader has just started an fsync that takes `syncMs`. */
async function duringFsync(syncMs: number): Promise<Cluster> {
  let delayMs = 0;
  const cluster = await ledByNode1((id, { clock }) =>
    id === 1
      ? { storage: fileStorage("data", { disk: memoryDisk({ onSync: () => wait(delayMs, clock) }), clock }) }
      : {}
  );
  delayMs = syncMs;
  void cluster.node(1).propose(0);
  await cluster.clock.advance(0);
  return cluster;
}

describe("forwarded writes", LANDING, () => {
  it("share the leader's next batch, and each gets its own reply", async () => {
    const cluster = await ledByNode1();
    cluster.network.set({ minDelayMs: 2, maxDelayMs: 2 });
    void cluster.node(1).propose(0);
    await cluster.clock.advance(0);
    const sizes: number[] = [];
    cluster.network.setFilter((_from, to, parcel) => {
      if (to === 2 && parcel.type === "Message" && parcel.message.type === "Append") {
        sizes.push(parcel.message.entries.length);
      }
      return true;
    });
    const replies = await cluster.waitFor(Promise.all([1, 2, 2, 3].map((id) => cluster.node(id).propose(1))));
    assertEquals(replies.map(right).sort(), [1, 2, 3, 4]);
    assertEquals(sizes.filter((size) => size > 0), [4]);
    await cluster.close();
  });

  it("wait at most 5 ms for the previous batch to commit", async () => {
    const cluster = await ledByNode1();
    cluster.network.set({ minDelayMs: 1, maxDelayMs: 1 });
    cluster.network.set({ minDelayMs: 50, maxDelayMs: 50 }, { from: 1 });
    const leader = cluster.node(1);
    void leader.propose(1);
    await cluster.clock.advance(0);
    const { last } = leader.status();
    const write = cluster.node(2).propose(1);
    await cluster.clock.advance(4);
    assertEquals(leader.status().last, last);
    await cluster.clock.advance(1);
    assertEquals(leader.status().last, last + 1);
    assertEquals(right(await cluster.waitFor(write)), 2);
    await cluster.close();
  });

  it("do not wait for a slow disk on the leader", async () => {
    const cluster = await duringFsync(2_000);
    assertEquals(right(await cluster.clock.waitFor(cluster.node(2).propose(1), 150)), 1);
    await cluster.close();
  });

  it("are retried if the leader is replaced while it holds them", async () => {
    const cluster = await duringFsync(50);
    const write = cluster.node(3).propose(1);
    right(await cluster.waitFor(cluster.node(1).transferLeadership(2)));
    assertEquals(right(await cluster.waitFor(write)), 1);
    await cluster.close();
  });
});
