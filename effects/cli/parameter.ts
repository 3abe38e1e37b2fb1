// Declares options and positional arguments, each with its help text and parser.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import type { Parser } from "./option_parsers.ts";

/** A raw command-line value: a string, a list, a flag, or undefined if omitted. */
export type RawValue = string | readonly string[] | boolean | undefined;

/** An option or an argument. */
export interface Parameter<A> {
  /** The syntax shown in help: `--name <value>`, or an argument's placeholder. */
  readonly usage: (name: string) => string;
  readonly help: string;
  readonly type: "option" | "requiredOption" | "repeatedOption" | "argument";
  /** Whether the option takes no value. */
  readonly isFlag?: boolean;
  /** The raw value to parse when the parameter is omitted. */
  readonly default?: string;
  /** Returns the parsed value or an error message. */
  readonly parse: (given: RawValue) => Either<string, A>;
}

/** A required `--name <value>`. */
export function required<A>(value: string, help: string, parse: Parser<A>): Parameter<A> {
  return { ...option(value, help), type: "requiredOption", parse: (given) => parse(textOf(given)) };
}

/** An optional `--name <value>`. */
export function optional<A>(value: string, help: string, parse: Parser<A>): Parameter<A | undefined> {
  return { ...option(value, help), parse: (given) => given === undefined ? E.right(undefined) : parse(textOf(given)) };
}

/** `--name <value>`, with `text` as its default. */
export function withDefault<A>(value: string, help: string, parse: Parser<A>, text: string): Parameter<A> {
  return { ...option(value, help), default: text, parse: (given) => parse(given === undefined ? text : textOf(given)) };
}

/** `--name <value>`, which can be given several times. */
export function repeated<A>(value: string, help: string, parse: Parser<A>): Parameter<readonly A[]> {
  return { ...option(value, help), type: "repeatedOption", parse: (given) => E.traverseArray(parse)(textsOf(given)) };
}

/** `--name <values...>`, which consumes everything up to the next option. */
export function optionList(values: string, help: string): Parameter<readonly string[]> {
  return { ...option(values, help), parse: (given) => E.right(textsOf(given)) };
}

/** `--name`. */
export function flag(help: string): Parameter<boolean> {
  return { ...option("", help), parse: (given) => E.right(given === true) };
}

/** `--no-name`: true unless it is given. */
export function negatedFlag(help: string): Parameter<boolean> {
  return { ...option("", help), usage: (name) => `--no-${name}`, parse: (given) => E.right(given !== false) };
}

/** A positional argument such as `<file>`. */
export function argument<A>(value: string, help: string, parse: Parser<A>): Parameter<A> {
  return { usage: () => value, help, type: "argument", parse: (given) => parse(textOf(given)) };
}

/** The remaining arguments: `<files...>` for at least one, `[files...]` for any number. */
export function argumentList(value: string, help: string): Parameter<readonly string[]> {
  return { usage: () => value, help, type: "argument", parse: (given) => E.right(textsOf(given)) };
}

/** `--json`, which most commands take. */
export const json: Parameter<boolean> = flag("print the result as one JSON object");

/** A command's parameters by camel-case name: `electionMs` is `--election-ms`. */
export type Parameters = Readonly<Record<string, Parameter<unknown>>>;

/** The parsed values of the parameters `P`. */
export type ValuesOf<P extends Parameters> = {
  readonly [K in keyof P]: P[K] extends Parameter<infer A> ? A : never;
};

/** The raw values of the parameters `P`. */
export type RawValuesOf<P extends Parameters> = { readonly [K in keyof P]?: RawValue };

/** Converts camel case to kebab case. */
export function kebabCase(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
}

/** The environment variable of an option: `electionMs` is `RAFTFOLD_ELECTION_MS`. */
export function envVariableOf(name: string): string {
  return `RAFTFOLD_${kebabCase(name).replaceAll("-", "_").toUpperCase()}`;
}

/** Fills in omitted options from their environment variables. An empty variable counts as unset. */
export function withEnvironment<P extends Parameters>(
  parameters: P,
  given: RawValuesOf<P>,
  environment: (variable: string) => string | undefined,
): Either<string, RawValuesOf<P>> {
  const values: Record<string, RawValue> = {};
  for (const [name, { isFlag, parse, type }] of Object.entries(parameters)) {
    if (given[name] !== undefined) continue;
    const variable = envVariableOf(name);
    const text = environment(variable)?.trim() ?? "";
    if (text === "" && type === "requiredOption") return E.left(`--${kebabCase(name)} or ${variable} is required.`);
    if (text === "") continue;
    const value = isFlag ? flagValueOf(text) : text;
    if (value === null) return E.left(`${variable} must be true, false, 1 or 0, got "${text}".`);
    const parsed = parse(value);
    if (E.isLeft(parsed)) return E.left(`Cannot use ${variable}: ${parsed.left}.`);
    values[name] = value;
  }
  return E.right({ ...given, ...values });
}

function flagValueOf(text: string): boolean | null {
  if (/^(true|1)$/i.test(text)) return true;
  return /^(false|0)$/i.test(text) ? false : null;
}

/** Parses all parameters of a command, or returns the first error. */
export function parseAll<P extends Parameters>(parameters: P, given: RawValuesOf<P>): Either<string, ValuesOf<P>> {
  const values: Record<string, unknown> = {};
  for (const [name, parameter] of Object.entries(parameters)) {
    const value = pipe(
      parameter.parse(given[name]),
      E.mapLeft((why) => `Cannot use ${parameter.usage(kebabCase(name)).split(" ")[0]}: ${why}.`),
    );
    if (E.isLeft(value)) return value;
    values[name] = value.right;
  }
  return E.right(values as ValuesOf<P>);
}

function option(value: string, help: string): Pick<Parameter<unknown>, "usage" | "isFlag" | "help" | "type"> {
  return { usage: (name) => `--${name} ${value}`.trimEnd(), help, type: "option", isFlag: value === "" };
}

function textOf(given: RawValue): string {
  return typeof given === "string" ? given : "";
}

function textsOf(given: RawValue): readonly string[] {
  if (typeof given === "string") return [given];
  return typeof given === "object" ? given : [];
}
