// `cjson.decode`, with the error messages of Redis. Lua strings are bytes, not UTF-16, so `JSON.parse` cannot stand in
// for this parser. It is a generator, so that a script can pause within a large document.
import { asLatin1 } from "../../engine/words.ts";
import { parseDouble } from "../../engine/doubles.ts";
import { LuaError, type Task } from "../arguments.ts";
import { meter, STRING_BYTES } from "../meter.ts";
import { JSON_NULL } from "../slot.ts";
import { Table, type Value } from "../table.ts";
import { type JsonOptions, VALUE_COST } from "./json_options.ts";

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
export class JsonParser {
  /** The position of the next unread character. */
  #at = 0;
  /** The name of the current token, or a description of why it is malformed. */
  #token = "";
  /** The position of the current token. */
  #start = 0;
  /** The value of the current token, if it is a scalar. */
  #scalar: Value;

  constructor(readonly text: string, readonly options: JsonOptions) {}

  *document(): Task<Value> {
    this.#nextToken();
    const value = yield* this.#value(1);
    return this.#nextToken() === "T_END" ? value : this.#fail("the end");
  }

  /** Parses the value that starts with the current token. */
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

  /** Parses a key and its colon, and advances to the first token of the value. */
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
    this.#token = this.#readToken(first);
    return this.#token;
  }

  /** Consumes the token that starts with `first`, and returns its name. So do `#literal` and `#string`. */
  #readToken(first: string): string {
    if (first !== '"' && PUNCTUATION[first] === undefined) return this.#literal(first);
    this.#at++;
    return PUNCTUATION[first] ?? this.#string();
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

  /** Consumes and returns what `pattern` matches at the current position, which may be nothing. */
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
