// The io-ts types of options. Each name completes the sentence "The option must be …".
import * as t from "io-ts";
import { readsAsOff } from "../../../core/reads_as_off.ts";
import type { Logger } from "../logging/logger.ts";
import { type Guard, hasMethod, isFunction } from "./guards.ts";

export { hasMethod, isFunction };

export function satisfying<A = unknown>(name: string, isValid: Guard): t.Type<A> {
  const is = (value: unknown): value is A => isValid(value);
  return new t.Type(name, is, (value, context) => is(value) ? t.success(value) : t.failure(value, context), t.identity);
}

/** Also accepts `null`, as if the option were omitted. */
export function nullable<A>(type: t.Type<A>): t.Type<A | undefined> {
  const validate: t.Validate<unknown, A | undefined> = (value, context) =>
    value === null ? t.success(undefined) : type.validate(value, context);
  return new t.Type<A | undefined>(type.name, type.is, validate, t.identity);
}

export const BOOLEAN: t.Type<boolean> = satisfying("true or false", t.boolean.is);

export const FUNCTION: t.Type<unknown> = satisfying("a function", isFunction);

/** A boolean that weakens security or safety, and that programs have turned on with values such as "true" or 1. */
export const OPT_IN: t.Type<boolean> = new t.Type(
  BOOLEAN.name,
  t.boolean.is,
  (value) => t.success(Boolean(value) && !readsAsOff(value)),
  t.identity,
);

export const LOGGER: t.Type<Logger> = satisfying(
  "a logger with the method log(level, message, fields), such as " +
    "{ log: (level, message, fields) => pino[level](fields ?? {}, message) }",
  hasMethod("log"),
);

/** Allowed hosts or origins. A string is split, because a search in it would also allow every part of a name. */
export const ALLOW_LIST: t.Type<unknown> = new t.Type(
  "an array of strings",
  t.unknown.is,
  (value) => t.success(typeof value === "string" ? namesIn(value) : value ?? undefined),
  t.identity,
);

function namesIn(list: string): readonly string[] {
  // "null" reads as off, but is also the origin of any sandboxed page.
  if (list.trim() === "null") return [];
  return (list.match(/[^\s,;|"']+/g) ?? []).map((name) => name.replace(/(:\/\/[^/]*)\/.*/, "$1"));
}
