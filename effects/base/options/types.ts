// The types of options that several tables share. Each name completes the sentence "The option must be …".
import { isOptionsObject, type OptionTable, type OptionType } from "../../../core/arguments/option_check.ts";
import { hasMethod, isFunction } from "./guards.ts";

export {
  BOOLEAN,
  NON_NEGATIVE_INTEGER,
  oneOf,
  type OptionType,
  POSITIVE_INTEGER,
} from "../../../core/arguments/option_check.ts";

export function required(type: OptionType): OptionType {
  return { ...type, isRequired: true };
}

export function secret(type: OptionType): OptionType {
  return { ...type, isSecret: true };
}

/** A nested object of options. */
export function optionsOf(fields: OptionTable): OptionType {
  return { name: "an object", is: isOptionsObject, fields };
}

/** A nested object of non-negative numbers, with the names that `defaults` has. */
export function limitsOf(defaults: object): OptionType {
  return optionsOf(Object.fromEntries(Object.keys(defaults).map((name) => [name, NON_NEGATIVE])));
}

export function arrayOf(item: OptionType, name: string): OptionType {
  return { name, is: (value) => Array.isArray(value) && value.every((one) => item.is(one)) };
}

/** An implementation of one of our interfaces. It is the user's own object, so it may have any other fields. */
export function implementing(name: string, ...methods: readonly string[]): OptionType {
  return { name, is: (value) => methods.every((method) => hasMethod(method)(value)) };
}

export const FUNCTION: OptionType = { name: "a function", is: isFunction };

export const STRING: OptionType = { name: "a string", is: (value) => typeof value === "string" };

export const STRINGS: OptionType = /* @__PURE__ */ arrayOf(STRING, "an array of strings");

export const PATH: OptionType = { name: "a path", is: (value) => typeof value === "string" && value !== "" };

/** A limit, which may be `Infinity`. */
export const NON_NEGATIVE: OptionType = {
  name: "a non-negative number",
  is: (value) => typeof value === "number" && value >= 0,
};

export const DURATION: OptionType = {
  name: "a positive number of milliseconds",
  is: (value) => typeof value === "number" && value > 0,
};

export const SIGNAL: OptionType = /* @__PURE__ */ implementing("an AbortSignal", "addEventListener");

export const CLOCK: OptionType = /* @__PURE__ */ implementing("a Clock, such as new SimulatedClock()", "after");

export const RANDOM: OptionType = /* @__PURE__ */ implementing("a Random, such as seededRandom(1)", "next");

export const LOGGER: OptionType = /* @__PURE__ */ implementing(
  "a logger with the method log(level, message, fields), such as " +
    "{ log: (level, message, fields) => pino[level](fields ?? {}, message) }",
  "log",
);
