// Finds where two captured values (`capture.ts`) differ, and describes that place for `checkMachine`'s error.
//
// The order of an object's keys is ignored, and so is the sign of zero. If either matters to a machine, a later reply
// or state shows it. The order of a `Map` or a `Set` has a comparison of its own.
import type { Captured } from "./composite.ts";
import { isSameValue } from "./composite.ts";
import { MAX_SHOWN_CHARS, show } from "./show.ts";
import { differingPairs, MISSING, type Pair, pairItemsInOrder, type SkipsInstances } from "./differing_pairs.ts";

export interface Difference {
  /** As a program would write it, such as `.users.get("ada")[2]`. */
  readonly path: string;
  /** The same path as keys, unless it leads through something other than objects and arrays. */
  readonly keys: readonly string[] | null;
  /** Short descriptions of both values. */
  readonly expected: string;
  readonly actual: string;
}

const MAX_SHOWN_STEPS = 20;

/** Returns the difference with the shortest path, or null if the values are equal. */
export function findDifference(expected: Captured, actual: Captured, skips?: SkipsInstances): Difference | null {
  if (isSameValue(expected, actual)) return null;
  const [first] = differingPairs(expected, actual, skips);
  return first === undefined ? null : describe(first);
}

/** For values that `findDifference` holds equal, returns where a `Map` or a `Set` has another order, or null. */
export function findOtherOrder(expected: Captured, actual: Captured): Difference | null {
  const [first] = differingPairs(expected, actual, undefined, pairItemsInOrder);
  return first === undefined ? null : describe(first);
}

/** Returns the path of a field that only `expected` has, or null. */
export function findMissingField(expected: Captured, actual: Captured): string | null {
  for (const pair of differingPairs(expected, actual)) {
    if (pair.access === "field" && pair.actual === MISSING) return describe(pair).path;
  }
  return null;
}

function describe(pair: Pair): Difference {
  const pairs: Pair[] = [];
  for (let at = pair; at.parent !== null; at = at.parent) pairs.push(at);
  const steps = pairs.reverse().map(stepOf);
  const isPlain = pairs.every(({ access }) => access === "field" || access === "index");
  const keys = isPlain ? pairs.map(({ key }) => String(key)) : null;
  if (steps.length > MAX_SHOWN_STEPS) steps.splice(MAX_SHOWN_STEPS / 2, steps.length - MAX_SHOWN_STEPS, "…");
  const { access, actual, expected } = pair;
  const skipped = typeof expected === "string" && typeof actual === "string" ? skippablePrefix(expected, actual) : 0;
  const showWhole = (value: Captured): string => {
    if (value === MISSING) return access === "has" ? "false" : "missing";
    return skipped > 0 ? `…${show(String(value).slice(skipped))}` : show(value);
  };
  return { path: steps.join(""), keys, expected: showWhole(expected), actual: showWhole(actual) };
}

/** Long strings are shown from shortly before their first difference. */
function skippablePrefix(a: string, b: string): number {
  let length = 0;
  while (length < a.length && a[length] === b[length]) length++;
  return Math.max(0, length - MAX_SHOWN_CHARS / 2);
}

function stepOf({ access, key }: Pair): string {
  switch (access) {
    case "field":
      return /^[A-Za-z_$][\w$]*$/.test(String(key)) ? `.${key}` : `[${show(key)}]`;
    case "index":
      return `[${key}]`;
    case "get":
    case "has":
      return `.${access}(${show(key)})`;
    case "member":
      return `[member ${key}]`;
    case "position":
      return `[key at position ${key}]`;
  }
}
