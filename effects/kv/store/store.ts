// The storage interface of RaftKV's state machine.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import type { Clock } from "../../base/clock/clock.ts";
import type { Durability, Restored, SystemRecord } from "../../machine/state_machine.ts";
import type { Pair, Pairs, StoredFamily } from "./pair.ts";

/**
 * An ordered key-value store with one key space per family. Writes are visible to reads immediately and are stored
 * atomically by the next `commit`. The store copies keys and values.
 *
 * A {@linkcode StoreFailure} is permanent. After a `StateCorruption`, `restore` makes the store usable again.
 */
export interface KvStore {
  /** Returns the value of `key`, or none if the key does not exist. */
  get(cf: StoredFamily, key: Bytes): Option<Bytes>;
  /** Returns the length of a value in bytes without reading the value. Optional optimization. */
  lengthOf?(cf: StoredFamily, key: Bytes): Option<number>;
  /** Like `lengthOf` for many keys. The state machine does not require it. */
  lengthsOf?(cf: StoredFamily, keys: readonly Bytes[]): ValueLengths | Promise<ValueLengths>;
  /**
   * Returns up to `limit` pairs from `start` (inclusive), all from one consistent state. Returns fewer only at the end
   * of the family or at {@linkcode MAX_SCAN_BYTES}.
   */
  scan(cf: StoredFamily, start: Bytes, limit: number): Pairs | Promise<Pairs>;
  /** Returns the number of keys in a family without scanning it. */
  count(cf: StoredFamily): number | Promise<number>;
  /** Sets a value. */
  put(cf: StoredFamily, key: Bytes, value: Bytes): void;
  /** Removes a key if it exists. */
  remove(cf: StoredFamily, key: Bytes): void;
  /**
   * Removes all keys of a family without scanning it. Returns an undo function, which is valid within the current batch
   * once all later writes have been undone. Optional optimization.
   */
  clear?(cf: StoredFamily): () => void;
  /**
   * Ends the batch at log index `index` and stores the changed system `records` with it. Returns a promise to apply
   * backpressure when the disk cannot keep up.
   */
  commit(index: number, records: readonly SystemRecord[]): void | Promise<void>;
  /** Streams the current state in chunks of at most 1 MiB. The caller must exhaust the iterator or call `return`. */
  snapshot(): AsyncIterable<Bytes>;
  /** Atomically replaces the state with a snapshot from any store. */
  restore(chunks: AsyncIterable<Bytes>, at: Restored): Promise<void>;
  /** Whether the store supports the `attributes` and `due` families, which key expiry requires. Default: false. */
  readonly keepsAttributes?: boolean;
  /**
   * Whether the store supports the `elements` and `system` families, scans synchronously, and allows `scan` and `count`
   * inside a batch. Collections and scripts require this. Default: false.
   */
  readonly keepsCollections?: boolean;
  /** Used to yield to the event loop during long operations. Default: the system clock. */
  readonly clock?: Clock;
  /** Present if the store persists its state across restarts. */
  readonly durability?: Durability;
  /** Flushes committed batches and releases the store's resources. */
  close(): Promise<void>;
}

/** The key-value operations of a store, without batches, snapshots or durability. */
export type PairStore = Pick<
  KvStore,
  | "get"
  | "lengthOf"
  | "lengthsOf"
  | "scan"
  | "count"
  | "put"
  | "remove"
  | "clear"
  | "keepsAttributes"
  | "keepsCollections"
>;

/** The lengths of values; none where a key does not exist. */
export type ValueLengths = readonly Option<number>[];

/** The maximum total size of the keys and values in one scan. A single larger pair is still returned. */
export const MAX_SCAN_BYTES: number = 4 << 20;

/** Takes one scan page from `found`, bounded by `limit` and {@linkcode MAX_SCAN_BYTES}. */
export function firstPairs(found: Iterable<Pair>, limit: number): Pairs {
  const pairs: Pair[] = [];
  let bytes = 0;
  for (const pair of found) {
    bytes += pair.key.length + pair.value.length;
    const isFull = pairs.length >= limit || (bytes > MAX_SCAN_BYTES && pairs.length > 0);
    if (isFull) return { type: "Pairs", pairs, next: O.some(pair.key) };
    pairs.push(pair);
  }
  return { type: "Pairs", pairs, next: O.none };
}

export { StoreFailure } from "../../machine/store_failure.ts";
