// Reads the options of an entry point or a request by a table. `core/arguments/option_check.ts` has the rule.
import type { Either } from "fp-ts/lib/Either.js";
import { E } from "../../../core/fp_ts.ts";
import { findInvalidOption, isOptionsObject, type OptionTable } from "../../../core/arguments/option_check.ts";

export type { OptionTable };

/**
 * Returns the options that have a value as a plain object, which can be spread over the defaults. Otherwise it describes
 * the first invalid option.
 */
export function decodeOptions<Options extends object>(given: Options, table: OptionTable): Either<string, Options> {
  const invalid = findInvalidOption(given, table);
  return invalid === null ? E.right(plainOptions(given, table)) : E.left(invalid.message);
}

/** `decodeOptions` for a function that has no error type of its own. Throws a `TypeError`. */
export function decodeOrThrow<Options extends object>(given: Options, table: OptionTable): Options {
  const decoded = decodeOptions(given, table);
  if (E.isLeft(decoded)) throw new TypeError(decoded.left);
  return decoded.right;
}

/** `decodeOrThrow` for a request. It does not copy a plain object, whose fields may therefore be `undefined`. */
export function decodeRequestOptions<Options extends object>(given: Options, table: OptionTable): Options {
  const invalid = findInvalidOption(given, table);
  if (invalid !== null) throw new TypeError(invalid.message);
  return Object.getPrototypeOf(given) === Object.prototype ? given : plainOptions(given, table);
}

/** A spread would drop inherited options, such as the getters and methods of a class. */
function plainOptions<Options extends object>(given: Options, table: OptionTable): Options {
  const plain: Record<string, unknown> = {};
  for (const [name, { fields }] of Object.entries(table)) {
    const value: unknown = Reflect.get(given, name);
    if (value === undefined) continue;
    if (fields !== undefined && isOptionsObject(value)) plain[name] = plainOptions(value, fields);
    else plain[name] = typeof value === "function" && !Object.hasOwn(given, name) ? boundTo(given, value) : value;
  }
  return plain as Options;
}

/** Keeps the function's own fields, because a logger may be a function with a method. */
function boundTo(owner: object, method: CallableFunction): unknown {
  return Object.assign(method.bind(owner), method);
}
