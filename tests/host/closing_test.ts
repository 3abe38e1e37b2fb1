// What a test of a user's program can rely on when a request resolves, and when a host closes.
import { assertEquals, assertRejects } from "@std/assert";
import { type HostStorage, memoryHostStorage } from "../../effects/host/mod.ts";
import { warnOfStorage } from "../../effects/host/storage/warnings.ts";
import { right } from "../support/either.ts";
import { HostCluster } from "./host_cluster.ts";
import { alone, captureWarnings } from "./sole_host.ts";

Deno.test("startHost: the commit index is sent before propose resolves, and nothing is sent once close is called", async () => {
  await using cluster = await HostCluster.ledBy1();
  const leader = cluster.host(1);
  await cluster.until(
    leader.propose("a").then(() => {
      const { commit } = leader.node;
      const latest = cluster.sent.filter(({ from }) => from === 1).slice(-2);
      assertEquals(latest.map((message) => [message.to, Reflect.get(message, "commit")]), [[2, commit], [3, commit]]);
      cluster.sent.length = 0;
      return leader.close();
    }),
  );
  assertEquals(cluster.sent.filter(({ from }) => from === 1), []);
});

/** A sole leader that has acknowledged a command. From then on, its writes fail after 10 ms. */
async function withBrokenStorage() {
  const warnings: string[] = [];
  const storage: HostStorage = memoryHostStorage();
  const { clock, host } = await alone({ voters: [1], storage, onWarning: (text) => warnings.push(text) });
  await clock.advance(2_000);
  right(await host.propose("a"));
  storage.write = () => new Promise((_, reject) => clock.after(10, () => reject(new Error("the file is gone"))));
  return { clock, host, warnings };
}

Deno.test("startHost: stopped rejects if the last write of a close fails", async () => {
  for (const ms of [0, 105]) { // the next tick starts that write
    const { clock, host } = await withBrokenStorage();
    const stopped = assertRejects(() => host.stopped, Error, "the file is gone");
    await clock.advance(ms);
    await clock.waitFor(Promise.all([host.close(), stopped]));
  }
});

Deno.test("startHost: nobody must catch the failure of a last write that has only the commit index", async () => {
  for (const ms of [0, 105]) {
    const { clock, host } = await withBrokenStorage();
    await clock.advance(ms);
    await clock.waitFor(host.close());
    await new Promise((resolve) => setTimeout(resolve)); // The runtime reports an unhandled rejection by now.
    await assertRejects(() => host.stopped, Error, "the file is gone");
  }
});

Deno.test("startHost: a failed write stops the host with an error if it has entries, or fails before close", async () => {
  for (const hasEntries of [true, false]) {
    const { clock, host, warnings } = await withBrokenStorage();
    const stopped = assertRejects(() => host.stopped, Error, "the file is gone");
    if (hasEntries) host.propose("b");
    await clock.advance(hasEntries ? 1 : 200);
    await clock.waitFor(Promise.all([host.close(), stopped]));
    assertEquals(warnings, []);
  }
});

Deno.test("startHost: the storage's class keeps no listener of a host that has closed or failed to start", async () => {
  class Storage {
    read() {
      return [];
    }
    write() {}
  }
  using printed = captureWarnings();
  await (await alone({ storage: new Storage(), onWarning() {} })).host.close();
  warnOfStorage(Storage.prototype.read, "closed");
  const unreadable = { read: () => Promise.reject(new Error("unreadable")), write() {} };
  await assertRejects(() => alone({ storage: unreadable }), Error, "unreadable");
  warnOfStorage(unreadable.read, "failed");
  assertEquals([...printed], ["raftfold: closed", "raftfold: failed"]);
});
