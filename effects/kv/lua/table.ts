// Lua tables with the layout of Lua 5.1's `ltable.c`: an array part for the keys 1 to n, and a hash part that is a
// chained scatter table with Brent's variation. The layout decides the order of `pairs` and `cjson.encode`, and the
// length of a table with holes, so it must match for scripts to see the same results as in Redis.
//
// The collision chains only decide where a key is stored. Lookups use a linear search or a `Map` instead.
import { meter } from "./meter.ts";
import { ceilLog2, census, hashOf } from "./table_layout.ts";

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
  /** The position of the next slot in the collision chain, or `END_OF_CHAIN`. */
  next: number;
}

const END_OF_CHAIN = -1;

/** The meter counts a nominal and a real size for each allocation, in bytes. See `meter.ts`. */
const NOMINAL = { table: 200, item: 16, slot: 80 };
/** An item or slot includes a boxed number or a short string. An array or a map starts with spare capacity. */
const REAL = { table: 160, array: 160, item: 40, map: 240, slot: 160 };
const ENTRY_BYTES = 64;
/** Looking up a longer string is metered. */
export const MAX_FREE_KEY_LENGTH = 64;
/** Up to this many slots, a linear search is cheaper than building an index. */
const MAX_UNINDEXED_SLOTS = 8;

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
    const main = this.#mainPosition(key, hash);
    const occupant = slots[main];
    if (occupant.value === undefined) {
      // The slot is unused, or its key was set to nil. It stays in its chain.
      positions?.delete(occupant.key);
      return this.#store(main, { key, value, hash, next: occupant.next });
    }
    const free = this.#takeFreeSlot();
    if (free < 0) return this.#rehashAndSet(key, value);
    const occupantMain = this.#mainPosition(occupant.key, occupant.hash);
    if (occupantMain === main) {
      // The occupant belongs here, so the new key joins its chain.
      this.#store(free, { key, value, hash, next: occupant.next });
      occupant.next = free;
    } else {
      // The occupant is part of another chain, and makes room.
      this.#predecessor(main, occupantMain).next = free;
      this.#store(free, occupant);
      this.#store(main, { key, value, hash, next: END_OF_CHAIN });
    }
  }

  #store(at: number, slot: Slot): void {
    this.#slots[at] = slot;
    this.#positions?.set(slot.key, at);
  }

  /** The slot that links to position `at`, in the chain that starts at `chainStart`. */
  #predecessor(at: number, chainStart: number): Slot {
    let slot = this.#slots[chainStart];
    while (slot.next !== at) {
      slot = this.#slots[slot.next];
      meter.scan(1);
    }
    return slot;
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

  /** Resizes both parts for the present keys and the new `key`, and then sets it. */
  #rehashAndSet(key: Value, value: Value): void {
    census.reset();
    census.add(key);
    for (let i = 0; i < this.#array.length; i++) if (this.#array[i] !== undefined) census.add(i + 1);
    for (const slot of this.#slots) if (slot.value !== undefined) census.add(slot.key);
    const arraySize = census.bestArraySize();
    this.#resize(arraySize, census.countOutside(arraySize));
    this.set(key, value);
  }

  /** Reinserts all entries in the order of `ltable.c`, which decides their new slots. */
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
    if (array.length !== arraySize) {
      this.#array = filled(arraySize, undefined);
      for (let i = 0; i < array.length; i++) if (array[i] !== undefined) this.set(i + 1, array[i]);
    }
    for (let i = slots.length - 1; i >= 0; i--) {
      if (slots[i].value !== undefined) this.set(slots[i].key, slots[i].value);
    }
  }
}

const UNUSED: Slot = { key: undefined, value: undefined, hash: 0, next: END_OF_CHAIN };
const NO_SLOTS: Slot[] = [];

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
