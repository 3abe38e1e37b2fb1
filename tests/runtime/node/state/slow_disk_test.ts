import { assert } from "@std/assert";
import { wait } from "../../../../effects/base/clock/clock.ts";
import { memoryDisk } from "../../../../effects/base/disk/memory_disk.ts";
import { fileStorage } from "../../../../effects/runtime/storage/file_storage.ts";
import type { Transport } from "../../../../effects/runtime/transport/transport.ts";
import { right } from "../../../support/either.ts";
import { Cluster } from "../cluster.ts";
import { landingTest } from "../../../support/tiers.ts";

landingTest("a follower that is still writing is not sent the same entries with every heartbeat", async () => {
  const cluster = new Cluster(3);
  let syncMs = 0;
  let received = 0;
  const inner = cluster.network.transport("node-3");
  const transport: Transport = {
    open: (local, handler) =>
      inner.open(local, {
        ...handler,
        admit: (peer) => handler.admit(peer),
        request: (from, payload) => handler.request(from, payload),
        offerSnapshot: (from, message, size) => handler.offerSnapshot(from, message, size),
        snapshotReceived: (from, message) => handler.snapshotReceived(from, message),
        unreachable: (peer) => handler.unreachable(peer),
        receive: (from, messages, violation) => {
          for (const message of messages) if (message.type === "Append") received += message.entries.length;
          handler.receive(from, messages, violation);
        },
      }),
  };
  const disk = memoryDisk({ onSync: () => wait(syncMs, cluster.clock, new AbortController().signal) });
  await cluster.start(1);
  await cluster.start(2);
  const options = { transport, storage: fileStorage("data", { disk, clock: cluster.clock }) };
  const founder = await cluster.start(3, options);
  await cluster.met();
  await cluster.waitFor(founder.close());
  received = 0;
  const leader = await cluster.leader([1, 2]);
  for (let i = 0; i < 100; i++) await cluster.waitFor(leader.propose(1));
  await cluster.start(3, options);
  syncMs = 900;
  for (let i = 0; i < 300; i++) {
    if (i % 10 === 0) right(await cluster.waitFor(leader.propose(1)));
    right(await cluster.waitFor(leader.read(null)));
    await cluster.clock.advance(10);
  }
  syncMs = 0;
  await cluster.counts(3, 130);
  assert(received < 3 * 131, `${received} entries received for 131`);
  await cluster.close();
});
