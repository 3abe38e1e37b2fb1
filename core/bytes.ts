// The comparison of bytes, which `core/` and `effects/` share. `entry.ts` has their type, and is public.

/** From this length on, comparing four bytes at a time saves more than its two views cost. */
const MIN_LENGTH_FOR_WORDS = 256;

/** Also compares other sequences of numbers, such as the result of a user's codec. */
export function equalBytes(a: ArrayLike<number>, b: ArrayLike<number>): boolean {
  if (a.length !== b.length) return false;
  const isLong = a.length >= MIN_LENGTH_FOR_WORDS && a instanceof Uint8Array && b instanceof Uint8Array;
  for (let i = isLong ? lengthOfEqualWords(a, b) : 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}

/** The length of the common prefix, rounded down to a multiple of four. */
function lengthOfEqualWords(a: Uint8Array, b: Uint8Array): number {
  const one = new DataView(a.buffer, a.byteOffset, a.length);
  const other = new DataView(b.buffer, b.byteOffset, b.length);
  const end = a.length - a.length % 4;
  let at = 0;
  while (at < end && one.getInt32(at, true) === other.getInt32(at, true)) at += 4;
  return at;
}
