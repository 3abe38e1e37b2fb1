// Finds the keys for the `EDIT` patch between two objects (see `json_patch.ts`). The order of keys is part of a store's
// state, because every replica must list them in the same order.
import { type Container, isArrayIndex } from "./json_patch.ts";
import { keysOf, valuesOf } from "./edit_object.ts";

/**
 * The keys to remove from `old` and the keys to set afterwards, so that it has `keys` with `values`, in that order. Returns
 * null if no such edit gives that order, or if listing all keys is shorter.
 */
export function changedKeys(
  old: Container,
  keys: readonly string[],
  values: readonly unknown[],
): { removed: Set<string>; set: string[] } | null {
  const oldKeys = keysOf(old);
  const oldValues = valuesOf(old, oldKeys);
  const removed = new Set<string>();
  const set: string[] = [];
  // The next old key that is neither kept nor removed yet.
  let at = 0;
  let hasAppended = false;
  for (let i = 0; i < keys.length; i++) {
    const key = keys[i];
    const isAdded = key !== oldKeys[at] && (!Object.hasOwn(old, key) || removed.has(key));
    if (isAdded) {
      hasAppended ||= !isArrayIndex(key); // JavaScript sorts such keys, whenever they are added
      set.push(key);
      continue;
    }
    // An edit adds keys at the end, so it cannot put a kept key after an added one.
    if (hasAppended) return null;
    for (; oldKeys[at] !== key; at++) removed.add(oldKeys[at]);
    if (values[i] !== oldValues[at]) set.push(key);
    at++;
  }
  for (const key of oldKeys.slice(at)) removed.add(key);
  return set.length === keys.length && removed.size > keys.length ? null : { removed, set };
}
