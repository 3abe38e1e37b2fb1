// Lua 5.1 patterns. Every step of backtracking is metered.
import { LuaError } from "../arguments.ts";
import { meter } from "../meter.ts";
import type { Value } from "../table.ts";

/** Special capture lengths. */
const [OPEN, POSITION] = [-1, -2];
const MAX_CAPTURES = 32;
const MAX_DEPTH = 200;

const CLASSES = new Map(
  Object.entries({
    ...{ a: /[A-Za-z]/, c: /[^ -~\x80-\xff]/, d: /\d/, l: /[a-z]/, p: /[!-/:-@[-`{-~]/, s: /[\t-\r ]/ },
    ...{ u: /[A-Z]/, w: /[A-Za-z\d]/, x: /[A-Fa-f\d]/, z: /\0/ },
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

  #match(at: number, p: number, depth: number): number {
    const [text, pattern] = [this.#text, this.#pattern];
    if (depth++ > MAX_DEPTH) throw new LuaError("pattern too complex");
    while (p < pattern.length && at >= 0) {
      meter.scan(8);
      const symbol = pattern[p];
      const escaped = symbol === "%" ? pattern[p + 1] : "";
      if (symbol === "(" || symbol === ")") return this.#capture(at, p, depth);
      if (symbol === "$" && p + 1 === pattern.length) return at === text.length ? at : -1;
      if (escaped === "b") [at, p] = [this.#balanced(at, p + 2), p + 4];
      else if (escaped >= "0" && escaped <= "9") [at, p] = [this.#backReference(at, Number(escaped)), p + 2];
      else if (escaped === "f") {
        if (pattern[p += 2] !== "[") throw new LuaError("missing '[' after '%f' in pattern");
        const end = this.#itemEnd(p);
        if (this.#accepts(text[at - 1] ?? "\0", p, end) || !this.#accepts(text[at] ?? "\0", p, end)) return -1;
        p = end;
      } else {
        const end = this.#itemEnd(p);
        if (end < pattern.length && "?*+-".includes(pattern[end])) return this.#repeat(at, p, end, depth);
        if (!this.#accepts(text[at++], p, end)) return -1;
        p = end;
      }
    }
    return at;
  }

  #repeat(at: number, p: number, end: number, depth: number): number {
    const quantifier = this.#pattern[end];
    let result = -1;
    if (quantifier === "-") {
      while ((result = this.#match(at, end + 1, depth)) < 0 && this.#accepts(this.#text[at++], p, end));
      return result;
    }
    let count = 0;
    while ((quantifier !== "?" || count === 0) && this.#accepts(this.#text[at + count], p, end)) count++;
    for (; result < 0 && count >= (quantifier === "+" ? 1 : 0); count--) {
      result = this.#match(at + count, end + 1, depth);
    }
    return result;
  }

  #capture(at: number, p: number, depth: number): number {
    if (this.#pattern[p] === "(") {
      const isPosition = this.#pattern[p + 1] === ")";
      if (this.#captures.push({ start: at, length: isPosition ? POSITION : OPEN }) > MAX_CAPTURES) {
        throw new LuaError("too many captures");
      }
      const result = this.#match(at, p + (isPosition ? 2 : 1), depth);
      if (result < 0) this.#captures.pop();
      return result;
    }
    const open = this.#captures.findLast(({ length }) => length === OPEN);
    if (open === undefined) throw new LuaError("invalid pattern capture");
    open.length = at - open.start;
    const result = this.#match(at, p + 1, depth);
    if (result < 0) open.length = OPEN;
    return result;
  }

  #balanced(at: number, p: number): number {
    if (p + 1 >= this.#pattern.length) throw new LuaError("unbalanced pattern");
    if (this.#text[at] !== this.#pattern[p]) return -1;
    for (let open = 1; ++at < this.#text.length; meter.scan(2)) {
      if (this.#text[at] === this.#pattern[p + 1]) open--;
      else if (this.#text[at] === this.#pattern[p]) open++;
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

  /** The end of the single-character item at `p`. */
  #itemEnd(p: number): number {
    const pattern = this.#pattern;
    if (pattern[p] === "%" && p + 1 === pattern.length) throw new LuaError("malformed pattern (ends with '%')");
    if (pattern[p] !== "[") return p + (pattern[p] === "%" ? 2 : 1);
    p += pattern[p + 1] === "^" ? 2 : 1;
    do {
      if (p >= pattern.length) throw new LuaError("malformed pattern (missing ']')");
      p += pattern[p] === "%" ? 2 : 1;
    } while (pattern[p] !== "]");
    return p + 1;
  }

  #accepts(character: string | undefined, p: number, end: number): boolean {
    const pattern = this.#pattern;
    meter.scan(4 + end - p);
    if (character === undefined) return false;
    if (pattern[p] === "%") return isInClass(character, pattern[p + 1]);
    if (pattern[p] !== "[") return pattern[p] === "." || pattern[p] === character;
    const isNegated = pattern[p + 1] === "^";
    for (p += isNegated ? 2 : 1; p < end - 1; p++) {
      const low = pattern[p];
      if (low === "%") {
        if (isInClass(character, pattern[++p])) return !isNegated;
        continue;
      }
      if (pattern[p + 1] === "-" && p + 2 < end - 1) p += 2;
      if (low <= character && character <= pattern[p]) return !isNegated;
    }
    return isNegated;
  }
}

function isInClass(character: string, name: string): boolean {
  return CLASSES.get(name)?.[character.charCodeAt(0)] ?? character === name;
}
