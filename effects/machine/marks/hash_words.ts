// The 32-bit hashes of which those of states and replies are made. Marks are stored, and compared across releases, so never
// change a result.

const NUMBER = 4;
const STRING = 5;

const FLOAT = new DataView(new ArrayBuffer(8));

export function hashNumber(value: number): number {
  if (Number.isNaN(value)) return NUMBER; // Its bits depend on the processor.
  FLOAT.setFloat64(0, value + 0); // The addition turns -0 into 0.
  return mix(mix(NUMBER, FLOAT.getInt32(0)), FLOAT.getInt32(4));
}

/** FNV-1a over every `stride`th UTF-16 code unit, and the length. */
export function hashChars(text: string, first = 0, stride = 1): number {
  let hash = 0x811c9dc5 | 0;
  for (let i = first; i < text.length; i += stride) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  return mix(hash, text.length + STRING);
}

/** Functions and symbols count as null. */
export function hashPrimitive(value: unknown): number {
  if (typeof value === "string") return hashChars(value);
  if (typeof value === "number") return hashNumber(value);
  if (typeof value === "boolean") return value ? 2 : 3;
  if (typeof value === "bigint") return mix(12, hashChars(value.toString(16)));
  return value === undefined ? 11 : 1;
}

/** Adds a word to a hash, and spreads it over all bits with the finalizer of MurmurHash3. */
export function mix(hash: number, word: number): number {
  let mixed = Math.imul(hash, 0x9e3779b1) + word | 0;
  mixed = Math.imul(mixed ^ mixed >>> 16, 0x85ebca6b);
  mixed = Math.imul(mixed ^ mixed >>> 13, 0xc2b2ae35);
  return mixed ^ mixed >>> 16;
}
