// Valid Lua that compiles to as much as possible of one thing: instructions, constants, variables or functions.

const LETTERS = "ABCDEFGHIJKLMNOPQRSTUVWXYZ_abcdefghijklmnopqrstuvwxyz";

/** A distinct short name for each `n`. It starts with no lowercase letter, so that it is not a keyword. */
function nameOf(n: number): string {
  let name = LETTERS[n % 27];
  for (n = Math.floor(n / 27); n > 0; n = Math.floor(n / LETTERS.length)) name += LETTERS[--n % LETTERS.length];
  return name;
}

function names(from: number, count: number): string[] {
  return Array.from({ length: count }, (_, i) => nameOf(from + i));
}

type Shape = readonly [head: string, part: (n: number) => string, tail: string];

const SHAPES = {
  "comparisons": ["x=a", () => "<a", ""],
  "comparisons on many lines": ["x=a", () => "<a\n", ""],
  "sums": ["x=a", () => "+a", ""],
  "negations": ["x=a", () => `+${"-#".repeat(50)}a`, ""],
  "conditions": ["", () => `x=a${"<a or a".repeat(50)} `, ""],
  "calls": ["f", () => "''", ""],
  "tables": ["f", () => "{}", ""],
  "numbers": ["x={", (n) => `${n},`, "}"],
  "escapes": ["x='", () => "\\q", "'"],
  "distinct names": ["x=a", (n) => `<${nameOf(n)}`, ""],
  "local variables": ["", () => `do local a${",a".repeat(190)} end `, ""],
  "loops": ["", () => "for a in a do end ", ""],
  "empty functions": ["x={", () => "function()end,", "}"],
  "short functions": ["x={", () => "function(a)b=a end,", "}"],
  "functions with distinct names": ["", (n) => `function f()x=${names(250 * n, 250).join("+")} end `, ""],
  // Every level captures each variable that the innermost function uses.
  "nested functions": [
    `local ${names(0, 190)} function f()local ${names(190, 60)} `,
    () => `${"function A()".repeat(150)}A=${names(0, 250).join("+")}${" end".repeat(150)} `,
    "end",
  ],
} satisfies Record<string, Shape>;

export type DenseShape = keyof typeof SHAPES;
export const DENSE_SHAPES = Object.keys(SHAPES) as readonly DenseShape[];

/** Statements of at most `bytes`, which are compiled but never run. */
export function denseSource(shape: DenseShape, bytes: number): string {
  const [head, part, tail]: Shape = SHAPES[shape];
  const [start, end] = [`local function unused()${head}`, `${tail} end `];
  const parts = [start];
  for (let n = 0, room = bytes - start.length - end.length;; n++) {
    const next = part(n);
    if ((room -= next.length) < 0) return parts.join("") + end;
    parts.push(next);
  }
}
