/**
 * Calls the worker of a SQLite store from the main thread.
 *
 * @module
 */
import type { Bytes } from "../../../../core/entry.ts";
import type { Restored } from "../../../runtime/node/state_machine.ts";
import { StoreFailure } from "../store.ts";
import type { DatabaseStatus, Opened, WorkerReply, WorkerRequest } from "./worker_messages.ts";
import { startWorker } from "./start_worker.ts";

interface Call {
  readonly resolve: (reply: WorkerReply) => void;
  readonly reject: (failure: StoreFailure) => void;
}

/** A worker. When it has failed, every call rejects. */
export class WorkerClient {
  readonly #terminate: () => void;
  readonly #port: MessagePort;
  /** Those that wait for their reply; replies come in the order of the requests. */
  #calls: Call[] = [];
  #failure: StoreFailure | null = null;

  constructor() {
    const { port1, port2 } = new MessageChannel();
    this.#port = port1;
    // Not `on("message")`: there, Deno looks for ports in every byte that arrives.
    this.#port.onmessage = ({ data }: MessageEvent<WorkerReply>) => this.#take(data);
    this.#terminate = startWorker(port2, (error) => {
      this.#fail(new StoreFailure(`The worker of the store has failed: ${error.message}`));
    });
  }

  /** Opens the newest database of a folder. */
  async open(folder: string): Promise<Opened> {
    return opened(await this.#call({ type: "Open", folder }));
  }

  /** Puts the new database in the place of the old one. */
  async endLoad(at: Restored): Promise<Opened> {
    return opened(await this.#call({ type: "EndLoad", at }));
  }

  /** Asks for something that is replied to with `Done`. */
  async do(request: WorkerRequest, transfer: ArrayBuffer[] = []): Promise<DatabaseStatus> {
    const reply = await this.#call(request, transfer);
    if (reply.type === "Done" && reply.status !== null) return reply.status;
    throw unexpected(reply);
  }

  /** The next chunk of a snapshot; null at its end. */
  async chunk(snapshot: number): Promise<Uint8Array<ArrayBuffer> | null> {
    const reply = await this.#call({ type: "ReadOn", snapshot });
    if (reply.type === "Chunk") return reply.chunk;
    throw unexpected(reply);
  }

  /** The lengths of the values of `keys` in the database; null where there is none. */
  async lengths(family: number, keys: readonly Bytes[]): Promise<readonly (number | null)[]> {
    const reply = await this.#call({ type: "FindLengths", family, keys });
    if (reply.type === "FoundLengths") return reply.lengths;
    throw unexpected(reply);
  }

  /** Has the worker close its database, and ends it. */
  async close(): Promise<void> {
    await this.#call({ type: "Close" });
    this.terminate();
  }

  /** Ends the worker at once. */
  terminate(): void {
    this.#terminate();
    this.#port.close();
    this.#fail(new StoreFailure("The store is closed."));
  }

  #call(request: WorkerRequest, transfer: ArrayBuffer[] = []): Promise<WorkerReply> {
    if (this.#failure !== null) return Promise.reject(this.#failure);
    this.#port.postMessage(request, transfer);
    return new Promise((resolve, reject) => this.#calls.push({ resolve, reject }));
  }

  #take(reply: WorkerReply): void {
    if (reply.type === "Failed") this.#fail(new StoreFailure(reply.message));
    else this.#calls.shift()?.resolve(reply);
  }

  #fail(failure: StoreFailure): void {
    this.#failure ??= failure;
    for (const { reject } of this.#calls.splice(0)) reject(this.#failure);
  }
}

function opened(reply: WorkerReply): Opened {
  if (reply.type === "Opened") return reply;
  throw unexpected(reply);
}

function unexpected({ type }: WorkerReply): StoreFailure {
  return new StoreFailure(`The worker of the store replied ${type}, which does not fit.`);
}
