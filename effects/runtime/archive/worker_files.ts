// Open files whose calls never block the event loop. Deno writes to a `FileHandle`, and closes any descriptor, on the calling
// thread, so there a worker holds the files. Node and Bun use their thread pools.
import fs from "node:fs";
import { type Transferable, Worker } from "node:worker_threads";
import type { Bytes } from "../../../core/entry.ts";

/** The part of a `FileHandle` that an archive uses. */
export interface VolumeFile {
  /** Missing if a worker holds the file. */
  readonly fd?: number;
  read(into: Bytes, offset: number, length: number, at: number): Promise<{ readonly bytesRead: number }>;
  write(bytes: Bytes, offset: number, length: number, at: number): Promise<{ readonly bytesWritten: number }>;
  stat(): Promise<{ readonly size: number }>;
  datasync(): Promise<void>;
  sync(): Promise<void>;
  close(): Promise<void>;
}

/** Opens files, as `fs.promises` does. */
export interface FileOpener {
  open(path: string, flags: "r" | "w", mode?: number): Promise<VolumeFile>;
}

/** The worker is text, so that a bundled program needs no further file. Its calls may overlap. */
const WORKER_SOURCE = `
import fs from "node:fs";
import { workerData } from "node:worker_threads";
const files = new Map();
const calls = {
  readdir: (path) => fs.promises.readdir(path),
  open: async (id, path, flags, mode) => void files.set(id, await fs.promises.open(path, flags, mode)),
  async read(id, length, at) {
    const { buffer, bytesRead } = await files.get(id).read(new Uint8Array(length), 0, length, at);
    return buffer.subarray(0, bytesRead);
  },
  write: async (id, bytes, at) => (await files.get(id).write(bytes, 0, bytes.length, at)).bytesWritten,
  size: async (id) => (await files.get(id).stat()).size,
  datasync: (id) => files.get(id).datasync(),
  sync: (id) => files.get(id).sync(),
  close: (id) => files.get(id).close().finally(() => files.delete(id)),
};
workerData.port.onmessage = async ({ data: { name, number, parameters } }) => {
  try {
    const result = await calls[name](...parameters);
    workerData.port.postMessage({ number, result }, result?.buffer ? [result.buffer] : []);
  } catch (error) {
    workerData.port.postMessage({ number, error: { code: error.code, message: error.message, name: error.name } });
  }
};`;

interface Reply {
  readonly number: number;
  readonly result?: unknown;
  readonly error?: { readonly code?: string; readonly message: string; readonly name: string };
}

export class WorkerFiles implements FileOpener {
  #connection: Connection | null = null;
  #isClosed = false;

  async open(path: string, flags: "r" | "w", mode?: number): Promise<VolumeFile> {
    if (!("Deno" in globalThis)) return await fs.promises.open(path, flags, mode);
    const connection = this.#connect();
    const id = connection.nextNumber();
    await connection.call("open", [id, path, flags, mode]);
    return {
      async read(into, offset, length, at) {
        const bytes = await connection.call<Bytes>("read", [id, length, at]);
        into.set(bytes, offset);
        return { bytesRead: bytes.length };
      },
      async write(bytes, offset, length, at) {
        const copy = new Uint8Array(bytes.subarray(offset, offset + length));
        return { bytesWritten: await connection.call<number>("write", [id, copy, at], [copy.buffer]) };
      },
      stat: async () => ({ size: await connection.call<number>("size", [id]) }),
      datasync: () => connection.call("datasync", [id]),
      sync: () => connection.call("sync", [id]),
      close: () => connection.call("close", [id]),
    };
  }

  async readdir(path: string): Promise<readonly string[]> {
    return await ("Deno" in globalThis ? this.#connect().call<string[]>("readdir", [path]) : fs.promises.readdir(path));
  }

  /** Ends the worker. Calls in flight fail. */
  close(): void {
    this.#isClosed = true;
    this.#connection?.end(new Error("The archive is closed."));
  }

  #connect(): Connection {
    if (this.#isClosed) throw new Error("The archive is closed.");
    if (this.#connection === null || this.#connection.failure !== null) this.#connection = new Connection();
    return this.#connection;
  }
}

/** One worker, and the calls that it has yet to answer. */
class Connection {
  /** Why the worker has ended, or null. */
  failure: Error | null = null;
  readonly #worker: Worker;
  readonly #port: MessagePort;
  readonly #pending = new Map<number, PromiseWithResolvers<unknown>>();
  #count = 0;

  constructor() {
    const { port1, port2: port } = new MessageChannel();
    this.#port = port1;
    port1.onmessage = ({ data: { error, number, result } }: MessageEvent<Reply>) => {
      if (error === undefined) this.#pending.get(number)?.resolve(result);
      else this.#pending.get(number)?.reject(Object.assign(new Error(error.message), error));
      this.#pending.delete(number);
    };
    this.#worker = new Worker(new URL(`data:text/javascript,${encodeURIComponent(WORKER_SOURCE)}`), {
      env: {}, // Deno would prompt for a copy of the environment.
      workerData: { port },
      transferList: [port as Transferable & MessagePort], // Node's types do not accept the web's MessagePort.
    });
    this.#worker.on("error", (error: Error) => this.end(error));
  }

  nextNumber(): number {
    return ++this.#count;
  }

  call<Result = void>(name: string, parameters: readonly unknown[], transfer: ArrayBuffer[] = []): Promise<Result> {
    if (this.failure !== null) return Promise.reject(this.failure);
    const number = this.nextNumber();
    const reply = Promise.withResolvers<unknown>();
    this.#pending.set(number, reply);
    this.#port.postMessage({ name, number, parameters }, transfer);
    return reply.promise as Promise<Result>;
  }

  end(failure: Error): void {
    this.failure ??= failure;
    for (const { reject } of this.#pending.values()) reject(failure);
    this.#pending.clear();
    void this.#worker.terminate();
    this.#port.close();
  }
}
