// Matches Lua 5.1 patterns by backtracking, as `lstrlib.c` does. Every step is metered, so that no pattern can run
// forever.
//
// The matching methods take a position `at` in the text and a position `patternAt` in the pattern. They return the
// position in the text at which the match ends, or `NO_MATCH`. `depth` counts the recursive calls.
import { LuaError } from "../arguments.ts";
import { meter } from "../meter.ts";
import type { Value } from "../table.ts";
import { itemEnd, matchesItem } from "./pattern_items.ts";

export const NO_MATCH = -1;

/** The lengths that mark a capture that is not closed yet, and the position capture `()`. */
const OPEN = -1;
const POSITION = -2;
const MAX_CAPTURES = 32;
const MAX_DEPTH = 200;

export class Matcher {
  readonly #text: string;
  readonly #pattern: string;
  readonly #captures: { readonly start: number; length: number }[] = [];

  constructor(text: string, pattern: string) {
    this.#text = text;
    // As in C, a NUL ends the pattern.
    [this.#pattern] = pattern.split("\0", 1);
  }

  /** The end of the match that begins at `start`, or `NO_MATCH`. */
  matchAt(start: number): number {
    this.#captures.length = 0;
    return this.#match(start, /* patternAt */ 0, /* depth */ 0);
  }

  /** The captures of the last match, or `whole` if the pattern has none. */
  captures(whole?: string): Value[] {
    if (this.#captures.length === 0) return whole === undefined ? [] : [whole];
    return this.#captures.map(({ start, length }) => {
      if (length === OPEN) throw new LuaError("unfinished capture");
      return length === POSITION ? start + 1 : this.#text.slice(start, start + length);
    });
  }

  /** Matches the rest of the pattern, from `patternAt` on, against the text at `at`. */
  #match(at: number, patternAt: number, depth: number): number {
    const pattern = this.#pattern;
    if (depth > MAX_DEPTH) throw new LuaError("pattern too complex");
    // Elements that may need backtracking match the rest by recursion. All others advance the two positions.
    while (patternAt < pattern.length && at !== NO_MATCH) {
      meter.scan(8);
      const symbol = pattern[patternAt];
      if (symbol === "(") return this.#openCapture(at, patternAt, depth + 1);
      if (symbol === ")") return this.#closeCapture(at, patternAt, depth + 1);
      if (symbol === "$" && patternAt + 1 === pattern.length) return at === this.#text.length ? at : NO_MATCH;

      // `%bxy`, `%1` and `%f[set]` have rules of their own. Anything else is an item, which matches one character.
      const escaped = symbol === "%" ? pattern[patternAt + 1] : "";
      if (escaped === "b") {
        at = this.#balanced(at, patternAt + 2);
        patternAt += "%bxy".length;
      } else if (escaped >= "0" && escaped <= "9") {
        at = this.#backReference(at, Number(escaped));
        patternAt += 2;
      } else if (escaped === "f") {
        const end = frontierEnd(pattern, patternAt + 2);
        if (!this.#isFrontier(at, patternAt + 2, end)) return NO_MATCH;
        patternAt = end;
      } else {
        const end = itemEnd(pattern, patternAt);
        if (pattern[end] === "-") return this.#repeatShortest(at, patternAt, end, depth + 1);
        if (isGreedyQuantifier(pattern[end])) return this.#repeatLongest(at, patternAt, end, depth + 1);
        if (!this.#accepts(this.#text[at], patternAt, end)) return NO_MATCH;
        at++;
        patternAt = end;
      }
    }
    return at;
  }

  /** Matches the item from `patternAt` to the `-` at `end` as few times as possible, and then the rest. */
  #repeatShortest(at: number, patternAt: number, end: number, depth: number): number {
    for (;; at++) {
      const result = this.#match(at, end + 1, depth);
      if (result !== NO_MATCH) return result;
      if (!this.#accepts(this.#text[at], patternAt, end)) return NO_MATCH;
    }
  }

  /** Matches the item from `patternAt` to the `?`, `*` or `+` at `end` as often as possible, and then the rest. */
  #repeatLongest(at: number, patternAt: number, end: number, depth: number): number {
    const quantifier = this.#pattern[end];
    const min = quantifier === "+" ? 1 : 0;
    const max = quantifier === "?" ? 1 : Infinity;
    let count = 0;
    while (count < max && this.#accepts(this.#text[at + count], patternAt, end)) count++;
    for (; count >= min; count--) {
      const result = this.#match(at + count, end + 1, depth);
      if (result !== NO_MATCH) return result;
    }
    return NO_MATCH;
  }

  /** Opens a capture and matches the rest. The capture is removed again if the rest does not match. */
  #openCapture(at: number, patternAt: number, depth: number): number {
    const isPosition = this.#pattern[patternAt + 1] === ")";
    this.#captures.push({ start: at, length: isPosition ? POSITION : OPEN });
    if (this.#captures.length > MAX_CAPTURES) throw new LuaError("too many captures");
    const result = this.#match(at, patternAt + (isPosition ? 2 : 1), depth);
    if (result === NO_MATCH) this.#captures.pop();
    return result;
  }

  /** Closes the innermost capture and matches the rest. The capture is reopened if the rest does not match. */
  #closeCapture(at: number, patternAt: number, depth: number): number {
    const open = this.#captures.findLast(({ length }) => length === OPEN);
    if (open === undefined) throw new LuaError("invalid pattern capture");
    open.length = at - open.start;
    const result = this.#match(at, patternAt + 1, depth);
    if (result === NO_MATCH) open.length = OPEN;
    return result;
  }

  /** `%bxy`: matches from an x to its balancing y. `patternAt` is the position of the x. */
  #balanced(at: number, patternAt: number): number {
    if (patternAt + 1 >= this.#pattern.length) throw new LuaError("unbalanced pattern");
    const opening = this.#pattern[patternAt];
    const closing = this.#pattern[patternAt + 1];
    if (this.#text[at] !== opening) return NO_MATCH;
    let unclosed = 1;
    for (let i = at + 1; i < this.#text.length; i++) {
      if (this.#text[i] === closing) unclosed--;
      else if (this.#text[i] === opening) unclosed++;
      if (unclosed === 0) return i + 1;
      meter.scan(2);
    }
    return NO_MATCH;
  }

  /** `%f[set]`: whether the character at `at` is in the set and the previous one is not. A NUL pads the text. */
  #isFrontier(at: number, setAt: number, end: number): boolean {
    return !this.#accepts(this.#text[at - 1] ?? "\0", setAt, end) && this.#accepts(this.#text[at] ?? "\0", setAt, end);
  }

  /** `%1` to `%9`: matches the text of an earlier capture again. */
  #backReference(at: number, index: number): number {
    const { start, length } = this.#captures[index - 1] ?? { start: 0, length: OPEN };
    if (length === OPEN) throw new LuaError("invalid capture index");
    if (length === POSITION) return NO_MATCH;
    meter.scan(length);
    return this.#text.startsWith(this.#text.slice(start, start + length), at) ? at + length : NO_MATCH;
  }

  /** Whether the item from `patternAt` to `end` matches `character`, which is undefined at the end of the text. */
  #accepts(character: string | undefined, patternAt: number, end: number): boolean {
    meter.scan(4 + end - patternAt);
    return character !== undefined && matchesItem(character, this.#pattern, patternAt, end);
  }
}

function isGreedyQuantifier(symbol: string | undefined): boolean {
  return symbol === "?" || symbol === "*" || symbol === "+";
}

/** The end of the set that must follow `%f`. */
function frontierEnd(pattern: string, setAt: number): number {
  if (pattern[setAt] !== "[") throw new LuaError("missing '[' after '%f' in pattern");
  return itemEnd(pattern, setAt);
}
