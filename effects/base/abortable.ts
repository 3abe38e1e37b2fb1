// Work that ends when any of several signals aborts. This module imports nothing, so it loads in browsers.
//
// `AbortSignal.any` is unsuitable for a signal that lives long: in Node and Bun, each call adds to it for good.

type Signals = readonly (AbortSignal | undefined)[];

/** The controllers that abort with one signal, and the listener that aborts them. */
interface Followers {
  readonly all: Set<AbortController>;
  readonly abort: () => void;
}

/** The controllers that follow each signal. They share one listener, because Node warns of more than ten. */
const FOLLOWERS: WeakMap<AbortSignal, Followers> = new WeakMap();

function followersOf(signal: AbortSignal): Followers {
  const known = FOLLOWERS.get(signal);
  if (known !== undefined) return known;
  const all = new Set<AbortController>();
  // The listener cannot take the signal from `this`, which is another object if the signal is a proxy or a mock.
  const followers = { all, abort: () => all.forEach((controller) => controller.abort(signal.reason)) };
  FOLLOWERS.set(signal, followers);
  return followers;
}

/** Aborts `follower` with the first of `signals`, until it has aborted or the returned function is called. */
export function follow(follower: AbortController, signals: Signals): () => void {
  const sources = signals.flatMap((signal) => signal ?? []);
  const release = (): void => {
    for (const source of sources) {
      const { abort, all } = followersOf(source);
      if (all.delete(follower) && all.size === 0) source.removeEventListener("abort", abort);
    }
  };
  for (const source of sources) {
    const { abort, all } = followersOf(source);
    if (all.size === 0) source.addEventListener("abort", abort);
    all.add(follower);
  }
  follower.signal.addEventListener("abort", release);
  for (const source of sources) if (source.aborted) follower.abort(source.reason);
  return release;
}

/** Runs `work` with a signal that aborts with the first of `signals`. */
export async function withAnySignal<A>(signals: Signals, work: (signal: AbortSignal) => Promise<A>): Promise<A> {
  const any = new AbortController();
  const release = follow(any, signals);
  try {
    return await work(any.signal);
  } finally {
    release();
  }
}

/** Settles like `work`, or rejects as soon as `signal` aborts. The work itself continues. */
export function raceWithAbort<A>(work: Promise<A>, signal?: AbortSignal): Promise<A> {
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(signal?.reason);
    if (signal?.aborted) abort();
    signal?.addEventListener("abort", abort);
    work.then(resolve, reject).finally(() => signal?.removeEventListener("abort", abort));
  });
}

/**
 * Wraps a generator so that it ends when one of `signals` aborts or the consumer calls `return`. A plain generator
 * would not process `return` until its pending `await` settles.
 */
export function abortable<A>(
  generate: (signal: AbortSignal) => AsyncGenerator<A, void, void>,
  signals: Signals,
): AsyncIterable<A> {
  return selfEnding((ending) => thenAbort(generate(ending.signal), ending), signals);
}

async function* thenAbort<A>(
  items: AsyncGenerator<A, void, void>,
  ending: AbortController,
): AsyncGenerator<A, void, void> {
  try {
    yield* items;
  } finally {
    ending.abort();
  }
}

/** Like `abortable`, but adds no cost to an item. The generator must abort `ending` when it ends by itself. */
export function selfEnding<A>(
  generate: (ending: AbortController) => AsyncGenerator<A, void, void>,
  signals: Signals,
): AsyncIterable<A> {
  return {
    [Symbol.asyncIterator]() {
      const ended = new AbortController();
      follow(ended, signals);
      const events = generate(ended);
      return {
        next: () => events.next(),
        return() {
          ended.abort();
          return events.return();
        },
      };
    },
  };
}
