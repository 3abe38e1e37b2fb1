// The settings of Redis' `cjson` library, which a script changes with functions such as `cjson.encode_max_depth`.
import { type Arguments, BadArgument, type Native } from "../arguments.ts";
import type { Value } from "../table.ts";

/** Also the highest setting: deeper recursion could overflow the stack on some replicas only. */
export const MAX_DEPTH = 1_000;

/** Encoding or parsing one value is charged like this many instructions. */
export const VALUE_COST = 6;

export interface JsonOptions {
  readonly encodeDepth: number;
  readonly decodeDepth: number;
  /** The number of significant digits of an encoded number. */
  readonly precision: number;
  /** Whether NaN and infinity are encoded as words, are encoded as `null`, or fail. */
  readonly encodeInvalid: boolean | "null";
  /** Whether the parser accepts numbers that JSON does not have. */
  readonly decodeInvalid: boolean;
  /** Whether an array that is too sparse is encoded as an object. Otherwise encoding fails. */
  readonly convertSparse: boolean;
  /** An array is too sparse if its highest index exceeds this multiple of its item count. 0 disables the test. */
  readonly sparseRatio: number;
  /** An array is never too sparse up to this highest index. */
  readonly sparseSafe: number;
  /** Has no effect here. */
  readonly keepBuffer: boolean;
}

export const DEFAULTS: JsonOptions = {
  encodeDepth: MAX_DEPTH,
  decodeDepth: MAX_DEPTH,
  precision: 14,
  encodeInvalid: false,
  decodeInvalid: true,
  convertSparse: false,
  sparseRatio: 2,
  sparseSafe: 10,
  keepBuffer: true,
};

export interface JsonState {
  /** Settings last until the script ends. */
  json?: JsonOptions;
}

/** Defines a function that sets the named options from its arguments and returns their values. nil keeps a value. */
export function setting(names: readonly (keyof JsonOptions)[], min = 0, max = 0x7fff_ffff): Native<JsonState> {
  function readInteger(args: Arguments, position: number, fallback: Value): number {
    const value = args.int(position, Number(fallback));
    if (value < min || value > max) throw new BadArgument(1, `expected integer between ${min} and ${max}`);
    return value;
  }

  return (args, state) =>
    names.map((name, i) => {
      const options = state.json ?? DEFAULTS;
      const given = args.optional(i + 1) ?? options[name];
      const value = typeof DEFAULTS[name] === "number" ? readInteger(args, i + 1, given) : toSwitch(name, given);
      if (value === undefined) throw new BadArgument(i + 1, `invalid option '${args.string(i + 1)}'`);
      state.json = { ...options, [name]: value };
      return value;
    });
}

/** The value of an on/off option, or undefined if `value` is invalid for it. */
function toSwitch(name: keyof JsonOptions, value: Value): boolean | "null" | undefined {
  if (typeof value === "boolean") return value;
  if (value === "on" || value === "off") return value === "on";
  return value === "null" && name === "encodeInvalid" ? value : undefined;
}
