// A machine in SQLite under `kill -9`, partitions and full disks.
import { assertEquals, assertGreater } from "@std/assert";
import { setTimeout as delay } from "node:timers/promises";
import { seededRandom } from "../../../effects/mod.ts";
import { runOnSmallVolume, volumeTest } from "../../kv/apps/small_volumes.ts";
import { tempDirectory } from "../../support/directory.ts";
import { waitFor } from "../../support/wait.ts";
import { Cluster, IDS } from "./cluster.ts";
import { Processes, runFaults } from "./processes.ts";
import { scripted } from "./scripted.ts";

Deno.test("no transfer is lost or doubled while processes are killed and frozen during a rollout", async () => {
  await using processes = new Processes(tempDirectory());
  await runFaults(processes, seededRandom(1), 9);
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
