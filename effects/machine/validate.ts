// Checks the arguments of `startHost`, its requests and `checkStorage`, for callers without type checking.
import type { NodeId } from "../../core/entry.ts";
import { isObject } from "../json/struct.ts";
import { formatValue } from "../../core/arguments/format_value.ts";
import { hasMethod } from "../base/options/guards.ts";

/** The options that have a value. An unknown one is refused, because it is misspelled or could collide with a later one. */
export function definedOptions<A extends object>(given: A, names: readonly string[]): A {
  if (!isObject(given)) refuse("The options", "an object", given);
  const unknown = Object.keys(given).find((name) => !names.includes(name));
  if (unknown !== undefined) throw new TypeError(`Unknown option "${unknown}". The options are ${names.join(", ")}.`);
  return Object.fromEntries(names.map((name) => [name, given[name]]).filter(([, value]) => value !== undefined));
}

export function refuse(name: string, requirement: string, value: unknown): never {
  const shown = Array.isArray(value) ? `[${value.map(formatValue).join(", ")}]` : formatValue(value);
  const got = hasMethod("then")(value) ? "a promise. Await it first" : shown;
  throw new TypeError(`${name} must be ${requirement}, got ${got}.`);
}

export function areDistinctIds(ids: unknown): ids is readonly NodeId[] {
  return Array.isArray(ids) && ids.every(isPositiveInteger) && new Set(ids).size === ids.length;
}

export function isPositiveInteger(value: unknown): boolean {
  return Number.isSafeInteger(value) && Number(value) > 0;
}
