// The rules of Lua 5.1's `ltable.c` that decide where a table stores a key: the size of the array part, which holds the
// keys 1 to n, and the hash of any other key. They decide the order of `pairs`, so they must match Redis.

/** An array part has at most 2^26 items. */
const MAX_ARRAY_LOG = 26;

const DOUBLE = new DataView(new ArrayBuffer(8));

/** Counts a table's keys during a rehash, to divide them between the array part and the hash part. */
class KeyCensus {
  #total = 0;
  /** At `log`, the number of integer keys up to 2^log and above 2^(log - 1). */
  readonly #countByLog = new Int32Array(MAX_ARRAY_LOG + 1);

  reset(): void {
    this.#total = 0;
    this.#countByLog.fill(0);
  }

  add(key: unknown): void {
    this.#total++;
    const isInteger = typeof key === "number" && (key | 0) === key;
    if (isInteger && key > 0 && key <= 1 << MAX_ARRAY_LOG) this.#countByLog[ceilLog2(key)]++;
  }

  /** The largest power of two for which the array part would be more than half full, or 0. */
  bestArraySize(): number {
    let best = 0;
    let inArray = 0;
    for (let log = 0; (1 << log) >> 1 < this.#total; log++) {
      const size = 1 << log;
      inArray += this.#countByLog[log];
      if (this.#countByLog[log] > 0 && inArray > size >> 1) best = size;
    }
    return best;
  }

  /** The number of keys that an array part of this size cannot hold. */
  countOutside(arraySize: number): number {
    let count = this.#total;
    for (let log = 0; 1 << log <= arraySize; log++) count -= this.#countByLog[log];
    return count;
  }
}

/** All tables share one census, so that a rehash does not allocate one. */
export const census = new KeyCensus();

/** The hash functions of Lua 5.1 for strings, numbers and booleans. */
export function hashOf(key: unknown): number {
  if (typeof key === "string") {
    let hash = key.length;
    for (let i = key.length - 1; i >= 0; i--) hash ^= (hash << 5) + (hash >>> 2) + key.charCodeAt(i);
    return hash;
  }
  if (typeof key !== "number" || key === 0) return key ? 1 : 0;
  DOUBLE.setFloat64(0, key);
  return DOUBLE.getUint32(0) + DOUBLE.getUint32(4) >>> 0;
}

export function ceilLog2(n: number): number {
  return 32 - Math.clz32(n - 1);
}
