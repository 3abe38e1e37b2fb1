// The keys as commands and queries see them: values with a type and a deadline, on top of the store's plain rows.
//
// Only the `default` column family has types and deadlines, which are kept in rows of the `attributes` and `due`
// families (`attributes.ts`). A key is invisible from the first entry whose log time reaches its deadline, even though
// `sweep` deletes its rows later. Every write also records its undo action in the journal.
//
// The journal also enforces the limits of a request. `charge` counts the data that it reads or writes, `keep` the memory that
// stays in use until its entry is applied, and `borrow` the memory that it needs only while it runs.
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
import { type Bytes, NO_BYTES } from "../../../core/entry.ts";
import { isInstance } from "../../base/realm.ts";
import { fail, WRONG_TYPE } from "../engine/errors.ts";
import { awaited, type Steps } from "../engine/steps.ts";
import { asLatin1 } from "../engine/words.ts";
import type { ColumnFamily, StoredFamily } from "../store/pair.ts";
import type { PairStore } from "../store/store.ts";
import {
  type Attributes,
  decodeAttributes,
  decodeDueRow,
  dueRow,
  encodeAttributes,
  PLAIN_STRING,
} from "./attributes.ts";
import { StoredLimits } from "./cluster_limits.ts";
import { Journal, ROW_OVERHEAD, WRITE_COPIES } from "./journal.ts";
import { Pages } from "./pages.ts";
import { Registries } from "./registries.ts";
import { type HotKey, HotKeys } from "./hot_keys.ts";

/** The cleanup done at each timestamp in the log. Replicas must agree on these numbers to stay byte-identical. */
const EXPIRED_PER_SWEEP = 1_000;
const PAGES_PER_SWEEP = 500;

/** The maximum number of keys whose mean TTL is computed. */
const MAX_AVERAGED = 1_000;

/** The first scan for expired keys reads this many rows, because usually few are due. Later ones read more. */
const FIRST_SCAN_ROWS = 16;

/** The first of the pages that are reserved for `guests`. The lower ones belong to `registries`. */
const GUESTS_ROOT = 10;

/** The memory of a written row besides its bytes: the undo action and the memtable's entry. */
const ROW_BYTES = 320;
/** Clearing a family copies the memtable, which is kept for a rollback. */
const CLEAR_BYTES = 1 << 20;

export class KeySpace {
  readonly journal: Journal = new Journal();
  /** The trees that hold the elements of collections. */
  readonly elements: Pages;
  /** The loaded scripts, scan cursors and watched keys of Redis clients. */
  readonly registries: Registries;
  /** The same for the clients that may only read, so that they cannot evict the entries of writers. */
  readonly guests: Registries;
  readonly limits: StoredLimits;
  /** The log time of the current command or query, in Unix milliseconds. */
  time = 0;
  /** A lower bound of all stored deadlines. */
  #nextDeadline = 0;
  /** Caches the attributes of recently used keys. */
  readonly #hot = new HotKeys();
  /** Whether any row has been written since this object was created. */
  hasStoredKey = false;

  constructor(readonly store: PairStore) {
    this.elements = new Pages(store, "elements", this.journal);
    this.registries = new Registries(new Pages(store, "system", this.journal));
    this.guests = new Registries(this.registries.pages, GUESTS_ROOT);
    this.limits = new StoredLimits(this.registries.pages);
    this.reset();
  }

  /** The earliest deadline, or an earlier time; `Infinity` if no key expires. */
  get nextDeadline(): number {
    return this.#nextDeadline;
  }

  /** The type, deadline and root of a key in the `default` family, if it exists. */
  describe(key: Bytes): Attributes | undefined {
    let known = this.#hot.get(key);
    if (known === undefined) {
      const attributes = this.#attributesOf("default", key);
      const isStored = attributes !== PLAIN_STRING || O.isSome(this.#storedLength("default", key));
      known = this.#hot.add(key, attributes, isStored);
    }
    return known.isStored && known.attributes.deadline > this.time ? known.attributes : undefined;
  }

  /** The value of a string; none for a missing key or a collection. */
  get(cf: ColumnFamily, key: Bytes): Option<Bytes> {
    const value = this.#getStored(cf, key);
    return O.isSome(value) && this.isCollection(cf, key, value.value) ? O.none : value;
  }

  /** Like `get`, but a collection fails the command. */
  getString(cf: ColumnFamily, key: Bytes): Option<Bytes> {
    const value = this.#getStored(cf, key);
    return O.isSome(value) && this.isCollection(cf, key, value.value) ? fail(WRONG_TYPE) : value;
  }

  /** Passing the stored value saves a lookup for every non-empty string. */
  isCollection(cf: ColumnFamily, key: Bytes, stored: Bytes = NO_BYTES): boolean {
    if (stored.length > 0 || !this.elements.isUsed) return false;
    const { type, deadline } = this.#attributesOf(cf, key);
    return type !== "string" && deadline > this.time;
  }

  /** The length of a value without reading it; 0 for a collection. */
  lengthOf(cf: ColumnFamily, key: Bytes): Option<number> {
    return this.isExpired(cf, key) ? O.none : this.#storedLength(cf, key);
  }

  has(cf: ColumnFamily, key: Bytes): boolean {
    const known = cf === "default" ? this.#hot.get(key) : undefined;
    if (known === undefined) return O.isSome(this.lengthOf(cf, key));
    return known.isStored && known.attributes.deadline > this.time;
  }

  isExpired(cf: ColumnFamily, key: Bytes): boolean {
    return this.#nextDeadline <= this.time && this.#attributesOf(cf, key).deadline <= this.time;
  }

  /** None if the key is missing or does not expire. */
  deadlineOf(key: Bytes): Option<number> {
    const { deadline } = this.#attributesOf("default", key);
    return deadline > this.time && deadline < Infinity ? O.some(deadline) : O.none;
  }

  /** The number of keys that have not expired. */
  *count(cf: ColumnFamily | "due"): Steps<number> {
    let count = yield* awaited(this.store.count(cf));
    if (cf === "default" || cf === "due") yield* this.#visitExpired(Infinity, () => count--);
    return count;
  }

  /** The number of keys with a TTL, and their mean TTL if they are few enough to read. */
  *ttls(): Steps<{ readonly count: number; readonly meanMs: number }> {
    const count = this.#nextDeadline === Infinity ? 0 : yield* this.count("due");
    if (count <= 0 || count > MAX_AVERAGED) return { count, meanMs: 0 };
    const { pairs } = yield* awaited(this.store.scan("due", dueRow(this.time + 1, NO_BYTES), count));
    const total = pairs.reduce((sum, { key }) => sum + decodeDueRow(key).deadline - this.time, 0);
    return { count, meanMs: Math.round(total / pairs.length) || 0 };
  }

  /** Replaces a key of any type and clears its deadline, unless `attributes` has one. */
  put(cf: ColumnFamily, key: Bytes, value: Bytes, attributes: Attributes = PLAIN_STRING): void {
    this.journal.charge(key.length + value.length);
    if (cf === "default") this.setAttributes(key, attributes);
    this.#write(cf, key, value);
  }

  /** Changes a string and keeps its deadline. */
  update(cf: ColumnFamily, key: Bytes, value: Bytes): void {
    if (this.isExpired(cf, key)) return this.put(cf, key, value);
    this.journal.charge(key.length + value.length);
    if (cf === "default") this.touch(key);
    this.#write(cf, key, value);
  }

  /** `keepsElements` is for a collection that moves to another key. */
  remove(cf: ColumnFamily, key: Bytes, options?: { readonly keepsElements: boolean }): void {
    if (cf === "default") {
      this.touch(key);
      this.#replaceAttributes(key, PLAIN_STRING, options?.keepsElements ? "keep" : "discard");
    }
    this.#write(cf, key, null);
  }

  /** Changes the attributes of a key. If its root changes, the old elements are discarded. */
  setAttributes(key: Bytes, attributes: Attributes): void {
    this.touch(key);
    this.#replaceAttributes(key, attributes, "discard");
  }

  /** Aborts the transactions that watch `key`. */
  touch(key: Bytes): void {
    if (this.registries.watches.size > 0) this.registries.watches.delete(key);
    if (this.guests.watches.size > 0) this.guests.watches.delete(key);
  }

  /** Removes every key. Returns false if the store cannot. */
  clear(cf: ColumnFamily): boolean {
    if (this.store.clear === undefined) return false;
    const families: StoredFamily[] = cf === "default" ? [cf, "attributes", "due"] : [cf];
    if (cf === "default" && this.elements.isUsed) {
      families.push("elements");
      this.elements.reset();
    }
    this.journal.keep(CLEAR_BYTES);
    this.#hot.clear();
    this.journal.undo?.push(() => this.#hot.clear());
    for (const family of families) {
      const undo = this.store.clear(family);
      this.journal.undo?.push(undo);
    }
    return true;
  }

  /** Deletes a bounded number of expired keys and discarded pages, and returns those keys. Call before a batch writes. */
  *sweep(): Steps<readonly Bytes[]> {
    const keys: Bytes[] = [];
    const nextDeadline = yield* this.#visitExpired(EXPIRED_PER_SWEEP, (key) => keys.push(key));
    for (const key of keys) {
      this.#replaceAttributes(key, PLAIN_STRING, "discard");
      this.#write("default", key, null);
      yield;
    }
    this.#nextDeadline = nextDeadline;
    for (const pages of [this.elements, this.registries.pages]) {
      for (let i = 0; i < PAGES_PER_SWEEP && pages.hasGarbage; i++) {
        pages.collect();
        yield;
      }
    }
    return keys;
  }

  /** Drops everything cached. Call after the store was restored. */
  reset(): void {
    this.journal.commit();
    this.#hot.clear();
    this.elements.reset();
    this.registries.pages.reset();
    this.#nextDeadline = earliestDeadlineBound(this.store);
  }

  /** Visits up to `limit` expired keys, in the order of their deadlines. Returns the deadline of the next key. */
  *#visitExpired(limit: number, visit: (key: Bytes) => void): Steps<number> {
    if (this.#nextDeadline > this.time) return this.#nextDeadline;
    let start = O.some(dueRow(this.#nextDeadline, NO_BYTES));
    let count = 0;
    for (let size = FIRST_SCAN_ROWS; O.isSome(start); size = Math.min(4 * size, EXPIRED_PER_SWEEP)) {
      let page = this.store.scan("due", start.value, size);
      // Even a synchronous store gets a pause before each later page, so that heartbeats continue.
      if (isInstance(page, Promise) || size > FIRST_SCAN_ROWS) page = yield* awaited(page);
      for (const pair of page.pairs) {
        const { deadline, key } = decodeDueRow(pair.key);
        if (deadline > this.time || count === limit) return deadline;
        count++;
        visit(key);
      }
      start = page.next;
    }
    return Infinity;
  }

  #getStored(cf: ColumnFamily, key: Bytes): Option<Bytes> {
    const value = this.isExpired(cf, key) ? O.none : this.store.get(cf, key);
    if (O.isNone(value)) return value;
    this.journal.charge(value.value.length);
    this.journal.borrow(value.value.length);
    return value;
  }

  #storedLength(cf: ColumnFamily, key: Bytes): Option<number> {
    return this.store.lengthOf?.(cf, key) ?? O.map(({ length }: Bytes) => length)(this.store.get(cf, key));
  }

  #attributesOf(cf: ColumnFamily, key: Bytes): Attributes {
    if (cf !== "default") return PLAIN_STRING;
    const hasOnlyPlainStrings = this.#nextDeadline === Infinity && !this.elements.isUsed;
    if (hasOnlyPlainStrings) return PLAIN_STRING;
    const known = this.#hot.get(key);
    if (known !== undefined) return known.attributes;
    const row = this.store.get("attributes", key);
    return O.isSome(row) ? decodeAttributes(row.value) : PLAIN_STRING;
  }

  #replaceAttributes(key: Bytes, next: Attributes, oldElements: "keep" | "discard"): void {
    const old = this.#attributesOf("default", key);
    if (old.deadline === next.deadline && old.root === next.root) return;
    const losesElements = old.type !== "string" && old.root !== next.root;
    if (losesElements && oldElements === "discard") {
      // A collection has two trees, with consecutive roots.
      this.elements.drop(old.root);
      this.elements.drop(old.root + 1);
    }
    if (old.deadline < Infinity) this.#write("due", dueRow(old.deadline, key), null);
    if (next.deadline < Infinity) this.#write("due", dueRow(next.deadline, key), NO_BYTES);
    const isPlainString = next.type === "string" && next.deadline === Infinity;
    this.#write("attributes", key, isPlainString ? null : encodeAttributes(next));
    this.#nextDeadline = Math.min(this.#nextDeadline, next.deadline);
  }

  /** Writes a row, or deletes it if `value` is null. This also updates the undo log and the cache of hot keys. */
  #write(family: StoredFamily, key: Bytes, value: Bytes | null): void {
    const known = family === "default" || family === "attributes" ? this.#hot.get(key) : undefined;
    if (this.journal.undo !== null) this.#journalWrite(family, key, value, known);
    if (known !== undefined && family === "default") known.isStored = value !== null;
    else if (known !== undefined) known.attributes = value === null ? PLAIN_STRING : decodeAttributes(value);
    if (value === null) this.store.remove(family, key);
    else this.store.put(family, key, value);
    this.hasStoredKey ||= value !== null;
  }

  /** Records how to undo a write, and what it costs. The cache entry `known` can save reading the previous row. */
  #journalWrite(family: StoredFamily, key: Bytes, value: Bytes | null, known: HotKey | undefined): void {
    const isAbsent = family === "attributes" ? known?.attributes === PLAIN_STRING : known?.isStored === false;
    const previous = isAbsent ? null : O.toNullable(this.store.get(family, key));
    this.journal.keep(ROW_BYTES + (previous?.length ?? 0) + WRITE_COPIES * (key.length + (value?.length ?? 0)));
    this.journal.undo?.push(() => this.#write(family, key, previous));
    this.journal.meter?.changed(`${family} ${asLatin1(key)}`, storedSize(key, previous), storedSize(key, value));
  }
}

function storedSize(key: Bytes, value: Bytes | null): number {
  return value === null ? 0 : ROW_OVERHEAD + key.length + value.length;
}

/** A lower bound of the stored deadlines, as far as it can be found without waiting. 0 is always a valid one. */
function earliestDeadlineBound(store: PairStore): number {
  if (store.keepsAttributes !== true || store.count("due") === 0) return Infinity;
  if (store.keepsCollections !== true) return 0;
  try {
    const first = store.scan("due", NO_BYTES, 1);
    return isInstance(first, Promise) || first.pairs.length === 0 ? 0 : decodeDueRow(first.pairs[0].key).deadline;
  } catch {
    return 0; // The first sweep fails in the same way, at a point where the node can repair the store.
  }
}
