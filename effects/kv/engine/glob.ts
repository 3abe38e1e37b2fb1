// Redis glob patterns.
import type { Bytes } from "../../../core/entry.ts";

const STAR = 0x2a;
const QUESTION_MARK = 0x3f;
const OPEN = 0x5b;
const CLOSE = 0x5d;
const BACKSLASH = 0x5c;
const CARET = 0x5e;
const DASH = 0x2d;

/** Returned in place of a position in the pattern. */
const NO_MATCH = -1;

/**
 * Whether the whole key matches. Supports `*`, `?`, `[a-c]`, `[^a]` and backslash escapes, in time proportional to the
 * product of the lengths. As in Redis, the empty key matches only `*` and the empty pattern.
 */
export function matchesGlob(pattern: Bytes, key: Bytes): boolean {
  if (key.length === 0 && pattern.length > 1) return false;
  let patternAt = 0;
  let keyAt = 0;
  // Only the last `*` needs backtracking. These are its position, and the end of the part of the key that it covers.
  let star: number | undefined;
  let starMatchEnd = 0;
  for (;;) {
    if (patternAt < pattern.length && pattern[patternAt] === STAR) {
      star = patternAt;
      starMatchEnd = keyAt;
      patternAt++;
      if (patternAt === pattern.length) return true;
      continue;
    }
    if (keyAt === key.length) return patternAt === pattern.length;

    const next = matchOne(pattern, patternAt, key[keyAt]);
    if (next !== NO_MATCH) {
      patternAt = next;
      keyAt++;
      continue;
    }
    if (star === undefined) return false;
    // Lets the `*` cover one more byte, and tries the rest of the pattern again.
    starMatchEnd++;
    patternAt = star + 1;
    keyAt = starMatchEnd;
  }
}

/** The prefix that all matching keys share. */
export function literalPrefix(pattern: Bytes): Bytes {
  const prefix: number[] = [];
  for (let patternAt = 0; patternAt < pattern.length; patternAt++) {
    const byte = pattern[patternAt];
    if (byte === STAR || byte === QUESTION_MARK || byte === OPEN) break;
    if (isEscape(pattern, patternAt)) patternAt++;
    prefix.push(pattern[patternAt]);
  }
  return Uint8Array.from(prefix);
}

/** Returns the position after the pattern element at `at`, or `NO_MATCH` if `byte` does not match it. */
function matchOne(pattern: Bytes, at: number, byte: number): number {
  if (at >= pattern.length) return NO_MATCH;
  if (pattern[at] === QUESTION_MARK) return at + 1;
  if (pattern[at] === OPEN) return matchClass(pattern, at + 1, byte);
  const literalAt = isEscape(pattern, at) ? at + 1 : at;
  return pattern[literalAt] === byte ? literalAt + 1 : NO_MATCH;
}

/** Like `matchOne`, for the class whose content starts at `from`. An unclosed class extends to the end of the pattern. */
function matchClass(pattern: Bytes, from: number, byte: number): number {
  const isNegated = pattern[from] === CARET;
  let at = isNegated ? from + 1 : from;
  let isListed = false;
  while (at < pattern.length && pattern[at] !== CLOSE) {
    if (isEscape(pattern, at)) {
      isListed ||= pattern[at + 1] === byte;
      at += 2;
    } else if (isRange(pattern, at)) {
      isListed ||= isBetween(byte, pattern[at], pattern[at + 2]);
      at += 3;
    } else {
      isListed ||= pattern[at] === byte;
      at += 1;
    }
  }
  return isListed === isNegated ? NO_MATCH : Math.min(at + 1, pattern.length);
}

/** A backslash at the end of the pattern stands for itself. */
function isEscape(pattern: Bytes, at: number): boolean {
  return pattern[at] === BACKSLASH && at + 1 < pattern.length;
}

function isRange(pattern: Bytes, at: number): boolean {
  return at + 2 < pattern.length && pattern[at + 1] === DASH;
}

/** The ends of a range may be in either order. */
function isBetween(byte: number, a: number, b: number): boolean {
  return byte >= Math.min(a, b) && byte <= Math.max(a, b);
}
