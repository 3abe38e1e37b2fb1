// The compact containers that hold millions of states and transitions.
import { avalanche } from "../../wire/hash.ts";

/** A growable `Int32Array`. */
export class IntList {
  #length = 0;
  /** The backing array, valid up to `length`. `push` and `append` may replace it. */
  items: Int32Array;

  constructor(capacity = 1024) {
    this.items = new Int32Array(capacity);
  }

  get length(): number {
    return this.#length;
  }

  get bytes(): number {
    return this.items.byteLength;
  }

  push(value: number): void {
    if (this.#length === this.items.length) this.#grow(this.#length + 1);
    this.items[this.#length++] = value;
  }

  /** Adds the first `count` numbers of `values`. */
  append(values: Int32Array, count: number): void {
    const length = this.#length + count;
    if (length > this.items.length) this.#grow(length);
    const { items } = this;
    const at = this.#length;
    for (let i = 0; i < count; i++) items[at + i] = values[i];
    this.#length = length;
  }

  /** Empties the list but keeps its capacity. */
  clear(): void {
    this.#length = 0;
  }

  #grow(minCapacity: number): void {
    const items = new Int32Array(Math.max(minCapacity, Math.ceil(this.items.length * 1.5)));
    items.set(this.items);
    this.items = items;
  }
}

/** Maps equal values to the same small integer. */
export class Interner<T> {
  readonly #ids = new Map<string, number>();
  readonly #values: T[] = [];
  readonly #keyOf: (value: T) => string;

  /** Values with the same `textOf` result are treated as equal. */
  constructor(textOf: (value: T) => string) {
    this.#keyOf = textOf;
  }

  get size(): number {
    return this.#values.length;
  }

  /** Returns the ID of `value`, assigning the next free one if the value is new. */
  intern(value: T): number {
    const text = this.#keyOf(value);
    let number = this.#ids.get(text);
    if (number === undefined) {
      number = this.#values.length;
      this.#ids.set(text, number);
      this.#values.push(value);
    }
    return number;
  }

  /** Returns the value interned under this ID. */
  at(number: number): T {
    return this.#values[number];
  }
}

/** The value of a pair that was never set. */
export const UNKNOWN = -1;

const EMPTY = -1;

/** Maps pairs of non-negative integers to integers, using open addressing with three words per slot. */
export class PairTable {
  #mask: number;
  #slots: Int32Array;
  #count = 0;

  constructor() {
    this.#mask = 1023;
    this.#slots = new Int32Array(3 * 1024).fill(EMPTY);
  }

  get size(): number {
    return this.#count;
  }

  get bytes(): number {
    return this.#slots.byteLength;
  }

  /** The pair's value, or {@linkcode UNKNOWN}. */
  get(a: number, b: number): number {
    const slots = this.#slots;
    let slot = mix(a, b) & this.#mask;
    while (true) {
      const at = slot * 3;
      if (slots[at] === EMPTY) return UNKNOWN;
      if (slots[at] === a && slots[at + 1] === b) return slots[at + 2];
      slot = (slot + 1) & this.#mask;
    }
  }

  /** Inserts a pair, which must not be present yet. */
  set(a: number, b: number, value: number): void {
    if (2 * ++this.#count > this.#mask) this.#grow();
    this.#put(a, b, value);
  }

  #put(a: number, b: number, value: number): void {
    let slot = mix(a, b) & this.#mask;
    while (this.#slots[slot * 3] !== EMPTY) slot = (slot + 1) & this.#mask;
    this.#slots[slot * 3] = a;
    this.#slots[slot * 3 + 1] = b;
    this.#slots[slot * 3 + 2] = value;
  }

  #grow(): void {
    const old = this.#slots;
    this.#mask = 2 * this.#mask + 1;
    this.#slots = new Int32Array(3 * (this.#mask + 1)).fill(EMPTY);
    for (let at = 0; at < old.length; at += 3) if (old[at] !== EMPTY) this.#put(old[at], old[at + 1], old[at + 2]);
  }
}

function mix(a: number, b: number): number {
  let h = Math.imul(a, 0x9e3779b1) ^ Math.imul(b, 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 15), 0x2c1b3c6d);
  return (h ^ (h >>> 13)) >>> 0;
}

/** A set of 64-bit fingerprints in typed arrays: open addressing, at most three quarters full, 8 bytes a slot. */
export class Fingerprints {
  #mask = (1 << 16) - 1;
  #slots = new Int32Array(2 << 16);
  #count = 0;

  get size(): number {
    return this.#count;
  }

  get bytes(): number {
    return this.#slots.byteLength;
  }

  /** The probability that two distinct states share a fingerprint. */
  get collisionProbability(): number {
    return this.#count ** 2 / 2 ** 65;
  }

  /** Adds the fingerprint of the first `count` words. Returns false if it was already present. */
  add(words: Int32Array, count: number): boolean {
    let a = 0x2545f491 ^ count;
    let b = 0x9e3779b9;
    for (let i = 0; i < count; i++) {
      const word = words[i];
      a = Math.imul(a ^ word, 0xcc9e2d51);
      b = Math.imul(b ^ word, 0x85ebca77);
      a = (Math.imul((a << 13) | (a >>> 19), 5) + 0xe6546b64) ^ (b >>> 7);
      b = Math.imul((b << 17) | (b >>> 15), 9) + 0x38495ab5;
    }
    a = avalanche(a ^ Math.imul(b, 0x27d4eb2f));
    b = avalanche(b ^ a);
    if (a === 0 && b === 0) b = 1; // zero marks an empty slot
    if (!this.#put(a, b)) return false;
    if (4 * ++this.#count > 3 * this.#mask) this.#grow();
    return true;
  }

  #put(a: number, b: number): boolean {
    const slots = this.#slots;
    let slot = a & this.#mask;
    while (true) {
      const at = 2 * slot;
      const x = slots[at];
      const y = slots[at + 1];
      if (x === 0 && y === 0) {
        slots[at] = a;
        slots[at + 1] = b;
        return true;
      }
      if (x === a && y === b) return false;
      slot = (slot + 1) & this.#mask;
    }
  }

  #grow(): void {
    const old = this.#slots;
    this.#mask = 2 * this.#mask + 1;
    this.#slots = new Int32Array(2 * (this.#mask + 1));
    for (let at = 0; at < old.length; at += 2) if (old[at] !== 0 || old[at + 1] !== 0) this.#put(old[at], old[at + 1]);
  }
}
