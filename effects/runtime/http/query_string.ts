// Parses and validates query strings.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { badRequest, type HttpProblem, quote } from "./http_problem.ts";

/** Query parameters by name. Values are still percent-encoded, except that `+` has become a space. */
export type Parameters = ReadonlyMap<string, string>;

const NO_PARAMETERS: Parameters = new Map();

/** Parses a query string. Unknown parameters are rejected, so that typos are not silently ignored. */
export function parseQuery(query: string, known: readonly string[]): Either<HttpProblem, Parameters> {
  if (query === "") return E.right(NO_PARAMETERS);
  const parameters = new Map<string, string>();
  for (const part of query.split("&")) {
    if (part === "") continue;
    const [name, value] = splitOnce(part, "=");
    if (!known.includes(name)) {
      return E.left(badRequest(`Unknown query parameter ${quote(name)}. Supported: ${known.join(", ") || "none"}.`));
    }
    if (parameters.has(name)) return E.left(badRequest(`The query parameter ${name} must not be repeated.`));
    parameters.set(name, value.replaceAll("+", " "));
  }
  return E.right(parameters);
}

/** Reads a parameter that must be one of `values`. The first value is the default. */
export function enumParameter<const A extends string>(
  parameters: Parameters,
  name: string,
  values: readonly [A, ...A[]],
): Either<HttpProblem, A> {
  const given = parameters.get(name);
  if (given === undefined) return E.right(values[0]);
  const found = values.find((value) => value === given);
  return found === undefined
    ? E.left(badRequest(`${name} must be one of ${values.join(", ")}, got ${quote(given)}.`))
    : E.right(found);
}

/** Reads an optional parameter that must be an integer from 1 to `max`. */
export function positiveIntParameter(
  parameters: Parameters,
  name: string,
  max: number,
): Either<HttpProblem, number | undefined> {
  const given = parameters.get(name);
  if (given === undefined) return E.right(undefined);
  const value = /^\d{1,15}$/.test(given) ? Number(given) : 0;
  return value < 1 || value > max
    ? E.left(badRequest(`${name} must be an integer from 1 to ${max}, got ${quote(given)}.`))
    : E.right(value);
}

/** Pairs two results, or returns the first error. fp-ts's `apS` and `sequenceT` would double the cost of a request. */
export function both<A, B>(
  first: Either<HttpProblem, A>,
  second: Either<HttpProblem, B>,
): Either<HttpProblem, readonly [A, B]> {
  if (E.isLeft(first)) return first;
  return E.isLeft(second) ? second : E.right([first.right, second.right]);
}

/** Splits at the first `separator`. The second part is empty if there is none. */
export function splitOnce(text: string, separator: string): readonly [before: string, after: string] {
  const at = text.indexOf(separator);
  return at < 0 ? [text, ""] : [text.slice(0, at), text.slice(at + separator.length)];
}
