// Gives reports SQLite's mathematical functions and `median` in Deno, whose build of SQLite lacks them.
import type { DatabaseSync } from "node:sqlite";
import { current } from "./node_sqlite.ts";
import type { SqlValue } from "./values.ts";

/** These return an integer unchanged. */
const ROUNDING: Readonly<Record<string, (x: number) => number>> = {
  ceil: Math.ceil,
  ceiling: Math.ceil,
  floor: Math.floor,
  trunc: Math.trunc,
};

const logarithm = (log: (x: number) => number) => (x: number): number => x > 0 ? log(x) : NaN;
const ln = logarithm(Math.log);
const log10 = logarithm(Math.log10);
const logToBase = (base: number, x: number): number => base > 1 ? ln(x) / ln(base) : NaN;

const SAME_AS_MATH = [
  "acos",
  "acosh",
  "asin",
  "asinh",
  "atan",
  "atan2",
  "atanh",
  "cos",
  "cosh",
  "exp",
  "pow",
  "sin",
] as const;

const MATHEMATICAL: Readonly<Record<string, (...numbers: number[]) => number>> = {
  ...ROUNDING,
  ...Object.fromEntries(
    [...SAME_AS_MATH, ...["sinh", "sqrt", "tan", "tanh"] as const].map((name) => [name, Math[name]]),
  ),
  degrees: (x) => x * (180 / Math.PI),
  radians: (x) => x * (Math.PI / 180),
  ln,
  log: (first, second) => second === undefined ? log10(first) : logToBase(first, second),
  log10,
  log2: logarithm(Math.log2),
  mod: (x, y) => x % y,
  pi: () => Math.PI,
  power: Math.pow,
};

/** SQLite's own functions are several times as fast, so they stay where they exist. */
export function addReportFunctions(database: DatabaseSync): void {
  const present = new Set(database.prepare("SELECT name FROM pragma_function_list").all().map(({ name }) => name));
  for (const [name, compute] of Object.entries(MATHEMATICAL)) {
    if (present.has(name)) continue;
    database.function(name, { varargs: true, useBigIntArguments: true, deterministic: true }, (...given) => {
      if (name in ROUNDING && typeof given[0] === "bigint") return given[0];
      const result = compute(...(given as SqlValue[]).map(numberOf));
      return Number.isNaN(result) ? null : result;
    });
  }
  if (present.has("median")) return;
  current(database).aggregate<number[]>("median", {
    useBigIntArguments: true,
    start: () => [],
    step: (numbers, value) => {
      if (value !== null) numbers.push(numberOf(value));
      return numbers;
    },
    result: medianOf,
  });
}

function numberOf(value: SqlValue): number {
  const isNumeric = typeof value === "number" || typeof value === "bigint" ||
    (typeof value === "string" && value !== "");
  return isNumeric ? Number(value) : NaN;
}

function medianOf(numbers: readonly number[]): number | null {
  const sorted = Float64Array.from(numbers).sort();
  const median = (sorted[(sorted.length - 1) >> 1] + sorted[sorted.length >> 1]) / 2;
  return Number.isNaN(median) || Number.isNaN(sorted.at(-1)) ? null : median;
}
