// The page's connection to its worker.
import type { FromWorker, Request, WorkerEvent, WorkerResponse } from "../protocol.ts";

/** One worker, with the recordings that it has opened. */
export class Connection {
  /** Receives the worker's notifications. */
  onEvent: (event: WorkerEvent) => void = () => {};
  readonly #pending = new Map<number, (answer: WorkerResponse) => void>();
  readonly #port: Worker | MessagePort;
  #nextId = 0;

  constructor() {
    this.#port = connect(() => this.#settleAll({ type: "failed", message: "worker.js failed. Reload the page." }));
    this.#port.onmessage = ({ data }: MessageEvent<FromWorker>) => {
      if (data.id === null) return this.onEvent(data.news);
      this.#pending.get(data.id)?.(data.answer);
      this.#pending.delete(data.id);
    };
  }

  /** Discards the worker with its recordings, and cancels its pending requests. */
  close(): void {
    if (this.#port instanceof Worker) this.#port.terminate();
    else this.#port.close();
    this.#settleAll({ type: "cancelled" });
  }

  /** Sends a request and resolves with the response. */
  ask(request: Request): Promise<WorkerResponse> {
    const id = ++this.#nextId;
    return new Promise((resolve) => {
      this.#pending.set(id, resolve);
      this.#port.postMessage({ id, request });
    });
  }

  #settleAll(answer: WorkerResponse): void {
    for (const settle of this.#pending.values()) settle(answer);
    this.#pending.clear();
  }
}

function connect(onerror: () => void): Worker | MessagePort {
  if (location.protocol !== "file:") return Object.assign(new Worker("worker.js"), { onerror });
  // Browsers refuse workers on file: URLs, so the same script runs in the page and finds its port on its element.
  const { port1, port2 } = new MessageChannel();
  document.head.append(Object.assign(document.createElement("script"), { src: "worker.js", port: port2, onerror }));
  return port1;
}

let current: Connection | null = null;

/** The connection whose recordings the page shows. */
export const client = {
  /** Closes the previous connection. */
  use(connection: Connection | null): void {
    current?.close();
    current = connection;
  },
  ask(request: Request): Promise<WorkerResponse> {
    return current?.ask(request) ?? Promise.resolve({ type: "cancelled" });
  },
  /** Like `ask`, but throws unless the response has this type. */
  async expect<Type extends WorkerResponse["type"]>(type: Type, request: Request): Promise<ResponseOf<Type>> {
    const answer = await this.ask(request);
    if (isOfType(answer, type)) return answer;
    throw answer.type === "failed" ? new Error(answer.message) : new Cancelled();
  },
};

/** The page has opened other recordings before the response arrived. */
export class Cancelled extends Error {}

type ResponseOf<Type> = Extract<WorkerResponse, { readonly type: Type }>;

function isOfType<Type>(answer: WorkerResponse, type: Type): answer is ResponseOf<Type> {
  return answer.type === type;
}
