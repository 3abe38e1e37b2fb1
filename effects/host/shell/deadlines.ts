// Ends requests at their timeout or their signal. Every request has a deadline by default, because the reducer may never
// answer it (rule 8).
import { follow } from "../../runtime/abortable.ts";
import { type Cancel, type Clock, systemClock } from "../../runtime/clock/clock.ts";

export interface Limits {
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
}

/** Requests that were made together and have the same limits. They share one timer, which costs more than a request. */
export class Deadline<Request> {
  readonly limits: Limits;
  readonly #clock: Pick<Clock, "after">;
  readonly #end: (request: Request, why: "Timeout" | "Aborted") => void;
  readonly #requests = new Set<Request>();
  readonly #releaseSignal?: () => void;
  #cancelTimer?: Cancel;
  #isOpen = true;
  #added = 0;

  constructor(
    clock: Pick<Clock, "after">,
    limits: Limits,
    end: (request: Request, why: "Timeout" | "Aborted") => void,
  ) {
    this.#clock = clock;
    this.limits = limits;
    this.#end = end;
    this.#startTimer();
    if (limits.signal !== undefined) {
      // All followers of a signal share one listener.
      const follower = new AbortController();
      follower.signal.addEventListener("abort", () => this.#endAll("Aborted"));
      this.#releaseSignal = follow(follower, [limits.signal]);
    }
    queueMicrotask(() => {
      this.#isOpen = false;
      // The caller may have worked between its requests, and the last one is entitled to its whole timeout too.
      if (this.#added > 1 && this.#requests.size > 0) this.#startTimer();
    });
  }

  /** A user's clock may advance between two calls that are made together, so it gets a timer for each request. */
  accepts({ signal, timeoutMs }: Limits): boolean {
    return this.#isOpen && this.#clock === systemClock && timeoutMs === this.limits.timeoutMs &&
      signal === this.limits.signal;
  }

  add(request: Request): void {
    this.#requests.add(request);
    this.#added++;
  }

  /** Call when a request has ended, for whatever reason. */
  remove(request: Request): void {
    this.#requests.delete(request);
    if (this.#requests.size > 0) return;
    this.#isOpen = false;
    this.#cancelTimer?.();
    this.#releaseSignal?.();
  }

  #startTimer(): void {
    const { timeoutMs } = this.limits;
    this.#cancelTimer?.();
    if (timeoutMs !== Infinity) this.#cancelTimer = this.#clock.after(timeoutMs, () => this.#endAll("Timeout"));
  }

  #endAll(why: "Timeout" | "Aborted"): void {
    for (const request of this.#requests) this.#end(request, why);
  }
}
