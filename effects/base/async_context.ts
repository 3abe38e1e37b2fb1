// Chooses the async context in which a program's code runs.
//
// Frameworks keep the current user or trace in an `AsyncLocalStorage`. Work that serves many callers would inherit the
// context of whichever one started it, and show it to the callbacks of all others.
import { AsyncResource } from "node:async_hooks";

/**
 * Jest's `--detectOpenHandles` blames every live resource, unless `hasRef` says that it keeps no process running. An early
 * `emitDestroy` would silence it too, but libraries that track contexts with hooks would then forget this one.
 */
class Context extends AsyncResource {
  hasRef(): boolean {
    return false;
  }
}

/** Makes `callback` always run in the current context. */
export function bindContext<Args extends unknown[], Result>(
  callback: (...args: Args) => Result,
): (...args: Args) => Result {
  const resource = new Context("raftfold");
  return (...args) => resource.runInAsyncScope(() => callback(...args));
}

/** In Deno, an `AsyncResource` takes microseconds and a promise is cheap. In Node 20, it is the other way around. */
const USES_PROMISES = "Deno" in globalThis;

/** The context of one request. */
export class CallerContext {
  /** Runs `work` in this context, at once or as a microtask. It must have run before the next call. */
  run!: (work: () => void) => void;

  constructor() {
    if (USES_PROMISES) this.#captureWithPromise();
    else this.run = bindContext((work) => work());
  }

  /** A promise's callback runs in the context in which it was attached. So resolving this one with `work` runs it here. */
  #captureWithPromise(): void {
    void new Promise<() => void>((resolve) => this.run = resolve).then((work) => {
      this.#captureWithPromise(); // a request may be retried
      work();
    });
  }
}

/**
 * Calls `step` for each request in its own context until it returns false, and then `finish`. Other code may run
 * before the first of these calls, but not between them. Rejects if `step` throws.
 */
export function inCallerContexts<Request extends { readonly context: CallerContext }>(
  requests: readonly Request[],
  step: (request: Request) => boolean,
  finish: () => Promise<void>,
): Promise<void> {
  let continues = true;
  for (const request of requests) {
    request.context.run(() => {
      try {
        continues &&= step(request);
      } catch (error) {
        continues = false;
        finish = () => Promise.reject(error);
      }
    });
  }
  return USES_PROMISES ? Promise.resolve().then(() => finish()) : finish();
}
