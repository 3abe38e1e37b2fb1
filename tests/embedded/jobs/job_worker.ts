// An application's worker, for the tests and the benchmark of `startJob`. It prints an event per line, and obeys the
// commands on its standard input.
import process from "node:process";
import { createInterface } from "node:readline";
import { isMainThread, parentPort, threadId, Worker, workerData } from "node:worker_threads";
import { runOnLeader, startJob } from "../../../mod.ts";

export interface WorkerEvent {
  readonly type: "ready" | "run" | "abort" | "cpu";
  /** The fence of a run, or the CPU time in microseconds. */
  readonly value: number;
  /** Unix milliseconds. */
  readonly at: number;
  readonly thread: number;
}

const { entry = "startJob", threads = 0, ...options } = isMainThread ? JSON.parse(process.argv[2]) : workerData;

function report(type: WorkerEvent["type"], value = 0): void {
  const line = JSON.stringify({ type, value, at: Date.now(), thread: threadId });
  if (isMainThread) console.log(line);
  else parentPort?.postMessage(line);
}

function work(signal: AbortSignal, fence: number): void {
  report("run", fence);
  signal.addEventListener("abort", () => report("abort", fence));
}

const workers = Array.from(
  { length: threads },
  () => new Worker(new URL(import.meta.url), { workerData: options }).on("message", console.log),
);
const job = threads > 0 || entry === "none"
  ? undefined
  : (entry === "startJob" ? startJob : runOnLeader)(options, work);
report("ready");

if (isMainThread) {
  for await (const line of createInterface({ input: process.stdin })) {
    const [command, thread] = line.split(" ");
    if (command === "cpu") report("cpu", Object.values(process.cpuUsage()).reduce((sum, part) => sum + part));
    if (command === "terminate") void workers.find(({ threadId }) => threadId === Number(thread))?.terminate();
  }
  await Promise.all([(await job)?.close(), ...workers.map((worker) => worker.terminate())]);
}
