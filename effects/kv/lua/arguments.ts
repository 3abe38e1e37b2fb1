// What the Lua libraries in `library/` are written against: the types of a library function, the errors that it can
// raise, and access to its arguments with the conversions and error messages of Lua 5.1.
import { formatDouble, parseDouble } from "../engine/doubles.ts";
import type { Step } from "../engine/steps.ts";
import { meter, STRING_BYTES } from "./meter.ts";
import { Table, type Value } from "./table.ts";

/** One return value, or several. */
export type Results = Value | readonly Value[];

/**
 * A library function that can pause. It yields a step of the engine, or `[function, ...arguments]` to call back into Lua
 * and receive the first result.
 */
export type Task<A = Results> = Generator<Step | readonly Value[], A, Value>;

/** A library function. `state` belongs to one execution of a script. */
export type Native<State = unknown> = (args: Arguments, state: State) => Results | Task;

export type Library<State = unknown> = Readonly<Record<string, Native<State> | Value>>;

/** Thrown to raise a Lua error. A string is prefixed with the position of the caller at `level`. */
export class LuaError {
  constructor(readonly value: Value, readonly level = 1) {}
}

/** Thrown to raise "bad argument #n to 'f' (reason)". Positions start at 1. */
export class BadArgument {
  constructor(readonly position: number, readonly reason: string) {}
}

/**
 * The arguments of a library function. Positions start at 1. A method that is named after a type raises `BadArgument`
 * unless the argument has that type or can be converted to it. A `fallback` replaces nil.
 */
export class Arguments {
  constructor(readonly values: readonly Value[]) {}

  get count(): number {
    return this.values.length;
  }

  optional(position: number): Value {
    return this.values[position - 1];
  }

  any(position: number): Value {
    if (position > this.count) throw new BadArgument(position, "value expected");
    return this.optional(position);
  }

  number(position: number, fallback?: number): number {
    return toNumber(this.optional(position) ?? fallback) ?? this.expected(position, "number");
  }

  /** Truncated like a C `long`. */
  long(position: number, fallback?: number): number {
    return toLong(this.number(position, fallback));
  }

  /** Truncated like a C `int`. */
  int(position: number, fallback?: number): number {
    return this.long(position, fallback) | 0;
  }

  string(position: number, fallback?: string): string {
    return toText(this.optional(position) ?? fallback) ?? this.expected(position, "string");
  }

  /** Like `string`, and charges the script for reading the whole string. */
  scanned(position: number): string {
    const text = this.string(position);
    meter.scan(text.length);
    return text;
  }

  table(position: number): Table {
    const value = this.optional(position);
    return value instanceof Table ? value : this.expected(position, "table");
  }

  writableTable(position: number): Table {
    if (this.table(position).isReadonly) throw new LuaError(READONLY, 0);
    return this.table(position);
  }

  function(position: number): Value {
    const value = this.optional(position);
    return typeOf(value) === "function" ? value : this.expected(position, "function");
  }

  expected(position: number, type: string): never {
    const got = position > this.count ? "no value" : typeOf(this.optional(position));
    throw new BadArgument(position, `${type} expected, got ${got}`);
  }
}

export const READONLY = "Attempt to modify a readonly table";

/** Lua's limit on the number of values that a library function returns. */
export const MAX_RESULTS = 8_000;

export function typeOf(value: Value): string {
  if (value === undefined) return "nil";
  if (typeof value !== "object") return typeof value;
  return value instanceof Table ? "table" : value.kind;
}

export function isTruthy(value: Value): boolean {
  return value !== undefined && value !== false;
}

/** One word between optional white space. As in C, a NUL ends the string. */
const PADDED_WORD = /^[\t-\r ]*([!-~]+)[\t-\r ]*(\0|$)/;

/** Lua's implicit conversion to a number. Returns undefined if there is none. */
export function toNumber(value: Value): number | undefined {
  if (typeof value !== "string") return typeof value === "number" ? value : undefined;
  meter.scan(value.length);
  return parseDouble(value) ?? parseDouble(PADDED_WORD.exec(value)?.[1] ?? "");
}

/** Converts as x86-64 does: a value out of range becomes the smallest integer. */
export function toLong(number: number): number {
  return Math.abs(number) < TWO_TO_63 ? Math.trunc(number) + 0 : -TWO_TO_63;
}

export function toUnsignedLong(number: number): bigint {
  if (number >= TWO_TO_63) return number < 2 * TWO_TO_63 ? BigInt(number) : 0n;
  return BigInt.asUintN(64, BigInt(toLong(number)));
}

const TWO_TO_63 = Number(1n << 63n);

/** Lua's implicit conversion to a string, which formats numbers with `%.14g`. Returns undefined for other types. */
export function toText(value: Value): string | undefined {
  if (typeof value !== "number") return typeof value === "string" ? value : undefined;
  if (!Number.isSafeInteger(value)) meter.execute(20);
  return formatDouble(value, 14);
}

/** The error for a value that cannot be a table key. */
export function keyError(key: Value): string | undefined {
  if (key === undefined) return "table index is nil";
  return Number.isNaN(key) ? "table index is NaN" : undefined;
}

/** Builds a string within the limits of a script. */
export class TextBuilder {
  text = "";

  add(part: string): void {
    meter.checkLength(this.text.length + part.length);
    meter.execute(1);
    meter.scan(part.length);
    meter.hold(part.length + STRING_BYTES);
    this.text += part;
  }
}
