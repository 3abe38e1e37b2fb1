// Independent random streams derived from one seed.
import { type Random, seededRandom } from "../../base/random/random.ts";

/**
 * The random stream for `seed` and `name`. Each use has its own stream, so changing one use does not affect the others.
 */
export function randomStream(seed: number, name: string): Random {
  let state = mixBits(seed);
  for (let i = 0; i < name.length; i++) state = mixBits(state ^ name.charCodeAt(i));
  return seededRandom(state);
}

/** An integer hash with the constants of MurmurHash3's finalizer, so that similar names give unrelated streams. */
function mixBits(state: number): number {
  const spread = Math.imul(state + 0x9e3779b9, 0x85ebca6b);
  return Math.imul(spread ^ (spread >>> 13), 0xc2b2ae35) ^ (spread >>> 16);
}
