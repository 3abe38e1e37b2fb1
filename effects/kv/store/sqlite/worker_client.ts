// The main thread's handle on the SQLite worker.
import { StateCorruption } from "../../../machine/state_machine.ts";
import { WorkerPort } from "../../../base/platform/worker_port.ts";
import { StoreFailure } from "../store.ts";
// The static import puts the worker into the module graph, where caching, vendoring and `deno compile` find it.
import { STORE_WORKER } from "./sqlite_worker.ts";
import type { ResultOf, WorkerReply, WorkerRequest } from "./worker_messages.ts";

/** Sends requests to the worker. Once the worker has failed, every call rejects. */
export class WorkerClient {
  readonly #port = new WorkerPort<WorkerRequest, WorkerReply>(STORE_WORKER, {
    receive: (reply) => this.#receive(reply),
    failed: (error) => this.#fail(`The SQLite worker failed: ${error.message}`),
  });
  /** Calls that await a reply, in request order. */
  readonly #pending: { resolve(result: unknown): void; reject(error: Error): void }[] = [];
  #failure: StoreFailure | null = null;

  /** Whether a call awaits its reply. */
  get isBusy(): boolean {
    return this.#pending.length > 0;
  }

  call<R extends WorkerRequest>(request: R, transfer: ArrayBuffer[] = []): Promise<ResultOf<R["type"]>> {
    if (this.#failure !== null) return Promise.reject(this.#failure);
    this.#port.post(request, transfer);
    return new Promise((resolve, reject) => this.#pending.push({ resolve, reject }));
  }

  /** Stops the worker immediately and rejects pending calls. */
  terminate(): void {
    this.#port.terminate();
    this.#fail("The store is closed.");
  }

  #receive(reply: WorkerReply): void {
    if (reply.type === "Done") this.#pending.shift()?.resolve(reply.result);
    else if (reply.type === "Corrupt") this.#pending.shift()?.reject(new StateCorruption(reply.message));
    else this.#fail(reply.message);
  }

  #fail(message: string): void {
    this.#failure ??= new StoreFailure(message);
    for (const { reject } of this.#pending.splice(0)) reject(this.#failure);
  }
}
