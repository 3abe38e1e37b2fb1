// A readers-writer lock between queries and changes to the state machine, so that no query sees half a command.
// Synchronous state machines never wait on it.
import type { Cancel, Clock } from "../../../base/clock/clock.ts";
import { isInstance } from "../../../base/realm.ts";

/** How often waiting and running queries are checked against their deadlines. */
const EXPIRY_CHECK_MS = 20;

/** A query did not finish before its deadline, or before the node stopped. */
export class QueryTimeout extends Error {}

interface PendingQuery {
  readonly deadline: number;
  readonly reject: (error: unknown) => void;
}

export class QueryGate {
  readonly #clock: Clock;
  readonly #waiting = new Set<PendingQuery & { readonly start: () => void }>();
  readonly #running = new Set<PendingQuery>();
  #isOpen = true;
  #isStopped = false;
  #onDrained: (() => void) | null = null;
  #cancelTimer: Cancel | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Runs `query` now, or once the gate opens. */
  run<A>(query: () => A | Promise<A>, deadline: number): A | Promise<A> {
    if (this.#isOpen) {
      const answer = query();
      return isInstance(answer, Promise) && !this.#isStopped ? this.#track(answer, deadline) : answer;
    }
    if (this.#isStopped) throw new QueryTimeout("The node has stopped.");
    return new Promise((resolve, reject) => {
      const start = (): void => {
        try {
          resolve(this.run(query, deadline));
        } catch (error) {
          reject(error);
        }
      };
      this.#waiting.add({ deadline, reject, start });
      this.#scheduleExpiry();
    });
  }

  /** Makes new queries wait. */
  close(): void {
    this.#isOpen = false;
  }

  /** Resolves when the running queries have finished or timed out. Null if there are none. */
  drained(): Promise<void> | null {
    return this.#running.size === 0 ? null : new Promise((resolve) => this.#onDrained = resolve);
  }

  /** Starts the waiting queries. Call after every batch, so that a stream of writes cannot starve them. */
  open(): void {
    this.#isOpen = true;
    if (this.#waiting.size === 0) return;
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const { start } of waiting) start();
  }

  /** Rejects all unfinished queries. */
  stop(): void {
    this.#isStopped = true;
    this.#cancelTimer?.();
    this.#expire(Infinity);
  }

  #track<A>(answer: Promise<A>, deadline: number): Promise<A> {
    return new Promise((resolve, reject) => {
      const query = { deadline, reject };
      this.#running.add(query);
      this.#scheduleExpiry();
      answer.then(resolve, reject).then(() => {
        this.#running.delete(query);
        if (this.#running.size === 0) this.#onDrained?.();
      });
    });
  }

  #scheduleExpiry(): void {
    this.#cancelTimer ??= this.#clock.after(EXPIRY_CHECK_MS, () => {
      this.#cancelTimer = null;
      if (!this.#isOpen) this.#expire(this.#clock.now());
      if (this.#waiting.size + this.#running.size > 0) this.#scheduleExpiry();
    });
  }

  /** An overdue query loses its answer, so that it neither blocks writes forever nor returns a torn read. */
  #expire(now: number): void {
    for (const queries of [this.#waiting, this.#running] as Set<PendingQuery>[]) {
      for (const query of queries) {
        if (query.deadline > now) continue;
        queries.delete(query);
        query.reject(new QueryTimeout("The query timed out."));
      }
    }
    if (this.#running.size === 0) this.#onDrained?.();
  }
}
