// Redis' `cjson` library, with its settings and error messages. Lua strings are bytes, not UTF-16, so `JSON.parse`
// cannot stand in for the parser. Encoding and parsing are generators, so that a script can pause within a large
// document.
import { asLatin1, formatDouble, parseDouble } from "../../engine/words.ts";
import {
  type Arguments,
  BadArgument,
  type Library,
  LuaError,
  type Native,
  type Task,
  TextBuilder,
  toText,
  typeOf,
} from "../arguments.ts";
import { meter, STRING_BYTES } from "../meter.ts";
import { JSON_NULL } from "../slot.ts";
import { Table, type Value } from "../table.ts";
import { unsupported } from "./base.ts";

/** Also the highest setting: deeper recursion could overflow the stack on some replicas only. */
const MAX_DEPTH = 1_000;
const VALUE_COST = 6;

const DEFAULTS = {
  encodeDepth: MAX_DEPTH,
  decodeDepth: MAX_DEPTH,
  precision: 14,
  encodeInvalid: false as boolean | "null",
  decodeInvalid: true,
  convertSparse: false,
  sparseRatio: 2,
  sparseSafe: 10,
  keepBuffer: true,
};

type Options = typeof DEFAULTS;

export interface JsonState {
  /** Settings last until the script ends. */
  json?: Options;
}

export const CJSON: Library<JsonState> = {
  null: JSON_NULL,
  _NAME: "cjson",
  _VERSION: "2.1.0",
  new: unsupported("cjson.new"),
  *encode(args, { json = DEFAULTS }): Task {
    if (args.count !== 1) throw new BadArgument(1, "expected 1 argument");
    const result = new TextBuilder();
    yield* encode(args.any(1), result, json, 1);
    return result.text;
  },
  decode(args, { json = DEFAULTS }) {
    if (args.count !== 1) throw new BadArgument(1, "expected 1 argument");
    return new Parser(args.scanned(1), json).document();
  },
  encode_max_depth: setting(["encodeDepth"], 1, MAX_DEPTH),
  decode_max_depth: setting(["decodeDepth"], 1, MAX_DEPTH),
  encode_number_precision: setting(["precision"], 1, 14),
  encode_invalid_numbers: setting(["encodeInvalid"]),
  decode_invalid_numbers: setting(["decodeInvalid"]),
  encode_sparse_array: setting(["convertSparse", "sparseRatio", "sparseSafe"]),
  encode_keep_buffer: setting(["keepBuffer"]),
};

/** Defines a function that sets the named options from its arguments and returns their values. nil keeps a value. */
function setting(names: readonly (keyof Options)[], min = 0, max = 0x7fff_ffff): Native<JsonState> {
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
function toSwitch(name: keyof Options, value: Value): boolean | "null" | undefined {
  if (typeof value === "boolean") return value;
  if (value === "on" || value === "off") return value === "on";
  return value === "null" && name === "encodeInvalid" ? value : undefined;
}

function* encode(value: Value, out: TextBuilder, options: Options, depth: number): Task<void> {
  meter.execute(VALUE_COST);
  if (meter.isPauseDue) yield;
  if (value === undefined || value === JSON_NULL) return out.add("null");
  if (typeof value === "boolean") return out.add(`${value}`);
  if (typeof value === "string") return out.add(quote(value));
  if (typeof value === "number") {
    if (Number.isFinite(value)) return out.add(formatDouble(value, options.precision));
    if (!options.encodeInvalid) throw new LuaError("Cannot serialise number: must not be NaN or Inf");
    if (options.encodeInvalid === "null") return out.add("null");
    return out.add(Number.isNaN(value) ? "nan" : formatDouble(value));
  }
  if (!(value instanceof Table)) throw new LuaError(`Cannot serialise ${value.kind}: type not supported`);
  if (depth > options.encodeDepth) throw new LuaError(`Cannot serialise, excessive nesting (${depth})`);
  const entries = value.entries();
  const length = arrayLength(entries, options);
  const isArray = length > 0;
  const count = isArray ? length : entries.length;
  out.add(isArray ? "[" : "{");
  for (let i = 0; i < count; i++) {
    if (i > 0) out.add(",");
    if (!isArray) out.add(`${quote(fieldName(entries[i][0]))}:`);
    yield* encode(isArray ? value.get(i + 1) : entries[i][1], out, options, depth + 1);
  }
  out.add(isArray ? "]" : "}");
}

/** Returns 0 for a table that is encoded as an object. */
function arrayLength(
  entries: readonly (readonly Value[])[],
  { convertSparse, sparseRatio, sparseSafe }: Options,
): number {
  let max = 0;
  for (const [key] of entries) {
    if (typeof key !== "number" || !Number.isInteger(key) || key < 1) return 0;
    if (key > max) max = key > 0x7fff_ffff ? -1 : key; // Redis overflows a C int here.
  }
  if (sparseRatio === 0 || max <= entries.length * sparseRatio || max <= sparseSafe) return Math.max(0, max);
  if (!convertSparse) throw new LuaError("Cannot serialise table: excessively sparse array");
  return 0;
}

function fieldName(key: Value): string {
  const name = toText(key);
  if (name === undefined) throw new LuaError(`Cannot serialise ${typeOf(key)}: table key must be a number or string`);
  return name;
}

function quote(text: string): string {
  if (text.length > 1_024) meter.reserve(6 * text.length); // An escape has up to six characters.
  return JSON.stringify(text).replaceAll("/", "\\/").replaceAll("\x7f", "\\u007f");
}

const PUNCTUATION: Readonly<Record<string, string>> = {
  "{": "T_OBJ_BEGIN",
  "}": "T_OBJ_END",
  "[": "T_ARR_BEGIN",
  "]": "T_ARR_END",
  ",": "T_COMMA",
  ":": "T_COLON",
  "\0": "T_END",
};
const SPACE = /[ \t\r\n]*/y;
const KEYWORD = /true|false|null/y;
const NUMBER = /(?!\.)[+-]?(0x[\da-f]+|(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?|inf(inity)?|nan)/iy;
const PLAIN_TEXT = /[^"\\\0]*/y;
const ESCAPE =
  /\\(["\\/bfnrt]|u(?![dD][89a-fA-F])[\da-fA-F]{4}|u[dD][89abAB][\da-fA-F]{2}\\u[dD][c-fC-F][\da-fA-F]{2})/y;
/** What `strtod` accepts but JSON does not: a plus sign, leading zeros, hexadecimal, infinity and NaN. */
const NONSTANDARD_NUMBER = /^(\+|-?(0[\dx]|[in]))/i;
const UTF_8 = new TextEncoder();

/** A recursive-descent parser. Tokens have cjson's names, because its error messages show them. */
class Parser {
  #at = 0;
  /** The current token: its name or an error text, its position, and its value if it is a scalar. */
  #token = "";
  #start = 0;
  #scalar: Value;

  constructor(readonly text: string, readonly options: Options) {}

  *document(): Task<Value> {
    this.#nextToken();
    const value = yield* this.#value(1);
    return this.#nextToken() === "T_END" ? value : this.#fail("the end");
  }

  *#value(depth: number): Task<Value> {
    meter.execute(VALUE_COST);
    if (meter.isPauseDue) yield;
    const isObject = this.#token === "T_OBJ_BEGIN";
    if (!isObject && this.#token !== "T_ARR_BEGIN") return this.#scalar ?? this.#fail("value");
    if (depth > this.options.decodeDepth) {
      throw new LuaError(`Found too many nested data structures (${depth}) at character ${this.#at}`);
    }
    const table = new Table();
    const end = isObject ? "T_OBJ_END" : "T_ARR_END";
    if (this.#nextToken() === end) return table;
    for (let i = 1;; i++, this.#nextToken()) {
      table.set(isObject ? this.#key() : i, yield* this.#value(depth + 1));
      const token = this.#nextToken();
      if (token === end) return table;
      if (token !== "T_COMMA") this.#fail(`comma or ${isObject ? "object" : "array"} end`);
    }
  }

  #key(): Value {
    const key = this.#token === "T_STRING" ? this.#scalar : this.#fail("object key string");
    if (this.#nextToken() !== "T_COLON") this.#fail("colon");
    this.#nextToken();
    return key;
  }

  #nextToken(): string {
    this.#take(SPACE);
    this.#start = this.#at;
    this.#scalar = undefined;
    const first = this.text[this.#at] ?? "\0";
    if (first !== '"' && PUNCTUATION[first] === undefined) {
      this.#token = this.#literal(first);
      return this.#token;
    }
    this.#at++;
    this.#token = PUNCTUATION[first] ?? this.#string();
    return this.#token;
  }

  #literal(first: string): string {
    const keyword = this.#take(KEYWORD);
    if (keyword !== "") {
      this.#scalar = keyword === "null" ? JSON_NULL : keyword === "true";
      return keyword === "null" ? "T_NULL" : "T_BOOLEAN";
    }
    const number = this.#take(NUMBER);
    if (this.options.decodeInvalid || !NONSTANDARD_NUMBER.test(number)) this.#scalar = parseDouble(number);
    if (this.#scalar !== undefined) return "T_NUMBER";
    return /[-+\d]/.test(first) ? "invalid number" : "invalid token";
  }

  #string(): string {
    let text = this.#take(PLAIN_TEXT);
    while (this.text[this.#at] !== '"') {
      const escape = this.#take(ESCAPE);
      if (escape === "") {
        this.#start = this.#at;
        if (this.text[this.#at] !== "\\") return "unexpected end of string";
        return this.text[this.#at + 1] === "u" ? "invalid unicode escape code" : "invalid escape code";
      }
      meter.execute(5);
      meter.hold(2 * STRING_BYTES);
      const character = JSON.parse(`"${escape}"`);
      text += (character < "\x80" ? character : asLatin1(UTF_8.encode(character))) + this.#take(PLAIN_TEXT);
    }
    meter.hold(STRING_BYTES + text.length);
    this.#at++;
    this.#scalar = text;
    return "T_STRING";
  }

  #take(pattern: RegExp): string {
    pattern.lastIndex = this.#at;
    if (!pattern.test(this.text)) return "";
    const start = this.#at;
    this.#at = pattern.lastIndex;
    return this.text.slice(start, this.#at);
  }

  #fail(expected: string): never {
    throw new LuaError(`Expected ${expected} but found ${this.#token} at character ${this.#start + 1}`);
  }
}
