/**
 * The worker threads of a machine in SQLite, and the processes of its reports.
 *
 * An application that is bundled should also bundle this module to `machine_worker.js` in the same directory.
 *
 * @module
 */
import { serveIfWorker } from "../../../base/platform/worker_port.ts";
import { type ProcessModule, serveIfChild } from "../../../base/platform/worker_process.ts";
import { StateCorruption } from "../../state_machine.ts";
import { localFailure, SqlError } from "../sql/errors.ts";
import { Jobs } from "./jobs.ts";

/** @internal */
export interface JobRequest {
  readonly name: keyof Jobs;
  readonly parameters: readonly unknown[];
}

/** @internal */
export type JobReply =
  | { readonly type: "Done"; readonly result: unknown }
  | { readonly type: "SqlError"; readonly code: string; readonly message: string }
  | { readonly type: "Corrupt" | "Failed"; readonly message: string };

/** @internal */
export const MACHINE_WORKER: ProcessModule = {
  entryPoint: "sqlite/worker",
  name: "machine_worker",
  url: import.meta.url,
  serveAt,
  warning:
    "The machine in SQLite runs checkpoints, migrations and reports on the main thread, which can cause elections, " +
    'because this bundle has no worker. Bundle "@raftfold/raftfold/sqlite/worker" to machine_worker.js in the same directory.',
};

/** Runs one job at a time, in the order of the requests. */
function serveAt(port: MessagePort): () => void {
  const jobs = new Jobs();
  let last = Promise.resolve();
  port.onmessage = ({ data }: MessageEvent<JobRequest>) => {
    last = last.then(async () => port.postMessage(await attempt(jobs, data)));
  };
  return () => jobs.end();
}

async function attempt(jobs: Jobs, { name, parameters }: JobRequest): Promise<JobReply> {
  try {
    return { type: "Done", result: await Reflect.apply(jobs[name], jobs, parameters) };
  } catch (error) {
    if (error instanceof SqlError) return { type: "SqlError", code: error.code, message: error.message };
    const failure = localFailure(error);
    return { type: failure instanceof StateCorruption ? "Corrupt" : "Failed", message: failure.message };
  }
}

serveIfWorker(MACHINE_WORKER);
serveIfChild(MACHINE_WORKER);
