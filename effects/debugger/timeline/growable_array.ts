// Typed arrays that grow as values are pushed. A track has several numbers for each of millions of steps, which these keep
// compact and outside the JavaScript heap.

type NumericArray = Uint8Array<ArrayBuffer> | Int32Array<ArrayBuffer> | Float64Array<ArrayBuffer>;

/** A typed array that doubles its capacity when full. */
class GrowableArray<A extends NumericArray> {
  length = 0;
  #array: A;
  readonly #make: (length: number) => A;

  /** `make` allocates a zero-filled array. */
  constructor(make: (length: number) => A) {
    this.#make = make;
    this.#array = make(1024);
  }

  push(value: number): void {
    if (this.length === this.#array.length) {
      const grown = this.#make(2 * this.length);
      grown.set(this.#array);
      this.#array = grown;
    }
    this.#array[this.length++] = value;
  }

  /** Returns a copy without spare capacity. */
  finish(): A {
    const exact = this.#make(this.length);
    for (let i = 0; i < this.length; i++) exact[i] = this.#array[i];
    return exact;
  }

  at(index: number): number {
    return this.#array[index];
  }
}

export type GrowableBytes = GrowableArray<Uint8Array<ArrayBuffer>>;
/** 32-bit integers. */
export type GrowableWords = GrowableArray<Int32Array<ArrayBuffer>>;
export type GrowableNumbers = GrowableArray<Float64Array<ArrayBuffer>>;

export function growableBytes(): GrowableBytes {
  return new GrowableArray((length) => new Uint8Array(length));
}

export function growableWords(): GrowableWords {
  return new GrowableArray((length) => new Int32Array(length));
}

export function growableNumbers(): GrowableNumbers {
  return new GrowableArray((length) => new Float64Array(length));
}
