// Ends requests at their timeout or their signal. Every request has a deadline by default, because the reducer may never
// answer it (rule 8 of the contract for shells).
import { follow } from "../../base/abortable.ts";
import { type Cancel, type Clock, systemClock } from "../../base/clock/clock.ts";

export interface Limits {
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  /** Whether the caller has passed a signal and no timeout, so that the signal probably stands for a deadline. */
  readonly hasOnlySignal: boolean;
}

/** Requests with the same limits that were made together. They share one timer, which costs more than a request. */
export class Deadline<Request> {
  readonly limits: Limits;
  readonly #end: (request: Request, why: "Timeout" | "Aborted") => void;
  readonly #requests = new Set<Request>();
  readonly #releaseSignal?: () => void;
  readonly #cancelTimer?: Cancel;
  readonly #startedAt: number = Date.now();
  /** Whether further requests may still share this deadline. */
  #isOpen = false;

  constructor(
    clock: Pick<Clock, "after">,
    limits: Limits,
    end: (request: Request, why: "Timeout" | "Aborted") => void,
  ) {
    this.limits = limits;
    this.#end = end;
    const { timeoutMs } = limits;
    if (timeoutMs !== Infinity) this.#cancelTimer = clock.after(timeoutMs, () => this.#endAll("Timeout"));
    if (limits.signal !== undefined) {
      // All followers of a signal share one listener.
      const follower = new AbortController();
      follower.signal.addEventListener("abort", () => this.#endAll("Aborted"));
      this.#releaseSignal = follow(follower, [limits.signal]);
    }
  }

  /**
   * Lets further requests share this deadline until the caller's synchronous code has ended. Call it only on the system's clock.
   * The timer closes it too, because a test may advance mocked timers between two synchronous calls without changing the date.
   */
  openBriefly(): void {
    const close = (): void => {
      this.#isOpen = false;
      cancel();
    };
    const cancel = systemClock.after(1, close);
    this.#isOpen = true;
    queueMicrotask(close);
  }

  /** A request is entitled to its whole timeout, and a caller may work between two calls. So it joins only within 1 ms. */
  accepts({ hasOnlySignal, signal, timeoutMs }: Limits): boolean {
    const hasSameLimits = timeoutMs === this.limits.timeoutMs && signal === this.limits.signal &&
      hasOnlySignal === this.limits.hasOnlySignal;
    return this.#isOpen && hasSameLimits && Date.now() === this.#startedAt;
  }

  add(request: Request): void {
    this.#requests.add(request);
  }

  /** Call when a request has ended, for whatever reason. */
  remove(request: Request): void {
    this.#requests.delete(request);
    if (this.#requests.size > 0) return;
    this.#isOpen = false;
    this.#cancelTimer?.();
    this.#releaseSignal?.();
  }

  #endAll(why: "Timeout" | "Aborted"): void {
    for (const request of this.#requests) this.#end(request, why);
  }
}
