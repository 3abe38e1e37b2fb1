// A large database with default options, under load. It prints the figures of docs/reference/speed.md. `GIGABYTES=5` needs
// 50 GB of free space.
import { assertEquals, assertLess } from "@std/assert";
import fs from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { seededRandom } from "../../../effects/mod.ts";
import { ROOT } from "../../examples/manual.ts";
import { CONFIG, succeed } from "../../examples/service_cluster.ts";
import { tempDirectory } from "../../support/directory.ts";
import { LEDGER, Load, Processes } from "./processes.ts";

const GIGABYTES = Number(Deno.env.get("GIGABYTES") ?? 0.2);
const MAX_MIB = 600;
const LONG_MS = 1_800_000;

/** About 2.5 MB. */
const FILL = `with recursive n(i) as (select 1 union all select i + 1 from n where i < 10000)
  insert into transfers (key, source, target, cents, note)
  select 'old ' || (?1 * 10000 + i), (?1 * 10000 + i) * 7919 % 1000003, i, 0, hex(zeroblob(110)) from n`;

const INDEXED = [LEDGER, "create index by_source on transfers (source)"];

Deno.test("a large database needs no election and little memory for a backup, a new member and a new index", {
  timeout: 2 * LONG_MS,
}, async () => {
  const root = tempDirectory();
  await using processes = new Processes(root);
  await Promise.all([1, 2, 3].map((id) => processes.start(id, [LEDGER])));
  for (let i = 0; i < 400 * GIGABYTES; i++) await processes.send([[FILL, i]], 1 + i % 3);
  // A new member would otherwise replay the short log that has built all these rows.
  await processes.ask(1, { type: "pad" });
  for (const id of [1, 2, 3]) await processes.ask(id, { type: "compact" });
  const load = new Load(processes, seededRandom(1), 8, 20);
  const statuses = () =>
    Promise.all([...processes.children.keys()].map(async (id) => ({ id, ...(await processes.status(id))! })));
  const withRole = async (role: string) => (await statuses()).find((status) => status.role === role)!.id;
  const figures: Record<string, Record<string, number>> = {};

  async function measure(name: string, work: () => Promise<unknown>): Promise<void> {
    const term = Math.max(...(await statuses()).map(({ term }) => term));
    const began = performance.now();
    load.longestMs = 0;
    await work();
    const seconds = Math.round((performance.now() - began) / 100) / 10;
    await delay(1_000);
    const after = await statuses();
    const max = (field: "blockMs" | "mib" | "term") => Math.max(...after.map((status) => status[field]));
    const callMs = Math.round(load.longestMs);
    figures[name] = { seconds, elections: max("term") - term, callMs, blockMs: max("blockMs"), mib: max("mib") };
    console.log(name, JSON.stringify(figures[name]), `load average ${Deno.loadavg()[0]}`);
  }

  try {
    const leader = await withRole("leader");
    for (const signal of ["SIGTERM", "SIGKILL"] as const) {
      const follower = await withRole("follower");
      await processes.stop(follower, signal);
      await measure(`a start after ${signal}`, async () => {
        await processes.start(follower, [LEDGER]);
        await processes.ask(follower, { type: "report", text: "select 1" });
      });
    }
    const cli = [Deno.execPath(), "run", "-A", CONFIG, fileURLToPath(new URL("effects/cli.ts", ROOT))] as const;
    await measure(
      "a backup",
      () => succeed(root, ...cli, "backup", "a.backup", "--http", processes.addresses[leader].monitor),
    );
    console.log("The backup has", Math.round(fs.statSync(`${root}/a.backup`).size / 1e6), "MB.");
    fs.rmSync(`${root}/a.backup`);
    await processes.start(4, [LEDGER]);
    await measure("a new member", async () => {
      await processes.ask(leader, { type: "add", id: 4, address: processes.addresses[4].peer });
      await processes.ask(4, { type: "report", text: "select 1" });
    });
    // All restarts but the last precede the measurement, because a planned transfer would count as an election.
    const last = 4;
    for (const id of [1, 2, 3]) {
      await processes.stop(id, "SIGTERM");
      await processes.start(id, INDEXED);
    }
    await processes.stop(last, "SIGTERM");
    await processes.send([["select 1"]]);
    await measure("a new index", async () => {
      await processes.start(last, INDEXED);
      const hasSwitched = () => Promise.all([1, 2, 3, 4].map((id) => processes.version(id)));
      await processes.until("the switch", async () => (await hasSwitched()).every((version) => version === 2), LONG_MS);
    });
  } finally {
    await load.audit();
    console.log(processes.lines.filter((line) => !line.includes("was slow")).join("\n"));
  }
  assertEquals(Object.values(figures).filter(({ elections }) => elections > 0), []);
  assertLess(Math.max(...Object.values(figures).map(({ mib }) => mib)), MAX_MIB);
});
