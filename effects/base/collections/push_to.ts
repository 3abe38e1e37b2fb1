// A helper for maps of arrays.

/** Appends `value` to the array at `key`, creating the array if needed. */
export function pushTo<K, A>(lists: Map<K, A[]>, key: K, value: A): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [value]);
  else list.push(value);
}
