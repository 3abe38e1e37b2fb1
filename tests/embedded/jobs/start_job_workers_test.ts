// `startJob` in real processes and threads.
import { assert, assertEquals, assertGreater } from "@std/assert";
import { existsSync } from "node:fs";
import { tempDirectory } from "../../support/directory.ts";
import { releaseTest } from "../../support/tiers.ts";
import { freeAddresses } from "../../support/ports.ts";
import { runProcess } from "../../support/process.ts";
import { JobWorkers } from "./job_workers.ts";
import { bundled, RUNTIMES, testInRuntimes } from "../replicate/runtimes.ts";

function assertRisingFences(workers: JobWorkers, count: number): void {
  const fences = workers.events("run").map(({ value }) => value);
  assertEquals(fences.length, count);
  assert(fences.every((fence, i) => i === 0 || fence > fences[i - 1]), `${fences}`);
}

testInRuntimes("startJob: processes take over quietly after a kill and a close", async (runtime) => {
  await using workers = new JobWorkers(runtime);
  await Promise.all([1, 2, 3, 4].map(() => workers.start({ local: "reports" })));
  const first = await workers.event("run", 0);
  assertEquals(await [...workers.running].find((worker) => worker !== first.worker)?.close(), 0);
  const killedAt = Date.now();
  await first.worker.kill();
  const second = await workers.event("run", 1);
  assertEquals(await second.worker.close(), 0);
  const third = await workers.event("run", 2);
  assert(second.at >= killedAt && third.at >= workers.events("abort")[0].at, "two runs overlap");
  assertRisingFences(workers, 3);
  assertEquals(workers.stderr, "");
});

testInRuntimes("startJob: a thread takes over from a terminated one", async (runtime) => {
  await using workers = new JobWorkers(runtime);
  const process = await workers.start({ local: "reports", threads: 3 });
  await workers.event("ready", 3);
  for (const index of [0, 1]) {
    const { thread } = await workers.event("run", index);
    const terminatedAt = Date.now();
    await process.send(`terminate ${thread}`);
    assert((await workers.event("run", index + 1)).at >= terminatedAt, "two runs overlap");
  }
  assertRisingFences(workers, 3);
  assertEquals(workers.stderr, "");
});

for (const ephemeralMember of [false, true]) {
  const members = ephemeralMember ? "ephemeral members" : "members";
  testInRuntimes(`startJob: standbys replace all ${members} of a cluster`, async (runtime) => {
    await using workers = new JobWorkers(runtime);
    const cluster = freeAddresses(3);
    const startAll = () => Promise.all(cluster.map((address) => workers.start({ address, cluster, ephemeralMember })));
    const holders = await startAll();
    const first = await workers.event("run", 0);
    const standbys = await startAll();
    await first.worker.kill();
    await workers.event("run", 1);
    for (const holder of holders) if (holder !== first.worker) assertEquals(await holder.close(), 0);
    let index = 1;
    while (!standbys.includes((await workers.event("run", index)).worker)) index++;
    assertGreater(workers.events("run")[index].value, first.value);
    // A leader warns if it loses its majority, because one holder closes before the standby of another has connected.
    assertEquals(
      workers.stderr.replaceAll(/^warn .* aborted because connections to other voters closed.*\n/gm, ""),
      "",
    );
  }, [ephemeralMember ? "node" : "deno"]);
}

testInRuntimes("startJob: peers do not keep a worker of node:cluster from disconnecting", async (runtime) => {
  const args = [await bundled("cluster_primary", import.meta.url), ...freeAddresses(2)];
  const { stderr, stdout } = await runProcess(runtime, args, { cwd: tempDirectory() });
  assertEquals(stdout, "closed\nclosed\n", stderr);
}, ["node", "bun"]);

releaseTest("Git ignores the default directory of runOnLeader, but not a dataDir", async () => {
  const cwd = tempDirectory();
  const [command, ...args] = [...RUNTIMES.deno(), await bundled("job_worker", import.meta.url)];
  for (const dataDir of [undefined, "own"]) {
    const options = JSON.stringify({ cluster: ["127.0.0.1:0"], dataDir, entry: "runOnLeader", id: 1 });
    const { code, stderr } = await runProcess(command, [...args, options], { cwd });
    assertEquals(code, 0, stderr);
  }
  assertEquals(["raftfold-data/job-1-0", "own"].map((path) => existsSync(`${cwd}/${path}/.gitignore`)), [true, false]);
});
