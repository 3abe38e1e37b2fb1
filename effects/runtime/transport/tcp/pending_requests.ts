/**
 * Matches responses to pending requests.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../../core/entry.ts";

interface Waiting {
  /** Called if the connection closes before the response. */
  readonly lost: () => void;
  readonly settle: (answer: Option<Bytes>) => void;
}

/** The requests on one connection. Each settles once: by its response, its abort signal or a disconnect. */
export class PendingRequests {
  readonly #waiting = new Map<number, Waiting>();
  #last = 0;

  get size(): number {
    return this.#waiting.size;
  }

  /**
   * Registers a request. `send` transmits it under a new id and returns false on failure. `lost` is called if the
   * connection closes before the response.
   */
  add(signal: AbortSignal, send: (id: number) => boolean, lost: () => void = () => {}): Promise<Option<Bytes>> {
    const id = this.#last + 1;
    if (signal.aborted || !send(id)) return Promise.resolve(O.none);
    this.#last = id;
    return new Promise((resolve) => {
      const abort = () => this.settle(id, O.none);
      signal.addEventListener("abort", abort, { once: true });
      this.#waiting.set(id, {
        lost,
        settle: (answer) => {
          signal.removeEventListener("abort", abort);
          resolve(answer);
        },
      });
    });
  }

  /** Settles a request if it is still pending. Returns false if the id was never issued. */
  settle(id: number, answer: Option<Bytes>): boolean {
    const waiting = this.#waiting.get(id);
    this.#waiting.delete(id);
    waiting?.settle(answer);
    return id > 0 && id <= this.#last;
  }

  /** Settles all pending requests without a response. */
  end(): void {
    for (const [id, { lost }] of [...this.#waiting]) {
      lost();
      this.settle(id, O.none);
    }
  }
}
