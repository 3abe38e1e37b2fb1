// Chooses the async context in which a program's code runs.
//
// Frameworks keep the current user or trace in an `AsyncLocalStorage`. Work that serves many callers would inherit the
// context of whichever one started it, and show it to the callbacks of all others.
import { AsyncResource } from "node:async_hooks";

/** Makes `callback` always run in the current context. */
export function bindContext<Args extends unknown[], Result>(
  callback: (...args: Args) => Result,
): (...args: Args) => Result {
  const resource = new AsyncResource("raftfold");
  return (...args) => resource.runInAsyncScope(() => callback(...args));
}

/** The context of one request, held by a pending promise. In Deno, an `AsyncResource` for each takes microseconds. */
export class CallerContext {
  /** Runs `work` in this context as a microtask. It must have run before the next call. */
  enqueue!: (work: () => void) => void;

  constructor() {
    this.#hold();
  }

  #hold(): void {
    void new Promise<() => void>((resolve) => this.enqueue = resolve).then((work) => {
      this.#hold(); // a request may be retried
      work();
    });
  }
}

/**
 * Calls `step` for each request in its own context until it returns false, and then `finish`. These are consecutive
 * microtasks, so other code may run before the first, but not between them. Rejects if `step` throws.
 */
export function inCallerContexts<Request extends { readonly context: CallerContext }>(
  requests: readonly Request[],
  step: (request: Request) => boolean,
  finish: () => Promise<void>,
): Promise<void> {
  let continues = true;
  for (const request of requests) {
    request.context.enqueue(() => {
      try {
        continues &&= step(request);
      } catch (error) {
        continues = false;
        finish = () => Promise.reject(error);
      }
    });
  }
  return Promise.resolve().then(() => finish());
}
