// Lua tables with the layout of Lua 5.1's `ltable.c`: an array part for the keys 1 to n, and a hash part that is a
// chained scatter table with Brent's variation. The layout decides the order of `pairs` and `cjson.encode`, and the
// length of a table with holes, so it must match for scripts to see the same results as in Redis.
//
// The collision chains only decide where a key is stored. Lookups use a linear search or a `Map` instead.
import { meter } from "./meter.ts";

/** A function, a coroutine or `cjson.null`. Libraries only pass it around. */
export interface Reference {
  readonly kind: "function" | "thread" | "userdata";
  /** The interpreter's type tag and object. */
  readonly type: number;
  readonly value: unknown;
}

/** A Lua value. `undefined` is nil, and each character of a string is one byte. */
export type Value = undefined | boolean | number | string | Table | Reference;

interface Slot {
  key: Value;
  value: Value;
  hash: number;
  /** The position of the next slot in the collision chain, or -1. */
  next: number;
}

/** The two sizes of each allocation. See `meter.ts`. */
const NOMINAL = { table: 200, item: 16, slot: 80 };
/** An item or slot includes a boxed number or a short string. An array or a map starts with spare capacity. */
const REAL = { table: 160, array: 160, item: 40, map: 240, slot: 160 };
const ENTRY_BYTES = 64;
/** Looking up a longer string is metered. */
export const MAX_FREE_KEY_LENGTH = 64;
/** Up to this many slots, a linear search is cheaper than building an index. */
const MAX_UNINDEXED_SLOTS = 8;
const DOUBLE = new DataView(new ArrayBuffer(8));

export class Table {
  metatable: Table | null = null;
  /** The interpreter's cache of absent metamethods. */
  flags = 0;
  isReadonly = false;
  #array: Value[] = [];
  #slots: Slot[] = NO_SLOTS;
  /** The position of each key in `#slots`. Small tables have no such index. */
  #positions: Map<Value, number> | undefined;
  /** No slot from this position on is free. */
  #lastFree = 0;

  constructor(arraySize = 0, hashSize = 0) {
    meter.allocate(NOMINAL.table, REAL.table);
    if (arraySize + hashSize > 0) this.#resize(arraySize, hashSize);
  }

  /** A table with `items` at 1, 2 and so on. */
  static of(items: readonly Value[]): Table {
    const table = new Table(items.length === 0 ? 0 : 1 << ceilLog2(items.length));
    for (let i = 0; i < items.length; i++) table.#array[i] = items[i];
    return table;
  }

  static from(fields: Readonly<Record<string, Value>>): Table {
    const table = new Table();
    for (const name in fields) table.set(name, fields[name]);
    return table;
  }

  get(key: Value): Value {
    if (this.#isInArray(key)) return this.#array[key - 1];
    const at = this.#positionOf(key);
    return at === undefined ? undefined : this.#slots[at].value;
  }

  /** The key must not be nil or NaN. */
  set(key: Value, value: Value): void {
    this.flags = 0;
    if (this.#isInArray(key)) {
      this.#array[key - 1] = value;
      return;
    }
    const at = this.#positionOf(key);
    if (at === undefined) this.#insert(key, value);
    else this.#slots[at].value = value;
  }

  /** Grows the array part, as a table constructor does. */
  reserve(size: number): void {
    if (size > this.#array.length) this.#resize(size, this.#slots.length);
  }

  /** The result of `#`: an index whose value is not nil, but whose successor's is. It is found by binary search. */
  get length(): number {
    let low = 0;
    let high = this.#array.length;
    if (high === 0 || this.#array[high - 1] !== undefined) {
      // The array part is full, so the end is in the hash part. Doubling finds an upper bound.
      low = high;
      high++;
      while (this.get(high) !== undefined && high < 2 ** 31) {
        low = high;
        high *= 2;
      }
    }
    while (high - low > 1) {
      const middle = Math.floor((low + high) / 2);
      if (this.get(middle) === undefined) high = middle;
      else low = middle;
    }
    return low;
  }

  /** The entry after `key`: undefined at the end, null if `key` is not in the table. */
  next(key: Value): readonly [Value, Value] | undefined | null {
    const { length } = this.#array;
    let at = this.#cursorAfter(key);
    if (at === undefined) return null;
    for (; at < length + this.#slots.length; at++) {
      const value = at < length ? this.#array[at] : this.#slots[at - length].value;
      if (value !== undefined) return [at < length ? at + 1 : this.#slots[at - length].key, value];
      meter.scan(1);
    }
    return undefined;
  }

  entries(): (readonly [Value, Value])[] {
    const entries = [];
    meter.hold(ENTRY_BYTES * (this.#array.length + this.#slots.length));
    for (let entry = this.next(undefined); entry; entry = this.next(entry[0])) entries.push(entry);
    meter.execute(entries.length);
    return entries;
  }

  /** Where iteration continues after `key`, counting through the array part and then through the slots. */
  #cursorAfter(key: Value): number | undefined {
    if (key === undefined) return 0;
    if (this.#isInArray(key)) return key;
    const position = this.#positionOf(key);
    return position === undefined ? undefined : this.#array.length + position + 1;
  }

  #isInArray(key: Value): key is number {
    return typeof key === "number" && (key | 0) === key && key > 0 && key <= this.#array.length;
  }

  #positionOf(key: Value): number | undefined {
    if (typeof key === "string" && key.length > MAX_FREE_KEY_LENGTH) meter.scan(key.length);
    if (this.#positions !== undefined) return this.#positions.get(key);
    const slots = this.#slots;
    for (let at = 0; at < slots.length; at++) if (slots[at].key === key) return at;
    return undefined;
  }

  /**
   * Adds a new key to the hash part. Its main position is the slot that its hash selects. If that slot is taken, either
   * the new key or the occupant moves to a free slot, so that every chain starts at its own main position.
   */
  #insert(key: Value, value: Value): void {
    const slots = this.#slots;
    const positions = this.#positions;
    if (slots.length === 0) return this.#rehashAndSet(key, value);
    // Lua hashes objects by address, which would differ between replicas.
    const hash = typeof key === "object"
      ? positions?.size ?? slots.filter((slot) => slot !== UNUSED).length
      : hashOf(key);
    let at = this.#mainPosition(key, hash);
    const occupant = slots[at];
    let { next } = occupant;
    if (occupant.value === undefined) positions?.delete(occupant.key);
    else {
      const free = this.#takeFreeSlot();
      if (free < 0) return this.#rehashAndSet(key, value);
      let previous = this.#mainPosition(occupant.key, occupant.hash);
      if (previous === at) {
        // The occupant belongs here, so the new key joins its chain.
        at = free;
        occupant.next = free;
      } else {
        // The occupant is part of another chain, and makes room.
        while (slots[previous].next !== at) {
          previous = slots[previous].next;
          meter.scan(1);
        }
        slots[previous].next = free;
        slots[free] = occupant;
        positions?.set(occupant.key, free);
        next = -1;
      }
    }
    slots[at] = { key, value, hash, next };
    positions?.set(key, at);
  }

  /** Returns the position of the last unused slot, or a negative number if there is none. */
  #takeFreeSlot(): number {
    do this.#lastFree--; while (this.#lastFree >= 0 && this.#slots[this.#lastFree].key !== undefined);
    return this.#lastFree;
  }

  #mainPosition(key: Value, hash: number): number {
    const mask = this.#slots.length - 1;
    return typeof key === "number" ? hash % (mask | 1) : hash & mask;
  }

  /** Chooses the largest array part that is more than half full. */
  #rehashAndSet(key: Value, value: Value): void {
    const countByLog = COUNT_BY_LOG.fill(0);
    let total = countKey(key);
    for (let i = 0; i < this.#array.length; i++) if (this.#array[i] !== undefined) total += countKey(i + 1);
    for (const slot of this.#slots) if (slot.value !== undefined) total += countKey(slot.key);
    let size = 0;
    let inArray = 0;
    let sum = 0;
    for (let log = 0; (1 << log) >> 1 < total; log++) {
      const half = (1 << log) >> 1;
      sum += countByLog[log];
      if (countByLog[log] > 0 && sum > half) {
        size = 1 << log;
        inArray = sum;
      }
    }
    this.#resize(size, total - inArray);
    this.set(key, value);
  }

  #resize(arraySize: number, hashSize: number): void {
    const slots = this.#slots;
    this.#lastFree = hashSize === 0 ? 0 : 1 << ceilLog2(hashSize);
    meter.allocate(
      NOMINAL.item * arraySize + NOMINAL.slot * this.#lastFree,
      partBytes(arraySize, this.#lastFree) - partBytes(this.#array.length, slots.length),
    );
    this.#slots = hashSize === 0 ? NO_SLOTS : filled(this.#lastFree, UNUSED);
    this.#positions = this.#lastFree > MAX_UNINDEXED_SLOTS ? new Map() : undefined;
    const array = this.#array;
    if (array.length !== arraySize) this.#array = filled(arraySize, undefined);
    for (let i = 0; i < array.length && array !== this.#array; i++) {
      if (array[i] !== undefined) this.set(i + 1, array[i]);
    }
    for (let i = slots.length - 1; i >= 0; i--) {
      if (slots[i].value !== undefined) this.set(slots[i].key, slots[i].value);
    }
  }
}

const UNUSED: Slot = { key: undefined, value: undefined, hash: 0, next: -1 };
const NO_SLOTS: Slot[] = [];

/** During a rehash, the number of integer keys up to each power of two and above the one before. */
const COUNT_BY_LOG = new Int32Array(27);

/** Adds a key that could be in the array part to `COUNT_BY_LOG`. Returns 1, for summing up all keys. */
function countKey(key: Value): 1 {
  if (typeof key === "number" && (key | 0) === key && key > 0 && key <= 1 << 26) COUNT_BY_LOG[ceilLog2(key)]++;
  return 1;
}

/** `Array.prototype.fill` is slower for the few items that most tables have. */
function filled<A>(length: number, item: A): A[] {
  const items = new Array<A>(length);
  for (let i = 0; i < length; i++) items[i] = item;
  return items;
}

/** The memory of an array part and a hash part with these sizes. */
function partBytes(items: number, slots: number): number {
  return (items && REAL.array + REAL.item * items) + (slots && REAL.map + REAL.slot * slots);
}

/** The hash functions of Lua 5.1 for strings, numbers and booleans. */
function hashOf(key: Value): number {
  if (typeof key === "string") {
    let hash = key.length;
    for (let i = key.length - 1; i >= 0; i--) hash ^= (hash << 5) + (hash >>> 2) + key.charCodeAt(i);
    return hash;
  }
  if (typeof key !== "number" || key === 0) return key ? 1 : 0;
  DOUBLE.setFloat64(0, key);
  return DOUBLE.getUint32(0) + DOUBLE.getUint32(4) >>> 0;
}

function ceilLog2(n: number): number {
  return 32 - Math.clz32(n - 1);
}
