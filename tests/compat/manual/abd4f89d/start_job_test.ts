// What start-job.md of 0.8.0 says. The programs run in real time, because workers share no simulated clock.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { createInterface } from "node:readline";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import * as raft from "../../../../mod.ts";
import { assertRising, fail, IDS, type Machine, machineProgram, occupy } from "./world.ts";

const pathOf = (path: string): string => fileURLToPath(new URL(path, import.meta.url));

const assertExists = (path: string): void => assert(existsSync(path), `${path} does not exist.`);

interface Run {
  readonly signal: AbortSignal;
  readonly fence: number;
}

async function start(m: Machine, options: raft.StartJobOptions, work: (count: number) => void = () => {}) {
  m.slowDown();
  const runs: Run[] = [];
  const job = raft.startJob({ logger: m.logger(1), ...options }, (signal, fence) => work(runs.push({ signal, fence })));
  return { job: await m.own(job), runs };
}

const local = (m: Machine, name = "reports"): raft.StartJobOptions => ({ local: name, dataDir: m.path("jobs") });

/** Starts a worker process in the machine's directory, and waits until it has called `startJob`. */
async function worker(m: Machine, options: raft.StartJobOptions) {
  m.slowDown();
  const args = ["run", "-Aq", `--config=${pathOf("../../../../deno.json")}`, pathOf("worker.ts")];
  const child = spawn(Deno.execPath(), [...args, JSON.stringify(options)], { cwd: m.directory });
  const [exited, lines] = [once(child, "close"), [] as { fence?: number }[]];
  createInterface({ input: child.stdout }).on("line", (line) => lines.push(JSON.parse(line)));
  const handle = await m.own({
    fences: (): number[] => lines.flatMap(({ fence }) => fence ?? []),
    stop: () => (child.stdin.end(), exited),
    close: () => (child.kill("SIGKILL"), exited),
  });
  await m.until(() => lines.length > 0);
  return handle;
}

machineProgram("startJob returns a handle at once, runs the job, and close aborts it", async (m) => {
  const { job, runs } = await start(m, local(m));
  await m.until(() => runs.length === 1 && job.isLeader && job.node !== undefined);
  assertExists(m.path("jobs/local-reports/.gitignore"));
  await m.wait(job.close());
  assert.deepEqual([await job.stopped, runs[0].signal.aborted, job.isLeader], [undefined, true, false]);
});

machineProgram("close cancels a pending start", async (m) => {
  const { job, runs } = await start(m, { cluster: [m.peer(1), m.peer(2)], address: m.peer(1), dataDir: m.path(1) });
  await m.wait(job.close());
  assert.deepEqual([await job.stopped, job.node, runs], [undefined, undefined, []]);
});

Deno.test("0.8.0: an invalid option of startJob throws a StartFailure", () => {
  const invalid = [{}, { local: "a/b" }, { local: "a".repeat(101) }, { local: "a", cluster: ["127.0.0.1:1"] }];
  for (const options of invalid) {
    assert.throws(() => raft.startJob(options as raft.StartJobOptions, () => {}), raft.StartFailure);
  }
});

machineProgram("a busy port is logged, and rejects stopped", async (m) => {
  using _taken = occupy(m.peer(1));
  const { job } = await start(m, { id: 1, cluster: [m.peer(1)], dataDir: m.path(1) });
  await assert.rejects(m.wait(job.stopped));
  assert.notDeepEqual(m.errors(), []);
});

machineProgram("a local job that throws restarts, and jobs with different names run side by side", async (m) => {
  const failing = await start(m, local(m, "Mail_v1.2-b"), (count) => count > 1 || fail());
  const other = await start(m, local(m));
  await m.until(() => failing.runs.length === 2 && other.runs.length === 1);
  assert.deepEqual([failing.runs[1].signal.aborted, other.runs[0].signal.aborted], [false, false]);
});

machineProgram("a second call for the directory closes the earlier handle first", async (m) => {
  const old = await start(m, local(m));
  await m.until(() => old.runs.length === 1);
  const wasAborted: boolean[] = [];
  const { runs } = await start(m, local(m), () => wasAborted.push(old.runs[0].signal.aborted));
  await m.until(() => runs.length === 1);
  assert.deepEqual([wasAborted, await m.wait(old.job.stopped)], [[true], undefined]);
  assertRising([old.runs[0].fence, runs[0].fence]);
});

machineProgram("a holder whose directory is deleted logs an error and starts over", async (m) => {
  const { runs } = await start(m, local(m));
  await m.until(() => runs.length === 1);
  Deno.removeSync(m.path("jobs"), { recursive: true });
  await m.until(() => runs.length === 2);
  assert.notDeepEqual(m.errors(), []);
  assertRising(runs.map(({ fence }) => fence));
});

machineProgram("one worker runs the job, and a standby takes over when the holder dies or closes", async (m) => {
  const fences: number[] = [];
  let holder = await worker(m, { local: "reports" });
  await m.until(() => holder.fences().length === 1);
  assertExists(m.path(".raftfold/local-reports"));
  for (const end of ["close", "stop"] as const) {
    const standby = await worker(m, { local: "reports" });
    await delay(700);
    assert.deepEqual(standby.fences(), []);
    fences.push(...holder.fences());
    await m.wait(holder[end]());
    await m.until(() => standby.fences().length === 1);
    holder = standby;
  }
  assertRising([...fences, ...holder.fences()]);
});

machineProgram("a cluster's job survives a block, and moves to another member after close", async (m) => {
  const cluster = IDS.map((id) => m.peer(id));
  const members = await Promise.all(IDS.map((id) => start(m, { id, cluster, dataDir: m.path(id) })));
  const running = () => members.filter(({ runs }) => runs.some(({ signal }) => !signal.aborted));
  await m.until(() => running().length === 1 && members.every(({ job }) => job.node?.status().leader));
  const [leader] = running();
  const run = leader.runs.at(-1)!;
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_500);
  await delay(200);
  assert.equal(run.signal.aborted, false);
  await m.wait(leader.job.close());
  await m.until(() => running().length === 1);
  assertRising([run.fence, running()[0].runs.at(-1)!.fence]);
});

machineProgram("a cluster's default directory has the id and the port in its name", async (m) => {
  const holder = await worker(m, { id: 1, cluster: [m.peer(1)] });
  await m.until(() => holder.fences().length === 1);
  assertExists(m.path(`.raftfold/job-1-${m.peer(1).split(":")[1]}/.gitignore`));
});
