// The checks of a machine in SQLite on real files: edits, failing digests and lost directories.
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import fs from "node:fs";
import { StartFailure } from "../../../effects/mod.ts";
import { openWriter } from "../../../effects/machine/sqlite/database/open.ts";
import { right } from "../../support/either.ts";
import { releaseTest } from "../../support/tiers.ts";
import { waitFor } from "../../support/wait.ts";
import { Cluster, IDS } from "./cluster.ts";
import { ACCOUNTS, scripted } from "./scripted.ts";

const OPEN = ["insert into accounts values (1, 100)"] as const;
const CENTS = "select cents from accounts where id = 1";
const SHORT_LOG = { compaction: { entries: 4, keep: 1 } };

releaseTest(
  "a node holds its answers from when it notices an edit, also for a second edit at the same index",
  async () => {
    await using cluster = await Cluster.running();
    await cluster.send([OPEN]);
    for (const cents of [100, 999, 998]) {
      await cluster.digests(); // commits
      const machine = cluster.machine(3);
      const { digest } = machine;
      const slow = Promise.withResolvers<void>();
      machine.digest = async () => (await Promise.all([digest!(), slow.promise]))[0];
      cluster.lines.length = 0;
      cluster.edit(3, `update accounts set cents = 1; update accounts set cents = ${cents}`);
      await cluster.logged(/^3 warn Another program has written/);
      const held = await cluster.node(3).read({ name: "rows", argument: CENTS }, { timeoutMs: 100 });
      assertEquals([held._tag, await cluster.rows(1, CENTS)], ["Left", [[100]]]);
      machine.digest = digest;
      slow.resolve();
      const read = () => cluster.node(3).read({ name: "rows", argument: CENTS });
      assertEquals(right(await waitFor("an answer", () => read().then((one) => one._tag === "Right" && one))), [[100]]);
    }
  },
);

Deno.test("a digest that keeps failing is an alarm until one succeeds", async () => {
  await using cluster = new Cluster({ integrityCheckMs: 100 }, [1]);
  await cluster.deploy(scripted());
  const machine = cluster.machine(1);
  machine.digest = () => Promise.reject(new Error("No thread can be started."));
  await cluster.logged(/^1 error Integrity problem on node 1: its digest keeps failing.*No thread.*checkFails/);
  assertEquals(cluster.node(1).status().integrity?.problem, "checkFails");
  assertEquals(await cluster.send([OPEN, [CENTS]]), [[100]]);
  machine.digest = () => Promise.resolve("a digest");
  await waitFor("the end of the alarm", () => cluster.node(1).status().integrity === undefined);
});

Deno.test("a schema whose columns and search cannot be read is compared and backed up", async () => {
  const definition = scripted(`${ACCOUNTS}; create table events (body); insert into events values ('');
    alter table events add column kind text as (body ->> 'kind');
    create virtual table search using fts5(body, content='', columnsize=0)`);
  await using cluster = await Cluster.running(definition, {}, [1]);
  right(await cluster.node(1).backup()).close();
  assertEquals((await cluster.digests()).length, 1);
});

Deno.test("a running node whose directories are deleted can still be backed up, and leaves no file behind", async () => {
  await using cluster = await Cluster.running(scripted("create table notes (text)"), {}, [1]);
  await cluster.send([["insert into notes values ('the last copy')"]]);
  for (const directory of [cluster.directory(1), `${cluster.root}/1`]) {
    fs.rmSync(directory, { recursive: true });
    const [image] = await Array.fromAsync(cluster.machine(1).snapshot());
    const { database } = openWriter(":memory:", image);
    assertEquals(database.prepare("select text from notes").get()?.text, "the last copy");
    right(await cluster.node(1).backup()).close();
  }
  await waitFor("the removal of the copy", () => fs.readdirSync(cluster.root).length === 0);
});

/** Leaves no snapshot file, and no log from which the database could be rebuilt. */
async function compact(cluster: Cluster, ids: readonly number[]): Promise<void> {
  await waitFor("a compacted log", async () => {
    for (let i = 0; i < 5; i++) await cluster.send([["update accounts set cents = cents"]]);
    for (const id of ids) await cluster.node(id).compact();
    for (let i = 0; i < 10; i++) await cluster.send([["update accounts set cents = cents"]]);
    return ids.every((id) => !fs.readdirSync(`${cluster.root}/${id}/raft`).some((name) => name.endsWith(".snapshot")));
  });
}

function unmount(cluster: Cluster, id: number): void {
  fs.renameSync(cluster.directory(id), `${cluster.directory(id)}.volume`);
}

function mount(cluster: Cluster, id: number): void {
  fs.rmSync(cluster.directory(id), { recursive: true });
  fs.renameSync(`${cluster.directory(id)}.volume`, cluster.directory(id));
}

releaseTest("a node without its directory gets a peer's database, and again if the outdated one returns", async () => {
  await using cluster = await Cluster.running(scripted(), SHORT_LOG);
  await cluster.send([OPEN]);
  await compact(cluster, IDS);
  await cluster.close(3);
  unmount(cluster, 3);
  await cluster.deploy(scripted(), [3]);
  assertEquals(await cluster.rows(3, CENTS), [[100]]);
  await cluster.send([["update accounts set cents = 7"]]);
  await compact(cluster, IDS);
  await cluster.close(3);
  mount(cluster, 3);
  await cluster.deploy(scripted(), [3]);
  assertEquals([await cluster.rows(3, CENTS), (await cluster.digests()).length], [[[7]], 1]);
});

Deno.test("a single node refuses to start without its volume, and loses nothing", async () => {
  await using cluster = await Cluster.running(scripted(), SHORT_LOG, [1]);
  await cluster.send([OPEN]);
  await compact(cluster, [1]);
  await cluster.close(1);
  unmount(cluster, 1);
  assertMatch((await assertRejects(() => cluster.deploy(scripted()), StartFailure)).message, /not mounted/);
  mount(cluster, 1);
  await cluster.deploy(scripted());
  assertEquals(await cluster.rows(1, CENTS), [[100]]);
});

releaseTest("a cluster that starts without any of its volumes serves nothing, and loses nothing", async () => {
  await using cluster = await Cluster.running(scripted(), SHORT_LOG);
  await cluster.send([OPEN]);
  await compact(cluster, IDS);
  await cluster.send([["update accounts set cents = 7"]]);
  for (const id of IDS) await cluster.close(id);
  for (const id of IDS) unmount(cluster, id);
  await cluster.deploy(scripted());
  assertEquals((await cluster.node(1).propose([OPEN], { timeoutMs: 3_000 }))._tag, "Left");
  for (const id of IDS) await cluster.close(id);
  for (const id of IDS) mount(cluster, id);
  await cluster.deploy(scripted());
  for (const id of IDS) assertEquals(await cluster.rows(id, CENTS), [[7]]);
});
