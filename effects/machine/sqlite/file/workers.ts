// Lends workers to readers. Starting one takes longer than many reads, so each is kept for a while.
import { systemClock, wait } from "../../../base/clock/clock.ts";
import { SqlError } from "../sql/errors.ts";
import { Thread } from "./thread.ts";

/** A thread inside SQLite cannot be interrupted. It only reads, so a shutdown need not wait for its end. */
const MAX_CLOSE_MS = 2_000;

export interface Loan<A> {
  readonly result: Promise<A>;
  /** Resolves once the worker is free or has ended, which can be long after an abort. */
  readonly returned: Promise<void>;
}

export class Workers {
  readonly #maxIdleMs: number;
  /** The one that was used last comes last. */
  #idle: { readonly thread: Thread; ms: number }[] = [];
  /** The workers that are lent or ending. */
  readonly #busy = new Set<Promise<void>>();
  #isClosed = false;

  constructor(maxIdleMs: number) {
    this.#maxIdleMs = maxIdleMs;
  }

  lend<A>(work: (thread: Thread) => Promise<A>): Loan<A> {
    this.#idle = this.#idle.filter(({ thread }) => thread.isUsable);
    const thread = this.#idle.pop()?.thread ?? new Thread();
    const result = work(thread);
    // After any other failure or an abort, the worker may be in any state.
    const returned = result.then(() => true, (error) => error instanceof SqlError).then(async (isReusable) => {
      if (isReusable && !this.#isClosed) this.#idle.push({ thread, ms: 0 });
      else await thread.end();
    });
    this.#track(returned);
    return { result, returned };
  }

  tick(ms: number): void {
    for (const idle of this.#idle) idle.ms += ms;
    while (this.#idle[0]?.ms >= this.#maxIdleMs) this.#endOldest();
  }

  /** Call after aborting the reads. */
  async close(): Promise<void> {
    this.#isClosed = true;
    while (this.#idle.length > 0) this.#endOldest();
    const waiting = new AbortController();
    const ended = Promise.all(this.#busy).then(() => waiting.abort());
    await Promise.race([ended, wait(MAX_CLOSE_MS, systemClock, waiting.signal)]);
  }

  #endOldest(): void {
    for (const { thread } of this.#idle.splice(0, 1)) this.#track(thread.end());
  }

  #track(work: Promise<void>): void {
    this.#busy.add(work);
    void work.then(() => this.#busy.delete(work));
  }
}
