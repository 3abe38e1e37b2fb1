// The main thread's handle on a worker that runs `Jobs`.
import { WorkerPort } from "../../../base/platform/worker_port.ts";
import { StateCorruption } from "../../state_machine.ts";
import { StoreFailure } from "../../store_failure.ts";
import { SqlError } from "../sql/errors.ts";
import type { Jobs } from "./jobs.ts";
// The static import puts the worker into the module graph, where caching, vendoring and `deno compile` find it.
import { type JobReply, type JobRequest, MACHINE_WORKER } from "./machine_worker.ts";

/** The worker starts with the first job. */
export class Thread {
  #port: WorkerPort<JobRequest, JobReply> | null = null;
  /** In the order of the requests. */
  readonly #pending: { resolve(result: unknown): void; reject(error: Error): void }[] = [];
  #failure: Error | null = null;

  run<Name extends keyof Jobs>(
    name: Name,
    ...parameters: Parameters<Jobs[Name]>
  ): Promise<Awaited<ReturnType<Jobs[Name]>>> {
    return new Promise((resolve, reject) => {
      if (this.#failure !== null) throw this.#failure;
      this.#port ??= new WorkerPort(MACHINE_WORKER, {
        receive: (reply) => this.#receive(reply),
        failed: (error) => this.#fail(`The SQLite worker has failed: ${error.message}`),
      });
      this.#port.post({ name, parameters });
      this.#pending.push({ resolve, reject });
    });
  }

  /** Closes the connection after the pending jobs, and ends the worker. Never rejects. */
  async end(): Promise<void> {
    if (this.#port !== null) await this.run("close").catch(() => {});
    this.#port?.terminate();
    this.#fail("The database is closed.");
  }

  #receive(reply: JobReply): void {
    const pending = this.#pending.shift();
    if (reply.type === "Done") pending?.resolve(reply.result);
    else pending?.reject(errorOf(reply));
  }

  #fail(message: string): void {
    this.#failure ??= new StoreFailure(message);
    for (const { reject } of this.#pending.splice(0)) reject(this.#failure);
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
