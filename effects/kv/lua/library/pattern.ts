// Matches Lua 5.1 patterns by backtracking, as `lstrlib.c` does. Every step is metered, so that no pattern can run
// forever.
//
// The matching methods take a position `at` in the text and a position `patternAt` in the pattern. They return the
// position in the text at which the match ends, or -1 if there is no match.
import { LuaError } from "../arguments.ts";
import { meter } from "../meter.ts";
import type { Value } from "../table.ts";

/** The lengths that mark a capture that is not closed yet, and the position capture `()`. */
const OPEN = -1;
const POSITION = -2;
const MAX_CAPTURES = 32;
const MAX_DEPTH = 200;

const CLASSES = new Map(
  Object.entries({
    a: /[A-Za-z]/,
    c: /[^ -~\x80-\xff]/,
    d: /\d/,
    l: /[a-z]/,
    p: /[!-/:-@[-`{-~]/,
    s: /[\t-\r ]/,
    u: /[A-Z]/,
    w: /[A-Za-z\d]/,
    x: /[A-Fa-f\d]/,
    z: /\0/,
  }).flatMap(([name, members]) => {
    const has = Array.from({ length: 256 }, (_, code) => members.test(String.fromCharCode(code)));
    return [[name, has], [name.toUpperCase(), has.map((is) => !is)]] as const;
  }),
);

export class Matcher {
  readonly #text: string;
  readonly #pattern: string;
  readonly #captures: { readonly start: number; length: number }[] = [];

  constructor(text: string, pattern: string) {
    this.#text = text;
    [this.#pattern] = pattern.split("\0", 1);
  }

  /** The end of the match that begins at `start`, or -1. */
  matchAt(start: number): number {
    this.#captures.length = 0;
    return this.#match(start, 0, 0);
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
    const text = this.#text;
    const pattern = this.#pattern;
    if (depth++ > MAX_DEPTH) throw new LuaError("pattern too complex");
    while (patternAt < pattern.length && at >= 0) {
      meter.scan(8);
      const symbol = pattern[patternAt];
      const escaped = symbol === "%" ? pattern[patternAt + 1] : "";
      if (symbol === "(" || symbol === ")") return this.#capture(at, patternAt, depth);
      if (symbol === "$" && patternAt + 1 === pattern.length) return at === text.length ? at : -1;
      if (escaped === "b") {
        at = this.#balanced(at, patternAt + 2);
        patternAt += 4;
      } else if (escaped >= "0" && escaped <= "9") {
        at = this.#backReference(at, Number(escaped));
        patternAt += 2;
      } else if (escaped === "f") {
        patternAt += 2;
        if (pattern[patternAt] !== "[") throw new LuaError("missing '[' after '%f' in pattern");
        const end = this.#itemEnd(patternAt);
        if (this.#accepts(text[at - 1] ?? "\0", patternAt, end) || !this.#accepts(text[at] ?? "\0", patternAt, end)) {
          return -1;
        }
        patternAt = end;
      } else {
        const end = this.#itemEnd(patternAt);
        if (end < pattern.length && "?*+-".includes(pattern[end])) return this.#repeat(at, patternAt, end, depth);
        if (!this.#accepts(text[at++], patternAt, end)) return -1;
        patternAt = end;
      }
    }
    return at;
  }

  /**
   * Matches the item from `patternAt` to `end`, which a quantifier follows, and then the rest. Only `-` prefers the shortest
   * run.
   */
  #repeat(at: number, patternAt: number, end: number, depth: number): number {
    const quantifier = this.#pattern[end];
    let result = -1;
    if (quantifier === "-") {
      for (;;) {
        result = this.#match(at, end + 1, depth);
        if (result >= 0 || !this.#accepts(this.#text[at++], patternAt, end)) return result;
      }
    }
    let count = 0;
    while ((quantifier !== "?" || count === 0) && this.#accepts(this.#text[at + count], patternAt, end)) count++;
    for (; result < 0 && count >= (quantifier === "+" ? 1 : 0); count--) {
      result = this.#match(at + count, end + 1, depth);
    }
    return result;
  }

  /** Opens or closes a capture, matches the rest, and undoes the change if the rest does not match. */
  #capture(at: number, patternAt: number, depth: number): number {
    if (this.#pattern[patternAt] === "(") {
      const isPosition = this.#pattern[patternAt + 1] === ")";
      this.#captures.push({ start: at, length: isPosition ? POSITION : OPEN });
      if (this.#captures.length > MAX_CAPTURES) {
        throw new LuaError("too many captures");
      }
      const result = this.#match(at, patternAt + (isPosition ? 2 : 1), depth);
      if (result < 0) this.#captures.pop();
      return result;
    }
    const open = this.#captures.findLast(({ length }) => length === OPEN);
    if (open === undefined) throw new LuaError("invalid pattern capture");
    open.length = at - open.start;
    const result = this.#match(at, patternAt + 1, depth);
    if (result < 0) open.length = OPEN;
    return result;
  }

  /** `%bxy`: matches from an x to its balancing y. */
  #balanced(at: number, patternAt: number): number {
    if (patternAt + 1 >= this.#pattern.length) throw new LuaError("unbalanced pattern");
    if (this.#text[at] !== this.#pattern[patternAt]) return -1;
    for (let open = 1; ++at < this.#text.length; meter.scan(2)) {
      if (this.#text[at] === this.#pattern[patternAt + 1]) open--;
      else if (this.#text[at] === this.#pattern[patternAt]) open++;
      if (open === 0) return at + 1;
    }
    return -1;
  }

  #backReference(at: number, index: number): number {
    const { start, length } = this.#captures[index - 1] ?? { start: 0, length: OPEN };
    if (length === OPEN) throw new LuaError("invalid capture index");
    if (length === POSITION) return -1;
    meter.scan(length);
    return this.#text.startsWith(this.#text.slice(start, start + length), at) ? at + length : -1;
  }

  /** The end of the single-character item at `patternAt`. */
  #itemEnd(patternAt: number): number {
    const pattern = this.#pattern;
    if (pattern[patternAt] === "%" && patternAt + 1 === pattern.length) {
      throw new LuaError("malformed pattern (ends with '%')");
    }
    if (pattern[patternAt] !== "[") return patternAt + (pattern[patternAt] === "%" ? 2 : 1);
    patternAt += pattern[patternAt + 1] === "^" ? 2 : 1;
    do {
      if (patternAt >= pattern.length) throw new LuaError("malformed pattern (missing ']')");
      patternAt += pattern[patternAt] === "%" ? 2 : 1;
    } while (pattern[patternAt] !== "]");
    return patternAt + 1;
  }

  /** Whether the single-character item from `patternAt` to `end` matches `character`. */
  #accepts(character: string | undefined, patternAt: number, end: number): boolean {
    const pattern = this.#pattern;
    meter.scan(4 + end - patternAt);
    if (character === undefined) return false;
    if (pattern[patternAt] === "%") return isInClass(character, pattern[patternAt + 1]);
    if (pattern[patternAt] !== "[") return pattern[patternAt] === "." || pattern[patternAt] === character;
    const isNegated = pattern[patternAt + 1] === "^";
    for (patternAt += isNegated ? 2 : 1; patternAt < end - 1; patternAt++) {
      const low = pattern[patternAt];
      if (low === "%") {
        if (isInClass(character, pattern[++patternAt])) return !isNegated;
        continue;
      }
      if (pattern[patternAt + 1] === "-" && patternAt + 2 < end - 1) patternAt += 2;
      if (low <= character && character <= pattern[patternAt]) return !isNegated;
    }
    return isNegated;
  }
}

function isInClass(character: string, name: string): boolean {
  return CLASSES.get(name)?.[character.charCodeAt(0)] ?? character === name;
}
