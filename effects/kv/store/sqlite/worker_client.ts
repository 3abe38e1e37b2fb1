// The main thread's handle on the SQLite worker.
import { StateCorruption } from "../../../machine/state_machine.ts";
import { WorkerPort } from "../../../base/platform/worker_port.ts";
import { WorkerCalls } from "../../../machine/sqlite_file/worker_calls.ts";
// The static import puts the worker into the module graph, where caching, vendoring and `deno compile` find it.
import { STORE_WORKER } from "./sqlite_worker.ts";
import type { ResultOf, WorkerReply, WorkerRequest } from "./worker_messages.ts";

/** Sends requests to the worker. Once the worker has failed, every call rejects. */
export class WorkerClient {
  readonly #port = new WorkerPort<WorkerRequest, WorkerReply>(STORE_WORKER, {
    receive: (reply) => this.#receive(reply),
    failed: (error) => this.#calls.failAll(`The SQLite worker failed: ${error.message}`),
  });
  readonly #calls = new WorkerCalls();

  /** Whether a call awaits its reply. */
  get isBusy(): boolean {
    return this.#calls.isBusy;
  }

  call<R extends WorkerRequest>(request: R, transfer: ArrayBuffer[] = []): Promise<ResultOf<R["type"]>> {
    return this.#calls.add(() => this.#port.post(request, transfer));
  }

  /** Stops the worker immediately and rejects pending calls. */
  terminate(): void {
    this.#port.terminate();
    this.#calls.failAll("The store is closed.");
  }

  #receive(reply: WorkerReply): void {
    if (reply.type === "Done") this.#calls.resolveNext(reply.result);
    else if (reply.type === "Corrupt") this.#calls.rejectNext(new StateCorruption(reply.message));
    else this.#calls.failAll(reply.message);
  }
}
