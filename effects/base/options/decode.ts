// Decodes the options of an entry point by a table, also for programs without type checking.
//
// Programs pass their own settings along with ours, so a field with an option's name may be their own. Each row says
// what happens to such a value, and fields without a row pass through.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import type * as t from "io-ts";
import { containLogger } from "../logging/contain.ts";
import type { Logger } from "../logging/logger.ts";
import { errorLogger } from "../logging/writers.ts";
import { formatValue } from "./format_value.ts";
import { LOGGER } from "./types.ts";

export interface OptionRow {
  /** Its name completes the sentence "The option must be …". Without a type, the value is used as it is. */
  readonly type?: t.Decoder<unknown, unknown>;
  /** With `log`, the option counts as omitted, for programs that have run with such a value. Default: `refuse`. */
  readonly ifInvalid?: "log" | "refuse";
  /** Whether an inherited value is the option, rather than a class's own member. Default: unless it is a method. */
  readonly inherited?: (value: unknown) => boolean;
  /** Applied by `withDefaults`. */
  readonly default?: unknown;
  /** The deprecated option that is read if this one is omitted. */
  readonly formerName?: string;
}

/** A row for every option in `Options`. The compiler reports a missing one. */
export type OptionTable<Options = Record<string, unknown>> = Readonly<Record<keyof Options, OptionRow>>;

/**
 * Copies `given` into a plain object, which can be spread. A spread alone would drop the getters of a class and whatever
 * else is inherited. Only inherited fields with a row are read, because a user's own getter may throw. If one of those
 * throws, the error goes to `failed`, or else to the caller.
 */
export function plainOptions<Options extends object>(
  given: Options,
  table: OptionTable,
  failed?: (name: string, error: unknown) => void,
): Options {
  const plain = { ...given };
  for (const [name, { inherited = isNotMethod }] of Object.entries(table)) {
    if (Object.hasOwn(plain, name)) continue;
    try {
      const value = Object(given)[name];
      if (value === undefined || !inherited(value)) continue;
      Reflect.set(plain, name, typeof value === "function" ? value.bind(given) : value);
    } catch (error) {
      if (failed === undefined) throw error;
      failed(name, error);
    }
  }
  return plain;
}

function isNotMethod(value: unknown): boolean {
  return typeof value !== "function";
}

/** Returns the decoded options as a plain object without defaults, or describes the first one that is refused. */
export function decodeOptions<Options extends object>(given: Options, table: OptionTable): Either<string, Options> {
  const options = plainOptions(given, table);
  for (const [name, { formerName = name, ifInvalid, type }] of Object.entries(table)) {
    const value = Reflect.get(options, name) ?? Reflect.get(options, formerName);
    if (value === undefined || type === undefined) continue;
    const decoded = type.decode(value);
    Reflect.set(options, name, E.isRight(decoded) ? decoded.right : undefined);
    if (E.isRight(decoded)) continue;
    if (ifInvalid !== "log") {
      return E.left(`\`${name}\` must be ${type.name}, got ${formatValue(decoded.left[0].value)}.`);
    }
    loggerOf(options).log("error", `The option \`${name}\` is ignored: it must be ${type.name}.`);
  }
  return E.right(options);
}

/** `decodeOptions` for an entry point that has no error type of its own for a refusal. */
export function decodeOrThrow<Options extends object>(given: Options, table: OptionTable): Options {
  const decoded = decodeOptions(given, table);
  if (E.isLeft(decoded)) throw new TypeError(decoded.left);
  return decoded.right;
}

/** Fills in the defaults of `table`. An explicit `undefined` or `null` also selects the default. */
export function withDefaults<Options extends object>(options: Options, table: OptionTable): Options {
  const rows = Object.entries(table).filter(([, row]) => "default" in row);
  return {
    ...options,
    ...Object.fromEntries(rows.map(([name, row]) => [name, Reflect.get(options, name) ?? row.default])),
  };
}

/** The logger for messages about `options`, whose own `logger` may be invalid. */
export function loggerOf({ logger }: { readonly logger?: unknown }): Logger {
  return LOGGER.is(logger) ? containLogger(logger) : errorLogger;
}
