// A small cache for functions of a string.

const MAX_CACHED = 1_024;
const MAX_CACHED_CHARS = 256;

/**
 * Remembers the latest results of `compute`. A log repeats its field names on every line, and each payload for every
 * follower.
 */
export function cached<A>(compute: (text: string) => A): (text: string) => A {
  const results = new Map<string, A>();
  return (text) => {
    const known = results.get(text);
    if (known !== undefined) return known;
    const result = compute(text);
    if (results.size === MAX_CACHED) results.clear();
    if (text.length <= MAX_CACHED_CHARS) results.set(text, result);
    return result;
  };
}
