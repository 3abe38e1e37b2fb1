// A running checksum that detects changed, missing and reordered lines.
import { avalanche, HIGH_SEED } from "./hash.ts";

/** The initial checksum. */
export const INITIAL_CHECKSUM: number = HIGH_SEED;

const ENCODER = new TextEncoder();

/** Adds the UTF-8 bytes of `text` to a running checksum, with the arithmetic of a `Hasher`'s upper lane. */
export function addToChecksum(sum: number, text: string): number {
  const bytes = ENCODER.encode(text);
  let [lane, at] = [mixWord(sum, bytes.length), 0];
  for (; at + 4 <= bytes.length; at += 4) {
    lane = mixWord(lane, bytes[at] | bytes[at + 1] << 8 | bytes[at + 2] << 16 | bytes[at + 3] << 24);
  }
  if (at === bytes.length) return lane;
  let rest = 0;
  for (; at < bytes.length; at++) rest = (rest << 8) | bytes[at];
  return mixWord(lane, rest);
}

/** Finalizes a running checksum. */
export function finalizeChecksum(sum: number): number {
  return avalanche(sum) >>> 0;
}

function mixWord(lane: number, word: number): number {
  const mixed = lane ^ Math.imul(word, 0xcc9e2d51);
  return (Math.imul((mixed << 13) | (mixed >>> 19), 5) + 0xe6546b64) | 0;
}
