// A machine in SQLite under `kill -9`, partitions and full disks.
import { assertEquals, assertGreater } from "@std/assert";
import fs from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { orNull } from "../../../effects/base/or_null.ts";
import { seededRandom } from "../../../effects/mod.ts";
import { runOnSmallVolume, volumeTest } from "../../kv/apps/small_volumes.ts";
import { filesWith, tempDirectory } from "../../support/directory.ts";
import { waitFor } from "../../support/wait.ts";
import { Cluster, IDS } from "./cluster.ts";
import { LEDGER, Load, Processes, runFaults } from "./processes.ts";
import { scripted } from "./scripted.ts";

Deno.test("no transfer is lost or doubled while processes are killed and frozen during a rollout", async () => {
  await using processes = new Processes(tempDirectory());
  await runFaults(processes, seededRandom(1), 9);
});

Deno.test("no transfer is lost or doubled while processes are killed during erasures, which then finish", async () => {
  const root = tempDirectory();
  const random = seededRandom(1);
  await using processes = new Processes(root);
  const migrations = [`${LEDGER}; create virtual table names using fts5(name); create table ballast (bytes blob)`];
  await Promise.all(IDS.map((id) => processes.start(id, migrations)));
  // This much makes a leader transfer leadership, and gives a kill time to hit the rewrite.
  for (let i = 0; i < 5; i++) await processes.send([["insert into ballast values (zeroblob(8000000))"]]);
  await processes.send([["insert into names values ('Quillfeather') returning name"], ["select name from names"]]);
  await processes.send([["delete from names"]]);
  const load = new Load(processes, random, 4, 20);
  void processes.ask(1, { type: "erase" });
  const has = (id: number, pattern: RegExp): boolean =>
    fs.readdirSync(`${root}/${id}/sqlite`).some((name) => pattern.test(name));
  const details = (): string => processes.lines.join("\n");
  let kills = 0;
  while (kills < 9 && IDS.some((id) => has(id, /^state-1\.db$/))) {
    const victim = await waitFor("a rewrite", () => IDS.find((id) => has(id, /^temporary/)), {
      timeoutMs: 200_000,
      details,
    });
    await delay(150 * kills++);
    await processes.stop(victim, "SIGKILL");
    await processes.start(victim, migrations);
  }
  await waitFor("the erasure", async () => {
    await delay(2_000);
    return orNull(() => filesWith(root, /quillfeather/i).length) === 0; // A file may vanish while it is read.
  }, { timeoutMs: 120_000, details });
  await load.audit();
  assertGreater(kills, 2);
});

Deno.test("no command is lost or doubled while each node is cut off in turn, and needs a snapshot", async () => {
  const schema = "create table calls (caller integer, number integer)";
  await using cluster = await Cluster.running(scripted(schema), { compaction: { entries: 40, keep: 4 } });
  let count = 0;
  let isOver = false;
  const callers = IDS.map(async (id) => {
    for (let i = 0; !isOver; i++, count++) await cluster.send([["insert into calls values (?, ?)", id, i]], id);
  });
  for (const id of IDS) {
    cluster.network.partition([IDS.filter((other) => other !== id)]);
    if (id === 3) await cluster.deploy(scripted(schema, "create unique index once on calls (caller, number)"));
    const before = count;
    await waitFor("commands", () => count > before + 200);
    cluster.network.healAll();
    await delay(500);
  }
  isOver = true;
  await Promise.all(callers);
  await waitFor("the switch", () => IDS.every((id) => cluster.node(id).status().machine?.version === 2));
  assertEquals([await cluster.rows(1, "select count(*) from calls"), (await cluster.digests()).length], [[[count]], 1]);
  assertGreater(cluster.lines.filter((line) => line.includes("A snapshot was sent")).length, 0);
});

volumeTest("a full disk rejects inserts and stops nothing, and deleting rows lets them resume", async () => {
  const output = await runOnSmallVolume(160, new URL("full_volume_program.ts", import.meta.url));
  assertEquals(output.trim().split("\n").filter((line) => line.startsWith("=")), [
    "= full",
    "= resumed",
    "= full",
    "= resumed",
    "= Closed",
  ], output);
});
