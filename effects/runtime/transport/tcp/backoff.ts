/**
 * Retry delays.
 *
 * @module
 */
import type { Random } from "../../random/random.ts";

/** Exponential backoff with jitter. */
export class Backoff {
  readonly #random: Pick<Random, "next">;
  readonly #first: number;
  #attempts = 0;

  /** `first` is the initial delay in milliseconds. */
  constructor(random: Pick<Random, "next">, first: number) {
    this.#random = random;
    this.#first = first;
  }

  /** Returns the next delay in milliseconds. It doubles up to `maxMs`, and jitter shortens it by up to half. */
  next(maxMs: number): number {
    const delay = Math.min(maxMs, this.#first * 2 ** this.#attempts);
    if (delay < maxMs) this.#attempts++;
    return delay * (1 - this.#random.next() / 2);
  }

  reset(): void {
    this.#attempts = 0;
  }
}
