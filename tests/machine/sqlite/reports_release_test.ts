// Reports end when they are aborted, and no reader lets the WAL grow unnoticed.
import { assertEquals, assertLess, assertMatch } from "@std/assert";
import { fork } from "node:child_process";
import fs from "node:fs";
import { DatabaseSync } from "node:sqlite";
import { fileURLToPath } from "node:url";
import { findDatabase } from "../../../effects/machine/sqlite/file/files.ts";
import { CONFIG, succeed } from "../../examples/service_cluster.ts";
import { tempDirectory } from "../../support/directory.ts";
import { right } from "../../support/either.ts";
import { runProcess } from "../../support/process.ts";
import { waitFor } from "../../support/wait.ts";
import { Cluster } from "./cluster.ts";
import { scripted } from "./scripted.ts";

const pathOf = (file: string): string => fileURLToPath(new URL(file, import.meta.url));
const PROGRAM = pathOf("reports_program.ts");
const VALUES = "BigInt 9007199254740993,Uint8Array 1,2,String a";
const ABORTED = "Aborted Aborted Aborted Aborted";
const ENDLESS = "with recursive n(i) as (select 1 union all select i + 1 from n) select count(*) from n";
const FILES = scripted("create table files (bytes); insert into files values (null)");

async function linesOf(cwd: string, [program, ...args]: readonly string[]): Promise<readonly string[]> {
  const { stdout } = await runProcess(program, args, { cwd });
  return stdout.trim().split("\n");
}

/** The WAL can be emptied only if no process reads the database. */
async function requireNoReader(cwd: string): Promise<void> {
  const database = new DatabaseSync(findDatabase(`${cwd}/sqlite`));
  database.exec("create table probe (a)");
  await waitFor("the end of the reports", () => database.prepare("pragma wal_checkpoint(truncate)").get()?.busy === 0);
  database.close();
}

/** Also checks that no report outlives a node that is killed. */
async function checkProcesses(command: readonly string[]): Promise<void> {
  assertEquals(await linesOf(tempDirectory(), command), [VALUES, ABORTED, "Number 5"]);
  const cwd = tempDirectory();
  assertEquals(await linesOf(cwd, [...command, "die"]), [VALUES]);
  await requireNoReader(cwd);
}

Deno.test("an aborted report ends, also over a view", () =>
  checkProcesses([Deno.execPath(), "run", "-A", CONFIG, PROGRAM]));

Deno.test("the process of a report ends if its parent has left while it was loading", async () => {
  const main = pathOf("late_worker_program.ts");
  const child = fork(main, ["--raftfold-machine_worker"], { stdio: ["ignore", "ignore", "ignore", "ipc"] });
  child.disconnect();
  try {
    assertEquals(await waitFor("its end", () => child.signalCode ?? child.exitCode, { timeoutMs: 30_000 }), "SIGKILL");
  } finally {
    child.kill("SIGKILL");
  }
});

Deno.test("without the permission to start a process, an aborted report keeps its slot, and the log says why", async () => {
  const flags = ["--no-prompt", "--allow-read", "--allow-write"];
  const [values, warning, ...rest] = await linesOf(tempDirectory(), [
    Deno.execPath(),
    "run",
    ...flags,
    CONFIG,
    PROGRAM,
    "threads",
  ]);
  assertEquals([values, ...rest], [VALUES, ABORTED, "Aborted"]);
  assertMatch(warning, /keeps one of 4 slots.*--allow-run/);
});

for (const runtime of ["node", "bun"]) {
  const check = 'if (!("serialize" in require("node:sqlite").DatabaseSync.prototype)) process.exit(1)';
  const isCurrent = await runProcess(runtime, ["-e", check]).then(({ success }) => success, () => false);
  Deno.test(`an aborted report ends in a bundle in ${runtime}`, { ignore: !isCurrent }, async () => {
    const cwd = tempDirectory();
    fs.writeFileSync(`${cwd}/package.json`, '{ "type": "module" }');
    const worker = pathOf("../../../effects/machine/sqlite/file/machine_worker.ts");
    for (const [source, output] of [[PROGRAM, "main.js"], [worker, "machine_worker.js"]]) {
      await succeed(cwd, Deno.execPath(), "bundle", CONFIG, "--platform=deno", `--output=${output}`, source);
    }
    await checkProcesses([runtime, `${cwd}/main.js`]);
  });
}

/** Rewrites 10 MB, and commits them. */
async function rewrite(cluster: Cluster, round: number): Promise<void> {
  await cluster.send([["update files set bytes = printf('%.*c', 10000000, char(?))", 65 + round]]);
  await cluster.machine(1).durability?.sync();
}

Deno.test("reports that overlap keep the WAL bounded, and a long one delays no other", async () => {
  await using cluster = await Cluster.running(FILES, {}, [1]);
  const [machine, node] = [cluster.machine(1), cluster.node(1)];
  const count = async () => right(await machine.report(node, "select count(*) as n from files"));
  const begin = async () => {
    const stop = new AbortController();
    const result = machine.report(node, ENDLESS, { signal: stop.signal });
    assertEquals(await count(), [{ n: 1 }]);
    return async () => {
      stop.abort();
      assertEquals(Object(await result).left.reason, "Aborted");
    };
  };
  let endPrevious = await begin();
  for (let round = 0; round < 16; round++) {
    const end = await begin();
    await rewrite(cluster, round);
    assertLess(fs.statSync(`${findDatabase(cluster.directory(1))}-wal`).size, 125e6);
    await endPrevious();
    endPrevious = end;
  }
  await endPrevious();
});

Deno.test("another program that keeps the WAL is named", async () => {
  await using cluster = await Cluster.running(FILES, {}, [1]);
  const reader = new DatabaseSync(findDatabase(cluster.directory(1)), { readOnly: true });
  reader.exec("begin; select * from sqlite_schema");
  for (let round = 0; round < 16; round++) await rewrite(cluster, round);
  await cluster.logged(/error.*state-1.db-wal keeps growing, because another program has a transaction open.*Close/);
  reader.close();
});
