// Checks the options of the test kits. An invalid value would otherwise produce runs that silently test nothing.
import * as E from "fp-ts/lib/Either.js";
import { decodeOptions, type OptionTable } from "../base/options/decode.ts";
import type { OptionType } from "../base/options/types.ts";

/** An inclusive range. */
export interface Range {
  readonly min: number;
  readonly max: number;
}

/** Returns the options that have a value. Throws a `RangeError` for the first invalid one. */
export function checkedOptions<Options extends object>(given: Options, table: OptionTable): Options {
  const decoded = decodeOptions(given, table);
  if (E.isLeft(decoded)) throw new RangeError(decoded.left);
  return decoded.right;
}

export function numberIn({ max, min }: Range): OptionType {
  return {
    name: `a number from ${min} to ${max}`,
    is: (value) => typeof value === "number" && value >= min && value <= max,
  };
}

export function integerIn(range: Range): OptionType {
  const { is } = numberIn(range);
  return { name: `an integer from ${range.min} to ${range.max}`, is: (value) => Number.isInteger(value) && is(value) };
}

/** `seedRanges` checks the numbers, whose limits depend on the test kit. */
export const SEEDS: OptionType = {
  name: "a count, a list or a range",
  is: (value) => typeof value === "number" || Array.isArray(value) || "from" in Object(value),
};

/** A limit, which may be `Infinity`. */
export const AT_LEAST_ONE: OptionType = { name: "at least 1", is: (value) => typeof value === "number" && value >= 1 };
