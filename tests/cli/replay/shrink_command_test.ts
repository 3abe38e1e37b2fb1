/** What `shrink` writes and says for each kind of input. */
import { assert, assertEquals, assertLess, assertMatch, assertStringIncludes } from "@std/assert";
import { pathToFileURL } from "node:url";
import { type Files, saved, sharedFile } from "../../logs/recorded_runs.ts";
import { storm, TimedCluster } from "../../logs/timed_runs.ts";
import { shrunk } from "../../debugger/shrink/shrunk_logs.ts";
import { tempDirectory } from "../../support/directory.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { inFolder, ROOT, run } from "./command_line.ts";

const INVARIANTS = new URL("../../../effects/testing/invariants/mod.ts", import.meta.url);

/** Node 2 votes in term 1, loses its disk, and votes again. */
async function lostDisk(): Promise<TimedCluster> {
  const cluster = new TimedCluster(1);
  for (const id of [1, 2]) cluster.start(id);
  await cluster.work(4_000);
  for (const id of [1, 2]) cluster.crash(id);
  cluster.disks.delete(2);
  for (const id of [2, 3]) cluster.start(id);
  await cluster.work(4_000);
  return cluster;
}

async function shrinkWith(files: Files, source: string, ...options: readonly string[]) {
  const folder = tempDirectory();
  Deno.writeTextFileSync(`${folder}/check.ts`, source);
  const args = ["--check", `${folder}/check.ts`, "--out", `${folder}/found`, ...options];
  return { folder, ...await run("shrink", saved(files), ...args) };
}

landingTest("shrink tells the small log, and asks for no test of an operator's mistake", async () => {
  const folder = tempDirectory();
  const { code, out } = await run("shrink", saved((await lostDisk()).filePerNode), "--out", `${folder}/small.jsonl`);
  assertEquals(code, 0);
  assertMatch(out, /line \d+: node 2 restarts as a follower in term 0/);
  assertStringIncludes(out, "violation of Raft");
  assertStringIncludes(out, "an operator's mistake");
  assertEquals(Array.from(Deno.readDirSync(folder), ({ name }) => name), ["small.jsonl"]);
});

releaseTest("shrink asks for no test if one node has other first voters", async () => {
  const cluster = new TimedCluster(1);
  for (const id of [1, 2, 3]) cluster.start(id, id === 3 ? [3] : [1, 2, 3]);
  await cluster.work(4_000);
  assertEquals((await shrunk(cluster.filePerNode, "other voters"))?.test, "none");
});

releaseTest("at its limit of tries, shrink writes its best result", async () => {
  const cluster = await lostDisk();
  const [early, late] = [
    await shrunk(cluster.filePerNode, "3 tries", "--tries", "3"),
    await shrunk(cluster.filePerNode, "all"),
  ];
  assertLess(late!.lines, early!.lines);
  assertLess(early!.lines, cluster.shared.length);
  const { out } = await run("shrink", saved(cluster.filePerNode), "--tries", "3", "--out", `${tempDirectory()}/small`);
  assertStringIncludes(out, "the best result so far");
});

landingTest("shrink never overwrites its input", async () => {
  const logs = saved(sharedFile((await lostDisk()).shared));
  const before = Deno.readTextFileSync(`${logs}/shared.jsonl`);
  assertEquals((await run("shrink", logs, "--out", `${logs}/shared`)).code, 2);
  assertEquals(Deno.readTextFileSync(`${logs}/shared.jsonl`), before);
});

landingTest("shrink keeps the lines of another implementation's log that prove its violation", async () => {
  const lines = Deno.readTextFileSync(`${ROOT}/docs/examples/two_votes.txt`).trimEnd().split("\n");
  const result = await shrunk(new Map([["test.log", [...lines, ...lines.slice(0, 1)].join("\n")]]), "two votes");
  assertEquals([result?.violations[0].rule, result?.test], ["two-votes", "fuzz"]);
  for (const line of result!.text.trimEnd().split("\n")) assert(lines.includes(line), line);
});

landingTest("shrink says what to do with recordings, which have no findings", () =>
  inFolder(async (folder) => {
    const { code, err } = await run("shrink", `${folder}/cut`, "--out", `${folder}/found`);
    assertEquals(code, 2);
    assertMatch(err, /--check.*--with.*export --to log/s);
  }));

for (const check of ["electionSafety", "allChecks"]) {
  releaseTest(`shrink --check ${check} keeps what a restart has lost`, async () => {
    const source = `export { ${check} as default } from "${INVARIANTS}";`;
    const { filePerNode } = await lostDisk();
    const recordings = await shrinkWith(filePerNode, source);
    assertEquals(recordings.code, 0, recordings.err);
    assertMatch(recordings.out, /Recordings: .*found-2\.jsonl.*; test: .*found_test\.ts/);

    const { folder } = await shrinkWith(filePerNode, source, "--to", "log");
    assertMatch((await run("replay", `${folder}/found.jsonl`)).out, /Hint .*: node 2 restarts (empty|in term 0)/);
  });
}

releaseTest("a function of each step may report a violation with another value than a string", async () => {
  const source = 'export default ({ after }) => after.role === "leader" ? new Error("elected") : null;';
  const { code, err, out } = await shrinkWith(sharedFile((await lostDisk()).shared), source);
  assertEquals(code, 0, err);
  assertStringIncludes(out, "Error: elected");
});

releaseTest("shrink --check shortens a run whose literal script cannot be reduced", async () => {
  const { shared } = await storm(3, { correctLines: 1_500, rounds: 1 });
  const check = '({ after }) => after.role === "leader" && after.term >= 3 && after.commit > 3 ? "late" : null';
  const { code, err, out } = await shrinkWith(sharedFile(shared), `export default ${check};`);
  assertEquals(code, 0, err);
  assertLess(Number(/^(\d+) inputs/m.exec(out)?.[1]), 200, out);

  const counting = `export let attempts = 0; export default () => (attempts++, ${check});`;
  const { folder } = await shrinkWith(sharedFile(shared), counting, "--tries", "2000");
  const { attempts } = await import(pathToFileURL(`${folder}/check.ts`).href);
  assertLess(500, attempts);
  // The property is also created a few times outside the search.
  assertLess(attempts, 2_010);
});

landingTest("a property that cannot check anything is a usage error", async () => {
  const files = sharedFile((await lostDisk()).shared);
  for (
    const value of [
      "() => []",
      "() => ({})",
      "() => {}",
      "[]",
      "{ name: 'x' }",
      "(step) => ({ stepped() {} })",
      "(step) => false",
      "async (step) => null",
    ]
  ) {
    const { code, err } = await shrinkWith(files, `export default ${value};`);
    assertEquals(code, 2, value);
    assertStringIncludes(err, "check.ts");
  }
});
