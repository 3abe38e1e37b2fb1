// Redis glob patterns.
import type { Bytes } from "../../../core/entry.ts";

const STAR = 0x2a;
const QUESTION_MARK = 0x3f;
const OPEN = 0x5b;
const CLOSE = 0x5d;
const BACKSLASH = 0x5c;
const CARET = 0x5e;
const DASH = 0x2d;

/**
 * Whether the whole key matches. Supports `*`, `?`, `[a-c]`, `[^a]` and backslash escapes, in time proportional to the
 * product of the lengths. As in Redis, the empty key matches only `*` and the empty pattern.
 */
export function matchesGlob(pattern: Bytes, key: Bytes): boolean {
  if (key.length === 0 && pattern.length > 1) return false;
  let patternAt = 0;
  let keyAt = 0;
  // The position of the last `*` in the pattern, if any, and the end of the part of the key that it has consumed.
  let star = -1;
  let starMatchEnd = 0;
  for (;;) {
    if (patternAt < pattern.length && pattern[patternAt] === STAR) {
      star = patternAt++;
      starMatchEnd = keyAt;
      if (patternAt === pattern.length) return true;
      continue;
    }
    if (keyAt === key.length) return patternAt === pattern.length;
    const next = patternAt < pattern.length ? matchOne(pattern, patternAt, key[keyAt]) : -1;
    if (next >= 0) {
      patternAt = next;
      keyAt++;
    } else if (star >= 0) { // Only the last `*` needs backtracking.
      patternAt = star + 1;
      keyAt = ++starMatchEnd;
    } else return false;
  }
}

/** The prefix that all matching keys share. */
export function literalPrefix(pattern: Bytes): Bytes {
  const prefix: number[] = [];
  for (let patternAt = 0; patternAt < pattern.length; patternAt++) {
    let byte = pattern[patternAt];
    if (byte === STAR || byte === QUESTION_MARK || byte === OPEN) break;
    if (byte === BACKSLASH && patternAt + 1 < pattern.length) byte = pattern[++patternAt];
    prefix.push(byte);
  }
  return Uint8Array.from(prefix);
}

/** Returns the position after the pattern element at `patternAt`, or -1 if `byte` does not match it. */
function matchOne(pattern: Bytes, patternAt: number, byte: number): number {
  switch (pattern[patternAt]) {
    case QUESTION_MARK:
      return patternAt + 1;
    case OPEN:
      return matchClass(pattern, patternAt + 1, byte);
    case BACKSLASH:
      if (patternAt + 1 < pattern.length) return pattern[patternAt + 1] === byte ? patternAt + 2 : -1;
      break;
  }
  return pattern[patternAt] === byte ? patternAt + 1 : -1;
}

/** Like `matchOne`, for a character class. An unclosed class extends to the end of the pattern. */
function matchClass(pattern: Bytes, from: number, byte: number): number {
  let patternAt = from;
  const negated = pattern[patternAt] === CARET;
  if (negated) patternAt++;
  let found = false;
  while (patternAt < pattern.length && pattern[patternAt] !== CLOSE) {
    if (pattern[patternAt] === BACKSLASH && patternAt + 1 < pattern.length) {
      if (pattern[++patternAt] === byte) found = true;
    } else if (patternAt + 2 < pattern.length && pattern[patternAt + 1] === DASH) {
      const low = Math.min(pattern[patternAt], pattern[patternAt + 2]);
      const high = Math.max(pattern[patternAt], pattern[patternAt + 2]);
      if (byte >= low && byte <= high) found = true;
      patternAt += 2;
    } else if (pattern[patternAt] === byte) found = true;
    patternAt++;
  }
  return found === negated ? -1 : Math.min(patternAt + 1, pattern.length);
}
