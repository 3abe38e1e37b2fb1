// Measures the takeover time and the idle CPU time of `startJob`, with default options.
//
//     deno run -A tests/embedded/replicate/start_job_cost.ts [takeover|idle] [deno|node|bun]…
import { setTimeout as delay } from "node:timers/promises";
import { reserveAddresses } from "../../tools/processes/ports.ts";
import { JobWorkers, type WorkerProcess } from "../jobs/job_workers.ts";
import { type Runtime, RUNTIME_NAMES } from "./runtimes.ts";

const KILLS = 15;
const WARM_UP_MS = 30_000;
const IDLE_MS = 60_000;

function threeMachines(stack: DisposableStack, options: object = {}): readonly object[] {
  const { addresses: cluster, release } = reserveAddresses(3);
  stack.defer(release);
  return cluster.map((address) => ({ ...options, address, cluster }));
}

/** The time from SIGKILL of the worker with the job to the next run, with two workers on each machine. */
async function takeover(runtime: Runtime, machines: readonly object[]): Promise<string> {
  await using workers = new JobWorkers(runtime);
  for (const options of [...machines, ...machines]) await workers.start(options);
  await workers.event("run", 0);
  const times: number[] = [];
  while (times.length < KILLS) {
    await delay(1_000 + 1_000 * Math.random()); // a random phase of the polls and ticks
    const runs = workers.events("run");
    const { worker } = runs[runs.length - 1];
    const killedAt = Date.now();
    await worker.kill();
    times.push((await workers.event("run", runs.length)).at - killedAt);
    await workers.start(worker.options);
  }
  times.sort((a, b) => a - b);
  return `median ${times[KILLS >> 1]} ms, maximum ${times.at(-1)} ms`;
}

/** Prints the mean CPU time of each kind of process. All run side by side. */
async function idle(runtime: Runtime): Promise<void> {
  using ports = new DisposableStack();
  await using workers = new JobWorkers(runtime);
  const start = (all: readonly object[]): Promise<WorkerProcess[]> => Promise.all(all.map((one) => workers.start(one)));
  const holder = await start([{ local: "idle" }]);
  await workers.event("run", 0);
  const kinds = {
    "no job": await start([{ entry: "none" }]),
    "standby": await start([{ local: "idle" }]),
    "local holder": holder,
    "member of three": await start(threeMachines(ports)),
    "runOnLeader, member of three": await start(threeMachines(ports, { entry: "runOnLeader" })),
  };
  await workers.event("run", 2);
  for (const ms of [WARM_UP_MS, IDLE_MS]) {
    await delay(ms);
    for (const worker of workers.running) await worker.send("cpu");
  }
  for (const [kind, processes] of Object.entries(kinds)) {
    let percent = 0;
    for (const worker of processes) {
      const [from, to] = [await workers.event("cpu", 0, worker), await workers.event("cpu", 1, worker)];
      percent += (to.value - from.value) / (to.at - from.at) / 10 / processes.length;
    }
    console.log(`${runtime}, idle, ${kind}: ${percent.toFixed(3)} % of a core`);
  }
}

function selected<Name extends string>(names: readonly Name[]): readonly Name[] {
  const named = names.filter((name) => Deno.args.includes(name));
  return named.length > 0 ? named : names;
}

const parts = selected(["takeover", "idle"]);
for (const runtime of parts.includes("takeover") ? selected(RUNTIME_NAMES) : []) {
  using ports = new DisposableStack();
  console.log(`${runtime}, takeover, local: ${await takeover(runtime, [{ local: "takeover" }])}`);
  console.log(`${runtime}, takeover, three machines: ${await takeover(runtime, threeMachines(ports))}`);
}
if (parts.includes("idle")) await Promise.all(selected(RUNTIME_NAMES).map(idle));
