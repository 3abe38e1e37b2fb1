// Copies and edits the objects of a store's state, and applies an `EDIT` patch (see `json_patch.ts`). The forms of the
// copies are chosen for V8's speed with small and with very large objects.
import { type Build, childOf, type Container, isArrayIndex, type Patch } from "./json_patch.ts";

/** From this size, V8 stores an object as a hash table, where a loop over its keys beats spreading it. */
const MIN_DICTIONARY_KEYS = 128;

/** The keys of each large object that has been edited, which V8 would have to sort again for every listing. */
const KEYS = new WeakMap<Container, readonly string[]>();

export function keysOf(frozen: Container): readonly string[] {
  return KEYS.get(frozen) ?? Object.keys(frozen);
}

export function valuesOf(object: Container, keys: readonly string[]): readonly unknown[] {
  return keys.length < MIN_DICTIONARY_KEYS ? Object.values(object) : keys.map((key) => object[key]);
}

/** Applies an `EDIT` patch to a copy of `old`. */
export function editObject(old: Container, patch: readonly Patch[], build: Build): Container {
  const removed = patch[1] as string[];
  const keys = removed.length === 0 ? KEYS.get(old)?.slice() ?? Object.keys(old) : withoutKeys(keysOf(old), removed);
  // A spread is several times slower once it has seen many shapes. Unlike it, `Object.assign` would set the prototype.
  const isAssignable = keys.length < MIN_DICTIONARY_KEYS && removed.length === 0 && !Object.hasOwn(old, "__proto__");
  const result: Container = isAssignable ? Object.assign({}, old) : {};
  if (!isAssignable) {
    for (const key of keys) define(result, key, old[key]);
  }

  // JavaScript lists integer keys first, so after adding one, `keys` is no longer in the object's order.
  let isOrdered = true;
  for (let i = 2; i < patch.length; i += 2) {
    const key = patch[i] as string;
    if (!Object.hasOwn(result, key)) {
      keys.push(key);
      isOrdered &&= !isArrayIndex(key);
    }
    define(result, key, build(patch[i + 1], childOf(old, key)));
  }
  if (isOrdered && keys.length >= MIN_DICTIONARY_KEYS) KEYS.set(result, keys);
  KEYS.delete(old);
  return result;
}

function withoutKeys(keys: readonly string[], removed: readonly string[]): string[] {
  const set = new Set(removed);
  return keys.filter((key) => !set.has(key));
}

/** Applies an `EDIT` patch in place. */
export function editDraftObject(draft: Container, patch: readonly Patch[], build: Build): Container {
  KEYS.delete(draft);
  // A key can be both removed and set, which moves it to the end.
  const values: unknown[] = [];
  for (let i = 2; i < patch.length; i += 2) values.push(build(patch[i + 1], childOf(draft, patch[i] as string)));
  for (const key of patch[1] as string[]) delete draft[key];
  values.forEach((value, i) => define(draft, patch[2 + 2 * i] as string, value));
  return draft;
}

/** Sets an own property, even if its name is `__proto__`. */
export function define(object: Container, key: string, value: unknown): void {
  if (key !== "__proto__") object[key] = value;
  else Object.defineProperty(object, key, { value, enumerable: true, writable: true, configurable: true });
}

/** A copy of `object` with each value mapped. */
export function mapObject(object: Container, map: (item: unknown, key: string) => unknown): Container {
  const keys = Object.keys(object);
  const result = keys.length < MIN_DICTIONARY_KEYS ? { ...object } : {};
  for (const key of keys) define(result, key, map(object[key], key));
  return result;
}
