// Decides for how long a run of a store's job may still dispatch actions.
//
// Suppose that the job sends an email, blocks the event loop beyond its lease, and then dispatches "sent". The lease
// has lapsed, but the node still leads. If the dispatch were refused, the next run would send the email again. It is
// safe to accept, because an entry of this term either precedes those of every later leader, or never commits.
//
// So after such a lapse, the window stays open for one more step, and the next run in this process waits for it. When
// leadership itself ends, the window closes at once, before a proposal could be forwarded to the next leader.
import type { Clock } from "../../base/clock/clock.ts";

/** How long the step may take after the lapse. A run that ends by a rejection must do so before it counts as stuck. */
const MAX_LAST_STEP_MS = 3_000;

/** A dispatch that follows the step's first one within this time is part of the same step. */
const FOLLOW_UP_MS = 100;

export class SaveWindow {
  readonly #clock: Clock;
  readonly #closing = new AbortController();
  /** Aborts when the run's pending dispatches must be withdrawn. */
  readonly closed: AbortSignal = this.#closing.signal;
  readonly #pending = new Set<Promise<void>>();
  #hasLapsed = false;
  #admitsUntil = Infinity;

  /** `tenure` aborts when the node stops leading in the run's term, or its lease ends for any reason but a block. */
  constructor(clock: Clock, tenure: AbortSignal) {
    this.#clock = clock;
    const close = (): void => this.close();
    tenure.addEventListener("abort", close);
    this.closed.addEventListener("abort", () => tenure.removeEventListener("abort", close));
    if (tenure.aborted) close();
  }

  /** Calls `dispatch` with the signal that withdraws it. That signal has aborted already if the call is too late. */
  async admit<A>(dispatch: (closed: AbortSignal) => Promise<A>): Promise<A> {
    if (this.#clock.now() >= this.#admitsUntil) return await dispatch(AbortSignal.abort());
    const result = dispatch(this.closed);
    const onSettled = (): void => {
      this.#pending.delete(settled);
      if (this.#hasLapsed) this.#admitsUntil = Math.min(this.#admitsUntil, this.#clock.now() + FOLLOW_UP_MS);
    };
    const settled: Promise<void> = result.then(onSettled, onSettled);
    this.#pending.add(settled);
    return await result;
  }

  leaseEnded(): void {
    if (this.closed.aborted) return;
    this.#hasLapsed = true;
    this.closed.addEventListener("abort", this.#clock.after(MAX_LAST_STEP_MS, () => this.close()));
  }

  /** Call when the run is over. After a lapse, it waits for the dispatches that the run has not awaited. */
  async finish(): Promise<void> {
    this.#admitsUntil = -Infinity;
    if (this.#hasLapsed) await Promise.all(this.#pending);
    this.close();
  }

  close(): void {
    this.#closing.abort();
  }
}
