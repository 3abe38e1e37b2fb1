/**
 * The page's side of its worker: sends requests, and receives answers and news.
 *
 * @module
 */
import type { Answer, FromWorker, Request, WorkerEvent } from "../protocol.ts";

/** The worker, as the page knows it. */
class Client {
  /** Is called with the news of the worker. */
  onEvent: (news: WorkerEvent) => void = () => {};
  readonly #worker = new Worker("worker.js", { type: "module" });
  readonly #waiting = new Map<number, (answer: Answer) => void>();
  #asked = 0;

  constructor() {
    this.#worker.onmessage = ({ data }: MessageEvent<FromWorker>) => {
      if (data.id === null) return this.onEvent(data.news);
      const settle = this.#waiting.get(data.id);
      this.#waiting.delete(data.id);
      settle?.(data.answer);
    };
    this.#worker.onerror = ({ message }) => {
      for (const settle of this.#waiting.values()) settle({ type: "failed", message });
      this.#waiting.clear();
    };
  }

  /** Asks, and resolves with the answer. */
  ask(request: Request): Promise<Answer> {
    const id = ++this.#asked;
    return new Promise((resolve) => {
      this.#waiting.set(id, resolve);
      this.#worker.postMessage({ id, request });
    });
  }
}

/** The worker of this page. */
export const client: Client = new Client();
