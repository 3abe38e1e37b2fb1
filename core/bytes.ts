// The comparison of bytes, which `core/` and `effects/` share. `entry.ts` has their type, and is public.

/** Also compares other sequences of numbers, such as the result of a user's codec. */
export function equalBytes(a: ArrayLike<number>, b: ArrayLike<number>): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}
