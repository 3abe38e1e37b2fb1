/** A `Map` whose keys are objects, for all objects of a large state. V8 refuses more than 2^24 entries in one `Map`. */
export class ObjectMap<V> {
  readonly #maps: Map<object, V>[] = [new Map()];

  get(key: object): V | undefined {
    for (const map of this.#maps) {
      const value = map.get(key);
      if (value !== undefined) return value;
    }
    return undefined;
  }

  /** `key` must be new. */
  add(key: object, value: V): void {
    if (this.#maps[0].size >= 2 ** 23) this.#maps.unshift(new Map());
    this.#maps[0].set(key, value);
  }
}
