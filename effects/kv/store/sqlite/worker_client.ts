// The main thread's handle on the SQLite worker.
import { StateCorruption } from "../../../runtime/node/state_machine.ts";
import { StoreFailure } from "../store.ts";
import { startWorker } from "./start_worker.ts";
import type { ResultOf, WorkerReply, WorkerRequest } from "./worker_messages.ts";

/** Sends requests to the worker. Once the worker has failed, every call rejects. */
export class WorkerClient {
  readonly #terminate: () => void;
  readonly #port: MessagePort;
  /** Calls that await a reply, in request order. */
  readonly #pending: { resolve(result: unknown): void; reject(error: Error): void }[] = [];
  #failure: StoreFailure | null = null;

  constructor() {
    const { port1, port2 } = new MessageChannel();
    this.#port = port1;
    // With `on("message")`, Deno would search every received byte for ports.
    this.#port.onmessage = ({ data }: MessageEvent<WorkerReply>) => this.#receive(data);
    this.#terminate = startWorker(port2, (error) => this.#fail(`The SQLite worker failed: ${error.message}`));
  }

  call<R extends WorkerRequest>(request: R, transfer: ArrayBuffer[] = []): Promise<ResultOf<R["type"]>> {
    if (this.#failure !== null) return Promise.reject(this.#failure);
    this.#port.postMessage(request, transfer);
    return new Promise((resolve, reject) => this.#pending.push({ resolve, reject }));
  }

  /** Stops the worker immediately and rejects pending calls. */
  terminate(): void {
    this.#terminate();
    this.#port.close();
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
