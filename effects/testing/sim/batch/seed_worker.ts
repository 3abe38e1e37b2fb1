// The worker thread of `simulate`. It receives a job, then one seed at a time.
import { isInstance } from "../../../base/realm.ts";
import type { Job, WorkerReply } from "./job.ts";
import { runSeed } from "./run_seed.ts";

/** The worker's global scope, which the project's `lib` setting does not declare. */
interface WorkerPort {
  onmessage: ((event: MessageEvent<Job | number>) => void) | null;
  postMessage(message: WorkerReply): void;
}

function isWorkerPort(scope: object): scope is WorkerPort {
  return "postMessage" in scope && "onmessage" in scope;
}

handleMessages(globalThis);

function handleMessages(port: object): void {
  if (!isWorkerPort(port)) return;
  let job: Job | null = null;
  port.onmessage = async ({ data }) => {
    if (typeof data !== "number") job = data;
    else if (job !== null) port.postMessage(await tryRunSeed(job, data));
  };
}

async function tryRunSeed(job: Job, seed: number): Promise<WorkerReply> {
  try {
    return { type: "Ran", result: await runSeed(job, seed) };
  } catch (error) {
    return { type: "Broken", message: isInstance(error, Error) ? error.stack ?? error.message : String(error) };
  }
}
