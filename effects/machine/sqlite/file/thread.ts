// The main thread's handle on a worker that runs `Jobs`.
import { type WorkerListener, WorkerPort } from "../../../base/platform/worker_port.ts";
import { processEnvironments, WorkerProcess } from "../../../base/platform/worker_process.ts";
import { reasonOf } from "../../../base/reason.ts";
import { WorkerCalls } from "../../sqlite_file/worker_calls.ts";
import { StateCorruption } from "../../state_machine.ts";
import { StoreFailure } from "../../store_failure.ts";
import { SqlError } from "../sql/errors.ts";
import type { Jobs } from "./jobs.ts";
// The static import puts the worker into the module graph, where caching, vendoring and `deno compile` find it.
import { type JobReply, type JobRequest, MACHINE_WORKER } from "./machine_worker.ts";

/** The worker starts with the first job. It is a thread of this process, unless `preferProcess` has started another. */
export class Thread {
  /** Why `preferProcess` could not start a process. */
  whyNoProcess: string | null = null;
  #port: WorkerPort<JobRequest, JobReply> | WorkerProcess<JobRequest, JobReply> | null = null;
  #calls = new WorkerCalls();
  /** Resolves when the worker has failed, which for a process includes any end. */
  #failed: Promise<void> = Promise.resolve();

  get isProcess(): boolean {
    return this.#port instanceof WorkerProcess;
  }

  get isUsable(): boolean {
    return this.#calls.failure === null;
  }

  /** Starts the worker, in a process of its own if possible. Resolves when it is ready for jobs. */
  async preferProcess(): Promise<void> {
    if (this.#port !== null) return;
    try {
      for (const env of processEnvironments()) {
        this.#port = new WorkerProcess(MACHINE_WORKER, this.#newListener(), env);
        const isReady = await this.run("close").then(() => true, () => false);
        this.whyNoProcess = isReady ? null : `no process could load ${MACHINE_WORKER.url}`;
        if (isReady) return;
        this.#port = null;
        this.#calls = new WorkerCalls();
      }
    } catch (error) {
      this.whyNoProcess = reasonOf(error);
    }
    await this.run("close");
  }

  run<Name extends keyof Jobs>(
    name: Name,
    ...parameters: Parameters<Jobs[Name]>
  ): Promise<Awaited<ReturnType<Jobs[Name]>>> {
    return this.#calls.add(() => {
      this.#port ??= new WorkerPort(MACHINE_WORKER, this.#newListener());
      this.#port.post({ name, parameters });
    });
  }

  /** Ends the worker: a process at once, and a thread after its pending jobs. Never rejects. */
  async end(): Promise<void> {
    if (this.isProcess) {
      this.#port?.terminate();
      await this.#failed;
    } else if (this.#port !== null) {
      await this.run("close").catch(() => {});
      this.#port.terminate();
    }
    this.#calls.failAll("The database is closed.");
  }

  #newListener(): WorkerListener<JobReply> {
    const failed = Promise.withResolvers<void>();
    this.#failed = failed.promise;
    return {
      receive: (reply) => this.#receive(reply),
      failed: (error) => {
        this.#calls.failAll(`The SQLite worker has failed: ${error.message}`);
        failed.resolve();
      },
    };
  }

  #receive(reply: JobReply): void {
    if (reply.type === "Done") this.#calls.resolveNext(reply.result);
    else this.#calls.rejectNext(errorOf(reply));
  }
}

/** Rebuilds the worker's error, whose class does not survive `postMessage`. */
function errorOf(reply: Exclude<JobReply, { type: "Done" }>): Error {
  switch (reply.type) {
    case "SqlError":
      return new SqlError(reply.code, reply.message);
    case "Corrupt":
      return new StateCorruption(reply.message);
    case "Failed":
      return new StoreFailure(reply.message);
  }
}
