// What start-job.md, replicate.md and operations.md of 0.9.0 added about jobs and their directories.
import assert from "node:assert/strict";
import { cpSync, readFileSync, rmSync } from "node:fs";
import process from "node:process";
import { fileURLToPath } from "node:url";
import * as raft from "../../../../mod.ts";
import { aborted, assertRising, type Machine, machineProgram, program, right } from "./world.ts";

const untilAborted = (signal: AbortSignal) => new Promise((resolve) => signal.addEventListener("abort", resolve));

function local(m: Machine): raft.StartJobOptions {
  m.slowDown();
  return { local: "reports", dataDir: m.path("jobs"), logger: m.logger(1) };
}

program("close waits for a store's run for jobGraceMs, and the run can save meanwhile", async (w) => {
  await w.three(async (run) => {
    if (w.runs.length > 1) return;
    await aborted(run);
    await w.sleep(15_000);
    await run.store.dispatch("saved");
  }, () => ({ electionMs: 1_000, jobGraceMs: 20_000 }));
  const { id } = await w.run(1);
  await w.takes(15_000, 20_000, () => w.stores[id].close());
  assert.deepEqual([(await w.run(2)).firstState, w.errors()], [["saved"], []]);
});

// The last value is a program's own field, which is logged and ignored.
for (const [jobGraceMs, waitMs] of [[undefined, 5_000], [800, 800], [20_000, 20_000], ["own", 5_000]] as const) {
  program(`with a jobGraceMs of ${jobGraceMs}, runOnLeader gives up on a run after ${waitMs} ms`, async (w) => {
    let hasStarted = false;
    const options = { ...w.member(1, 1), jobGraceMs };
    const member = await w.own(raft.runOnLeader(options, () => (hasStarted = true, w.sleep(60_000))));
    await w.until(() => hasStarted);
    assert.equal(w.errors().length, jobGraceMs === "own" ? 1 : 0);
    await w.takes(waitMs, waitMs + 500, () => member.close());
    assert.equal(w.errors().length, jobGraceMs === "own" ? 2 : 1);
  });
}

machineProgram("the status of a local job has its name and its process", async (m) => {
  const job = await m.own(raft.startJob(local(m), untilAborted));
  await m.until(() => job.node?.status().job?.state === "running");
  assert.deepEqual(job.node?.status().job?.local, { name: "reports", pid: process.pid });
});

machineProgram(
  "a different job for the same directory is logged, and waits beyond jobGraceMs for the run",
  async (m) => {
    const events: string[] = [];
    const options = { ...local(m), jobGraceMs: 50 };
    await m.own(raft.startJob(options, async function sendMail(signal) {
      events.push("mail starts");
      await untilAborted(signal);
      await m.sleep(500);
      events.push("mail returns");
    }));
    await m.until(() => events.length === 1);
    const second = raft.startJob(options, function sendReports() {
      events.push("reports start");
    });
    assert.equal(m.errors().length, 1);
    await m.own(second);
    await m.until(() => events.length === 3);
    assert.deepEqual(events, ["mail starts", "mail returns", "reports start"]);
  },
);

machineProgram("the fence of a local job does not fall when an older directory returns", async (m) => {
  const fences: number[] = [];
  async function runOnce(): Promise<void> {
    const count = fences.length;
    const job = await m.own(raft.startJob(local(m), (_, fence) => fences.push(fence)));
    await m.until(() => fences.length > count);
    await m.wait(job.close());
  }
  await runOnce();
  cpSync(m.path("jobs"), m.path("older"), { recursive: true });
  await runOnce();
  rmSync(m.path("jobs"), { recursive: true });
  cpSync(m.path("older"), m.path("jobs"), { recursive: true });
  await runOnce();
  assertRising(fences);
});

machineProgram("a node whose directory is deleted raises an alarm, keeps serving, and can be backed up", async (m) => {
  const store = await m.store(1, undefined, { ...m.onDisk(1), monitor: m.http(1) }, 1);
  await m.wait(store.dispatch("milk"));
  const metrics = async (): Promise<string> => (await m.get(1, "/metrics")).text;
  assert.match(await metrics(), /^raftfold_directory_deleted\S* 0$/m);
  rmSync(m.path(1), { recursive: true });
  await m.eventually(async () => assert.match(await metrics(), /^raftfold_directory_deleted\S* 1$/m));
  await m.until(() => m.errors().some((text) => text.includes("DirectoryDeleted")));
  assert.deepEqual(await m.wait(store.read()), ["milk"]);
  await m.wait(Promise.resolve(right(await m.wait(store.node.backup())).close()));
});

machineProgram("Git ignores a new default directory of runOnLeader", async (m) => {
  const root = new URL("../../../../", import.meta.url);
  const source = `const { runOnLeader } = await import("${new URL("mod.ts", root)}");
    await (await runOnLeader({ id: 1, cluster: ["${m.peer(1)}"] }, () => {})).close();`;
  const args = ["eval", "-q", `--config=${fileURLToPath(new URL("deno.json", root))}`, source];
  const { code } = await new Deno.Command(Deno.execPath(), { args, cwd: m.directory, stderr: "inherit" }).output();
  assert.equal(code, 0);
  assert.equal(readFileSync(m.path(`raftfold-data/job-1-${m.peer(1).split(":")[1]}/.gitignore`), "utf8"), "*\n");
});
