// The most recently expired keys, for the `GetExpired` query.
import type { Bytes } from "../../../core/entry.ts";
import type { Expired } from "./query.ts";

/** The minimum number of keys that are kept. */
const MIN_KEPT = 10_000;

export class ExpiredKeys {
  #keys: Bytes[] = [];
  #count = 0;

  add(key: Bytes): void {
    this.#count++;
    if (this.#keys.push(key) >= 2 * MIN_KEPT) this.#keys = this.#keys.slice(MIN_KEPT);
  }

  /** The keys that expired after the first `count`. */
  after(count: number): Expired {
    const added = this.#count - count;
    return { type: "Expired", keys: added > 0 ? this.#keys.slice(-added) : [], count: this.#count };
  }
}
