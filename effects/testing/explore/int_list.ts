// A growable `Int32Array`.

/** A list of 32-bit numbers. */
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
    for (let i = 0, at = this.#length; i < count; i++) items[at + i] = values[i];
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
