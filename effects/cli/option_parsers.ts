// Parsers for option values. The command prefixes their errors with the option's name.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import type { Address } from "../runtime/storage/storage.ts";
import { parseAddress } from "../runtime/transport/address.ts";

/** Parses a string, or returns an error such as `"x" is not an integer`. */
export type Parser<A> = (text: string) => Either<string, A>;

/** Inclusive bounds for a numeric option. */
export interface Range {
  /** The minimum. Default: 0. */
  readonly min?: number;
  /** The maximum. Default: none. */
  readonly max?: number;
}

export const text: Parser<string> = E.right;

export function integer(range: Range = {}): Parser<number> {
  return inRange(/^\d{1,15}$/, "an integer", range);
}

export function decimalNumber(range: Range = {}): Parser<number> {
  return inRange(/^\d+(\.\d+)?$/, "a number", range);
}

export const positive: Parser<number> = integer({ min: 1 });

/** A positive duration of at most a day, which keeps timers from overflowing. */
export const milliseconds: Parser<number> = (text) =>
  pipe(positive(text), E.filterOrElse((ms) => ms <= DAY_MS, () => `"${text}" is longer than the maximum of one day`));

const DAY_MS = 86_400_000;

export function oneOf<const A extends string>(values: readonly A[]): Parser<A> {
  return (text) =>
    pipe(values.find((value) => value === text), E.fromNullable(`"${text}" is not one of ${values.join(", ")}`));
}

export const address: Parser<Address> = (text) => pipe(parseAddress(text), E.map(() => text));

/** A web origin (scheme, host and port), or `*` for any. */
export const origin: Parser<string> = (text) =>
  text === "*" || URL.canParse(text) && new URL(text).origin === text
    ? E.right(text)
    : E.left(`"${text}" is not an origin such as https://shop.example`);

/** A comma-separated list. */
export function listOf<A>(parse: Parser<A>): Parser<readonly A[]> {
  return (text) =>
    pipe(text.split(",").map((part) => part.trim()).filter((part) => part !== ""), E.traverseArray(parse));
}

function inRange(pattern: RegExp, kind: string, { min = 0, max = Infinity }: Range): Parser<number> {
  return (text) => {
    const number = pattern.test(text) ? Number(text) : NaN;
    if (number >= min && number <= max) return E.right(number);
    return E.left(`"${text}" is not ${kind}${describeLimits(min, max)}`);
  };
}

function describeLimits(min: number, max: number): string {
  if (max < Infinity) return ` from ${min} to ${max}`;
  if (min === 1) return " above 0";
  return min > 0 ? ` of at least ${min}` : "";
}
