// Randomness for election timeouts and identifiers.
import type { Bytes } from "../../../core/entry.ts";

/** A source of randomness. Tests and simulations use {@linkcode seededRandom}. */
export interface Random {
  /** A number in [0, 1). */
  next(): number;
  /** Returns `length` random bytes. Those of {@linkcode systemRandom} are cryptographically secure. */
  bytes(length: number): Bytes;
}

/**
 * The runtime's random number generators.
 *
 * @category Custom components
 */
export const systemRandom: Random = {
  next: () => Math.random(),
  bytes: (length) => crypto.getRandomValues(new Uint8Array(length)),
};

/** A unique name: `length` random bytes in hexadecimal. */
export function randomName(random: Random, length = 8): string {
  return Array.from(random.bytes(length), (byte) => byte.toString(16).padStart(2, "0")).join("");
}

/**
 * A deterministic generator (mulberry32) for tests and simulations. Do not use it for secrets.
 *
 * @category Custom components
 */
export function seededRandom(seed: number): Random {
  let state = seed >>> 0;
  const next = (): number => {
    state = (state + 0x6d2b79f5) >>> 0;
    let mixed = Math.imul(state ^ (state >>> 15), state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 0x1_0000_0000;
  };
  return { next, bytes: (length) => Uint8Array.from({ length }, () => Math.floor(next() * 256)) };
}
