// A machine in SQLite on real files: outcomes, reads, releases, new members and repairs.
import { assertEquals, assertGreater, assertMatch, assertRejects, assertThrows } from "@std/assert";
import { spy } from "@std/testing/mock";
import fs from "node:fs";
import { DatabaseSync } from "node:sqlite";
import { fileURLToPath } from "node:url";
import { managedOf } from "../../../effects/machine/abilities.ts";
import * as raft from "../../../effects/mod.ts";
import { FileStore } from "../../../effects/machine/sqlite/file/file_store.ts";
import { findDatabase } from "../../../effects/machine/sqlite/file/files.ts";
import { defineSqliteMachine, queriesOf, sqliteMachineOf } from "../../../effects/machine/sqlite/mod.ts";
import { connect } from "../../../effects/runtime/client/mod.ts";
import { CONFIG, succeed } from "../../examples/service_cluster.ts";
import { inFolder } from "../../support/directory.ts";
import { left, right } from "../../support/either.ts";
import { runDeno } from "../../support/process.ts";
import { releaseTest } from "../../support/tiers.ts";
import { waitFor } from "../../support/wait.ts";
import { Cluster, IDS } from "./cluster.ts";
import { ACCOUNTS, scripted } from "./scripted.ts";

const OPEN = ["insert into accounts values (1, 100)"] as const;
const charge = (cents: number) =>
  ["update accounts set cents = cents - ? where id = 1 returning cents", cents] as const;
const FILL = [
  "with recursive n(i) as (select 2 union all select i + 1 from n where i < 5000) insert into accounts select i, i from n",
] as const;
const ENDLESS = "with recursive n(i) as (select 1 union all select i + 1 from n) select count(*) from n";
const CLI = fileURLToPath(new URL("../../../effects/cli.ts", import.meta.url));
const SHORT_LOG = { compaction: { entries: 20, keep: 2 } };

function failureOf(result: Parameters<typeof left>[0]): readonly unknown[] {
  const { code, reason } = Object(left(result));
  return [reason, code];
}

Deno.test("a failed command is rejected alike for its caller, a retry, a session and a remote client", async () => {
  await using cluster = await Cluster.running();
  const events = cluster.node(2).watch({ snapshot: false, after: right(await cluster.node(2).barrier()) })
    [Symbol.asyncIterator]();
  await cluster.send([OPEN]);
  const overdraft = [["insert into accounts values (2, 1)"], charge(101)] as const;
  const failed = ["CommandFailed", "SQLITE_CONSTRAINT_CHECK"];
  const [before, first, after] = await Promise.all([
    cluster.node(1).propose([charge(1)]),
    cluster.node(1).propose(overdraft, { idempotencyKey: "a\0" }),
    cluster.node(1).propose([["select ?, cents from accounts", 2n ** 60n]], { idempotencyKey: "b" }),
  ]);
  assertEquals([right(before), failureOf(first), right(after)], [[[99]], failed, [[2n ** 60n, 99]]]);
  assertMatch(Object(left(first)).message, /cents >= 0/);
  const watched: unknown[] = [];
  while (watched.length < 3) {
    const { value } = await events.next();
    if (value.type === "Applied") watched.push(value.command[0][0]);
  }
  await events.return?.();
  assertEquals(watched, [OPEN[0], charge(1)[0], "select ?, cents from accounts"]);

  await cluster.send([charge(-500)]);
  await cluster.deploy(scripted());
  await cluster.send([charge(0)], 3);
  assertEquals(failureOf(await cluster.node(3).propose(overdraft, { idempotencyKey: "a\0" })), failed);
  const repeated = await cluster.node(3).propose([["select ?, cents from accounts", 2n ** 60n]], {
    idempotencyKey: "b",
  });
  assertEquals(right(repeated), right(after));

  const session = right(await cluster.node(2).openSession());
  assertEquals(failureOf(await session.propose([charge(1_000)])), failed);
  assertEquals(right(await session.propose([charge(1)])), [[598]]);

  const { codec } = scripted();
  const handler = raft.clientHandler(cluster.node(2), { codec, batches: true, insecure: true });
  let isLost = true;
  const fetch = async (url: string, init: RequestInit): Promise<Response> => {
    const response = await handler(new Request(url, init));
    if (!isLost) return response;
    isLost = false;
    throw new Error("The response was lost.");
  };
  const client = connect({ nodes: ["http://127.0.0.1:1"], codec, fetch });
  assertEquals(failureOf(await client.propose([charge(1_000)])), failed);
  const batch = await Promise.all(["A", "B", "C"].map((code) => client.propose([["throw", code]])));
  assertEquals(batch.map((result) => failureOf(result)[1]), ["A", "B", "C"]);
  assertEquals(right(await queriesOf(scripted(), client).rows("select * from accounts")), [[1, 598]]);
  client.close();
  assertEquals((await cluster.digests()).length, 1);
});

releaseTest("a report sees every earlier write, delays none, and stops when it is aborted", async () => {
  await using cluster = new Cluster();
  await cluster.deploy(scripted());
  const [node, machine] = [cluster.node(2), cluster.machine(2)];
  await waitFor("a leader", () => node.status().lead._tag === "Some");
  assertEquals(await cluster.rows(2, "select count(*) from accounts"), [[0]]);
  await cluster.send([OPEN, FILL]);
  const rows = right(await machine.report(node, "select * from accounts where id > ? order by id", { values: [1] }));
  assertEquals([rows.length, rows[4998]], [4999, { id: 5000, cents: 5000 }]);

  const stop = new AbortController();
  const endless = Array.from({ length: 5 }, () => machine.report(node, ENDLESS, { signal: stop.signal }));
  for (let i = 0; i < 5; i++) await cluster.send([charge(1)], 2);
  assertGreater(await node.compact(), 0);
  stop.abort();
  for (const result of await Promise.all(endless)) assertEquals(failureOf(result)[0], "Aborted");
  assertEquals(right(await machine.report(node, "select cents from accounts where id = 1")), [{ cents: 95 }]);
  for (const text of ["delete from accounts", "select json(iif(id = 4000, '{', id)) from accounts"]) {
    assertEquals(failureOf(await machine.report(node, text))[0], "QueryFailed");
  }
  const unfinished = machine.report(node, ENDLESS);
  await cluster.send([charge(1)], 2);
  await cluster.close(2); // It waits for every worker.
  assertMatch(Object(left(await unfinished)).message, /stopped|closed/);
});

Deno.test("a release migrates every node at one entry, and a failed one changes nothing", async () => {
  await using cluster = await Cluster.running();
  await cluster.send([OPEN, FILL]);
  await cluster.node(1).compact();
  const faulty = scripted(ACCOUNTS, "update accounts set cents = 0; create unique index a on accounts (cents)");
  await cluster.deploy(faulty);
  await cluster.logged(/migration to version 2 fails.*UNIQUE/);
  assertEquals(await cluster.send([charge(1)]), [[99]]);
  await cluster.deploy(scripted(), [1]);

  const dated = "alter table accounts add column at text; update accounts set at = datetime()";
  const second = scripted(ACCOUNTS, dated);
  await cluster.deploy(second);
  await waitFor("the switch", () => IDS.every((id) => cluster.node(id).status().machine?.oldestNeeded === 2));
  await cluster.deploy(second);
  assertEquals(await cluster.send([["select count(at), min(at) > '2020' from accounts"]]), [[5000, 1]]);
  assertEquals((await cluster.digests()).length, 1);
  await assertRejects(() => cluster.deploy(scripted(), [3]), raft.StartFailure, "too late");

  const commandCodec = second.codec.command;
  const { apply, queries } = second;
  const alone = defineSqliteMachine({ version: 2, migration: [ACCOUNTS, dated], commandCodec, apply, queries });
  await cluster.deploy(alone, [3, 1, 2, 4]);
  right(await cluster.node(1).changeMembers({ add: new Map([[4, "n4"]]) }, { timeoutMs: 60_000 }));
  assertEquals([await cluster.send([charge(1)], 4), (await cluster.digests()).length], [[[98]], 1]);
});

Deno.test("members switch only if their migrations are the same, apart from spacing and comments", async () => {
  await using cluster = await Cluster.running();
  await cluster.send([OPEN]);
  const withDefault = (text: string) =>
    scripted(ACCOUNTS, `alter table accounts add column since integer default ${text}`);
  for (const id of IDS) await cluster.deploy(withDefault(`${id}`), [id]);
  await cluster.logged(/keeps version 1.*another state on node/);
  assertEquals(await cluster.send([charge(1)]), [[99]]);
  for (const id of IDS) await cluster.deploy(withDefault(` 7 -- on node ${id}`), [id]);
  await waitFor("the switch", () => IDS.every((id) => cluster.node(id).status().machine?.version === 2));
  assertEquals((await cluster.digests()).length, 1);
});

releaseTest("a new member and a lagging one get a snapshot, with its idempotency keys", async () => {
  await using cluster = await Cluster.running(scripted(), SHORT_LOG);
  await cluster.close(3);
  await cluster.send([OPEN, FILL]);
  right(await cluster.node(1).propose([charge(1)], { idempotencyKey: "a" }));
  for (let i = 0; i < 60; i++) await cluster.send([charge(1)]);
  for (const id of [1, 2]) await cluster.node(id).compact();
  await cluster.deploy(scripted(), [3, 4]);
  right(await cluster.node(1).changeMembers({ add: new Map([[4, "n4"]]) }, { timeoutMs: 60_000 }));
  assertEquals((await cluster.digests()).length, 1);
  await cluster.deploy(scripted(), [4]);
  await cluster.send([charge(0)], 4);
  assertEquals(right(await cluster.node(4).propose([charge(1)], { idempotencyKey: "a" })), [[99]]);
  assertEquals([cluster.files(3), await cluster.rows(4, "select cents from accounts where id = 1")], [["state-2.db"], [[
    39,
  ]]]);
});

releaseTest("the commands restore a backup, and recover a survivor whose log is compacted", async () => {
  const definition = scripted(ACCOUNTS, "create index rich on accounts (cents)");
  await using cluster = await Cluster.running(definition, SHORT_LOG);
  const cli = (...args: readonly string[]) => succeed(cluster.root, Deno.execPath(), "run", "-A", CONFIG, CLI, ...args);
  await cluster.send([OPEN, FILL]);
  const file = right(await cluster.node(2).backup());
  const bytes = new Uint8Array(file.size);
  for (let at = 0; at < file.size;) at += file.read(bytes.subarray(at), at);
  file.close();
  fs.writeFileSync(`${cluster.root}/a.backup`, bytes);
  for (let i = 0; i < 30; i++) await cluster.send([charge(1)]);
  await cluster.node(1).compact();
  for (const id of [3, 2, 1]) await cluster.node(id).close({ transferLeadership: false });

  await cli("recover", "--force-new-cluster", "--id=1", "--data=1", "--yes");
  await cluster.deploy(definition, [1]);
  assertEquals(await cluster.send([charge(1)]), [[69]]);

  await using restored = new Cluster({ cluster: { 1: "n1:1" } }, [1]);
  await cli("restore", "a.backup", "--new-cluster", "--id=1", "--cluster=1=n1:1", `--data=${restored.root}/1`);
  for (const cents of [99, 98]) {
    await restored.deploy(definition);
    assertEquals([await restored.send([charge(1)]), restored.node(1).status().machine?.version], [[[cents]], 2]);
  }
});

releaseTest("a restored cluster compares no copies, and its members can outvote an edit at once", async () => {
  await using cluster = await Cluster.running();
  await cluster.send([OPEN, FILL]);
  const file = right(await cluster.node(1).backup());
  const bytes = new Uint8Array(file.size);
  for (let at = 0; at < file.size;) at += file.read(bytes.subarray(at), at);
  file.close();
  fs.writeFileSync(`${cluster.root}/a.backup`, bytes);

  await using restored = new Cluster();
  const backup = right(raft.openBackup(raft.systemDisk(cluster.root), "a.backup", raft.systemClock));
  const members = new Map(IDS.map((id) => [id, `n${id}`]));
  for (const id of IDS) {
    const storage = raft.fileStorage(`${restored.root}/${id}/raft`);
    right(await raft.restoreBackup(backup, storage, { id, members, random: raft.seededRandom(id) })());
  }
  backup.close();
  using digest = spy(FileStore.prototype, "digest");
  await restored.deploy(scripted());
  for (let round = 0; round < 10; round++) for (const id of IDS) await restored.send([charge(1)], id);
  // A regular digest, which is due at every full hour, also checks the indexes.
  assertEquals(digest.calls.filter(({ args: [checksIndexes] }) => checksIndexes === false), []);

  await restored.close(1);
  restored.edit(1, EDIT);
  await restored.deploy(scripted(), [1]);
  await restored.logged(/^1 warn The state was repaired/);
  assertEquals(await restored.rows(1, "select cents from accounts where id = 4000"), [[4000]]);
});

const EDIT = "update accounts set cents = 7 where id = 4000";

const HARMS: Readonly<Record<string, (cluster: Cluster) => void>> = {
  "an edited row": (cluster) => cluster.edit(3, EDIT),
  "a dropped table": (cluster) => cluster.edit(3, "drop table accounts"),
  "a damaged table": (cluster) => cluster.damage(3, "accounts"),
  "a damaged index": (cluster) => cluster.damage(3, "rich"),
  "a damaged header": (cluster) => cluster.damage(3, "sqlite_schema"),
};

releaseTest("outside edits and damaged pages are repaired from a peer, and the old file is kept", async (t) => {
  const definition = scripted([ACCOUNTS, "create index rich on accounts (cents) where cents > 1000"]);
  for (const [name, harm] of Object.entries(HARMS)) {
    await t.step(name, async () => {
      await using cluster = await Cluster.running(definition, { ...SHORT_LOG, integrityCheckMs: 500 });
      await cluster.send([OPEN, FILL]);
      for (let i = 0; i < 30; i++) await cluster.send([charge(1)], 3);
      await cluster.node(3).compact();
      await cluster.close(3);
      harm(cluster);
      await cluster.deploy(definition, [3]);
      assertEquals(await cluster.send([charge(1)]), [[69]]);
      await waitFor("the repair", () => cluster.files(3).length === 2 && !cluster.files(3).includes("state-1.db"));
      assertEquals(await cluster.send([charge(1)], 3), [[68]]);
      assertEquals([cluster.files(3)[0], (await cluster.digests()).length], ["replaced-1.db", 1]);
    });
  }
});

Deno.test("an edit of a running node is repaired with default options, and a restart alone counts as none", async () => {
  await using cluster = await Cluster.running();
  await cluster.send([OPEN, FILL]);
  await cluster.node(2).compact();
  await cluster.close(2);
  const restarted = sqliteMachineOf(scripted(), cluster.directory(2));
  assertEquals(managedOf(restarted)?.wasEdited?.(), false);
  await managedOf(restarted)?.close?.();
  await cluster.deploy(scripted(), [2]);
  await cluster.node(2).compact();
  cluster.edit(2, EDIT);
  await cluster.logged(/^2 .*repaired from a peer/);
  assertEquals(await cluster.rows(2, "select cents from accounts where id = 4000"), [[4000]]);
});

Deno.test("a failed start and an archive count as no edit, and a failed start hides none", async () => {
  await using cluster = await Cluster.running(scripted(), {}, [1]);
  await cluster.send([OPEN]);
  await cluster.close(1);
  const path = `${cluster.directory(1)}/state-1.db`;
  const failStart = () => managedOf(sqliteMachineOf(scripted(), cluster.directory(1)))?.close?.();
  async function wasEdited() {
    const managed = managedOf(sqliteMachineOf(scripted(), cluster.directory(1)));
    const result = managed?.wasEdited?.();
    await managed?.close?.();
    return result;
  }
  const seconds = Math.floor(fs.statSync(path).mtimeMs / 1000);
  fs.utimesSync(path, seconds, seconds);
  assertEquals(await wasEdited(), false, "an archive");
  // A kill leaves a WAL, and no note.
  fs.rmSync(`${cluster.directory(1)}/closed`);
  fs.writeFileSync(`${path}-wal`, new Uint8Array(32));
  await failStart();
  assertEquals(await wasEdited(), false, "a failed start after a kill");
  fs.utimesSync(path, seconds - 60, seconds - 60);
  await failStart();
  assertEquals(await wasEdited(), true);
});

Deno.test("the runtime's checkpoint after an exit without `close` counts as no edit, but a later write does", () =>
  inFolder(async (folder) => {
    const program = fileURLToPath(new URL("exit_program.ts", import.meta.url));
    assertEquals((await runDeno(["run", "-A", CONFIG, program, folder])).code, 0);
    const path = findDatabase(`${folder}/sqlite`);
    // Bun always closes the database at the exit, and Deno only sometimes.
    const last = new DatabaseSync(path);
    last.exec("pragma wal_checkpoint");
    last.close();
    for (const seconds of [0, 60]) {
      const copy = `${folder}/${seconds}`;
      fs.cpSync(`${folder}/sqlite`, copy, { recursive: true });
      const { mtimeMs } = fs.statSync(`${copy}/closed`);
      fs.utimesSync(findDatabase(copy), mtimeMs / 1000, mtimeMs / 1000 + seconds);
      const managed = managedOf(sqliteMachineOf(scripted(), copy));
      assertEquals(managed?.wasEdited?.(), seconds > 0);
      await managed?.close?.();
    }
  }));

Deno.test("a statement's own mistake is an outcome, even beside an index that an operator has added", async () => {
  await using cluster = await Cluster.running(scripted(), {}, [1]);
  await cluster.node(1).compact();
  cluster.edit(1, "create index by_hand on accounts (cents)");
  assertEquals(failureOf(await cluster.node(1).propose([["select typo from accounts"]])), [
    "CommandFailed",
    "SQL_REFUSED",
  ]);
  assertEquals(await cluster.send([OPEN, charge(1)]), [[99]]);
});

Deno.test("commands wait while another program holds the write lock, and a second node cannot open the directory", async () => {
  await using cluster = await Cluster.running(scripted(), {}, [1]);
  assertThrows(() => sqliteMachineOf(scripted(), cluster.directory(1)), Error, "open already");
  await cluster.node(1).compact();
  const other = new DatabaseSync(findDatabase(cluster.directory(1)));
  other.exec("BEGIN IMMEDIATE");
  const sent = cluster.send([OPEN, charge(1)]);
  await cluster.logged(/cannot write its database, because another program.*DatabaseInUse/);
  other.close();
  assertEquals(await sent, [[99]]);
});

Deno.test("deleted rows leave no trace in the files, which shrink", async () => {
  await using cluster = await Cluster.running(scripted("create table notes (id integer primary key, text text)"), {}, [
    1,
  ]);
  const contents = (): string =>
    fs.readdirSync(cluster.directory(1)).filter((name) => /\.db(-wal)?$/.test(name))
      .map((name) => new Deno.Command("cat", { args: [`${cluster.directory(1)}/${name}`] }).outputSync().stdout)
      .map((bytes) => new TextDecoder("latin1").decode(bytes)).join();
  await cluster.send([["insert into notes values (1, 'secret'), (2, 'secret' || hex(zeroblob(4e6))), (3, 'kept')"]]);
  await cluster.node(1).compact();
  assertEquals(contents().includes("secret"), true);
  await cluster.send([["delete from notes where id < 3"]]);
  await cluster.node(1).compact();
  assertEquals([contents().includes("secret"), contents().includes("kept")], [false, true]);
  await waitFor("a small file", async () => {
    await cluster.node(1).compact();
    return fs.statSync(findDatabase(cluster.directory(1))).size < 1 << 19;
  });
});

Deno.test("on a full disk, only a command that deletes more than it writes is admitted", async () => {
  await using cluster = await Cluster.running(scripted(), {}, [1]);
  await cluster.send([OPEN, FILL]);
  const remove = ["delete from accounts where id > 100"] as const;
  const commands = [[remove], [["delete from accounts where id = 0"]], [remove, charge(1)], [charge(1)], [
    OPEN,
  ]] as const;
  assertEquals(commands.map((command) => cluster.machine(1).mayGrow?.(command)), [false, false, false, true, true]);
  assertEquals(await cluster.send([["select count(*), min(cents) from accounts"]]), [[5000, 2]]);
});
