// Checks options against a table, for callers without type checking. The reducer and both shells use this one rule:
// every name must be known, and every value must have its type or be `undefined`, which selects the default.
import { closestName } from "./closest_name.ts";
import { formatValue } from "./format_value.ts";

export interface OptionType {
  /** Completes the sentence "The option must be …". */
  readonly name: string;
  readonly is: (value: unknown) => boolean;
  /** The options inside the value, if that is an object. An object without a table may have any fields. */
  readonly fields?: OptionTable;
  /** Whether the option must have a value. Default: false. */
  readonly isRequired?: boolean;
  /** Whether an error must not show the value, however short. Default: false. */
  readonly isSecret?: boolean;
}

/** A type for every option in `Options`. The compiler reports a missing one. */
export type OptionTable<Options = Record<string, unknown>> = Readonly<Record<keyof Options, OptionType>>;

export interface InvalidOption {
  /** The option's name, with those of the enclosing options, as in `sessions.max`. */
  readonly option: string;
  readonly message: string;
}

export const BOOLEAN: OptionType = { name: "true or false", is: (value) => typeof value === "boolean" };

export const POSITIVE_INTEGER: OptionType = {
  name: "a positive integer",
  is: (value) => Number.isSafeInteger(value) && Number(value) > 0,
};

export const NON_NEGATIVE_INTEGER: OptionType = {
  name: "a non-negative integer",
  is: (value) => Number.isSafeInteger(value) && Number(value) >= 0,
};

export function oneOf(...values: readonly string[]): OptionType {
  return { name: `one of ${values.join(", ")}`, is: (value) => values.some((one) => one === value) };
}

/** Returns the first invalid option, own or inherited, or null. Requests call it, so it allocates nothing if all are valid. */
export function findInvalidOption(given: unknown, table: OptionTable, prefix = ""): InvalidOption | null {
  if (!isOptionsObject(given)) return { option: "", message: `The options must be an object, got ${describe(given)}.` };
  for (const name in given) {
    if (!Object.hasOwn(table, name)) return unknownOption(name, Object.keys(table), prefix);
  }
  for (const name in table) {
    const type = table[name];
    const value = given[name];
    if (value === undefined && !type.isRequired) continue;
    if (value === undefined || !type.is(value)) {
      const option = prefix + name;
      const got = type.isSecret && value ? `a value of the type ${typeof value}` : describe(value);
      return { option, message: `\`${option}\` must be ${type.name}, got ${got}.` };
    }
    if (type.fields === undefined || !isOptionsObject(value)) continue;
    const invalid = findInvalidOption(value, type.fields, `${prefix}${name}.`);
    if (invalid !== null) return invalid;
  }
  return null;
}

/** An array, a `Map` or a promise has no fields to refuse, so it would select every default. */
export function isOptionsObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !(Symbol.iterator in value) && !isPromise(value);
}

function unknownOption(name: string, known: readonly string[], prefix: string): InvalidOption {
  const option = prefix + name;
  const closest = closestName(name, known);
  const advice = closest === undefined
    ? `The options are ${known.map((one) => prefix + one).join(", ")}.`
    : `Did you mean \`${prefix}${closest}\`?`;
  return { option, message: `Unknown option \`${option}\`. ${advice}` };
}

function describe(value: unknown): string {
  if (isPromise(value)) return "a promise. Await it first";
  if (!Array.isArray(value)) return formatValue(value);
  return value.length > MAX_SHOWN_ITEMS ? "an array" : `[${value.map(formatValue).join(", ")}]`;
}

const MAX_SHOWN_ITEMS = 10;

function isPromise(value: unknown): boolean {
  return typeof value === "object" && value !== null && "then" in value && typeof value.then === "function";
}
