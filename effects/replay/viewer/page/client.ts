// The page's connection to its worker.
import type { FromWorker, Request, WorkerEvent, WorkerResponse } from "../protocol.ts";

class Client {
  readonly #pending = new Map<number, (answer: WorkerResponse) => void>();
  #port: Worker | MessagePort | null = null;
  #nextId = 0;

  /** Starts a new worker. The previous one is discarded with its recordings, and its pending requests are cancelled. */
  start(onEvent: (event: WorkerEvent) => void): void {
    if (this.#port instanceof Worker) this.#port.terminate();
    else this.#port?.close();
    this.#settleAll({ type: "cancelled" });
    this.#port = connect(() => this.#settleAll({ type: "failed", message: "worker.js failed. Reload the page." }));
    this.#port.onmessage = ({ data }: MessageEvent<FromWorker>) => {
      if (data.id === null) return onEvent(data.news);
      this.#pending.get(data.id)?.(data.answer);
      this.#pending.delete(data.id);
    };
  }

  /** Sends a request and resolves with the response. */
  ask(request: Request): Promise<WorkerResponse> {
    const id = ++this.#nextId;
    return new Promise((resolve) => {
      this.#pending.set(id, resolve);
      this.#port?.postMessage({ id, request });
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

export const client: Client = new Client();
