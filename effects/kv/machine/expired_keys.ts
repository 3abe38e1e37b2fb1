// Remembers the keys that have expired recently, for the query `GetExpired`.
import type { Bytes } from "../../../core/entry.ts";
import type { Expired } from "./query.ts";

/** The minimum number of keys that the query can report. */
const MIN_EXPIRED_KEYS = 10_000;

export class ExpiredKeys {
  #keys: Bytes[] = [];
  #count = 0;

  add(key: Bytes): void {
    this.#count++;
    this.#keys.push(key);
    if (this.#keys.length >= 2 * MIN_EXPIRED_KEYS) this.#keys = this.#keys.slice(MIN_EXPIRED_KEYS);
  }

  /** The keys that expired after the first `count`. */
  after(count: number): Expired {
    const added = this.#count - count;
    return { type: "Expired", keys: added > 0 ? this.#keys.slice(-added) : [], count: this.#count };
  }
}
