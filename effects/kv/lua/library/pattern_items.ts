// The items of Lua 5.1 patterns. An item matches a single character. It is a literal, `.`, a class such as `%d`, or a
// set such as `[^a-c%d]`.
import { LuaError } from "../arguments.ts";

/** For the letter of each class, whether each byte is in the class. The capital letter names the complement. */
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

/** The position after the item that begins at `start`. */
export function itemEnd(pattern: string, start: number): number {
  if (pattern[start] === "[") return setEnd(pattern, start);
  if (pattern[start] !== "%") return start + 1;
  if (start + 1 === pattern.length) throw new LuaError("malformed pattern (ends with '%')");
  return start + 2;
}

/** The first character of a set never closes it, so `[]]` matches a `]`. */
function setEnd(pattern: string, start: number): number {
  let at = pattern[start + 1] === "^" ? start + 2 : start + 1;
  do {
    if (at >= pattern.length) throw new LuaError("malformed pattern (missing ']')");
    at += pattern[at] === "%" ? 2 : 1;
  } while (pattern[at] !== "]");
  return at + 1;
}

/** Whether `character` matches the item in [start, end) of `pattern`. */
export function matchesItem(character: string, pattern: string, start: number, end: number): boolean {
  switch (pattern[start]) {
    case ".":
      return true;
    case "%":
      return isInClass(character, pattern[start + 1]);
    case "[":
      if (pattern[start + 1] === "^") return !isListed(character, pattern, start + 2, end - 1);
      return isListed(character, pattern, start + 1, end - 1);
    default:
      return pattern[start] === character;
  }
}

/** Whether `character` is among the classes, ranges and characters in [from, to) of `pattern`. */
function isListed(character: string, pattern: string, from: number, to: number): boolean {
  let at = from;
  while (at < to) {
    if (pattern[at] === "%") {
      if (isInClass(character, pattern[at + 1])) return true;
      at += 2;
    } else if (pattern[at + 1] === "-" && at + 2 < to) {
      if (pattern[at] <= character && character <= pattern[at + 2]) return true;
      at += 3;
    } else {
      if (pattern[at] === character) return true;
      at += 1;
    }
  }
  return false;
}

/** `name` is the character after a `%`. If it names no class, it stands for itself. */
function isInClass(character: string, name: string): boolean {
  return CLASSES.get(name)?.[character.charCodeAt(0)] ?? character === name;
}
