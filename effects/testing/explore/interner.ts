// Interning: maps equal values to the same small integer.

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
