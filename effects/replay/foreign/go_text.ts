/**
 * Parses the text that Go prints for a protobuf message: `String()` and `%+v`, which can be nested in each other.
 *
 * @module
 */
import { pushTo } from "../timeline/push_to.ts";
import { type Fields, type FieldValue, MALFORMED, MAX_DEPTH, normalizeName } from "./fields.ts";

/** The type is the first field of a message. Only `MsgHup`, the zero value, omits it. */
const MESSAGE_START = /\{?\b(?:msg_?)?type: ?(?:Msg\w{1,40}|\d{1,2}),? +(?:to|from):|\bto:(\d{1,20}) +from:\1 *$/i;
const NAME = /\w{1,64}:/y;
const WORD = /[^\s,<>{}[\]"]*/y;
const ESCAPE = /\\(?:([0-7]{1,3})|x([\da-fA-F]{1,2})|u([\da-fA-F]{4})|U(00(?:0[\da-fA-F]|10)[\da-fA-F]{4})|(.))/gs;
const CONTROLS: Readonly<Record<string, string>> = { a: "\x07", b: "\b", f: "\f", n: "\n", r: "\r", t: "\t", v: "\v" };
const UTF_8 = new TextEncoder();

/** Parses the message in `line`, after any prefix. Returns null if there is none; throws {@linkcode MALFORMED}. */
export function parseGoText(line: string): Fields | null {
  const start = line.search(MESSAGE_START);
  if (start < 0) return null;
  // Structured loggers quote the whole message, which escapes it a second time.
  if (line[start - 1] === '"') {
    const inner = new TextDecoder().decode(new Parser(line, start - 1).quoted());
    return new Parser(inner, 0).message();
  }
  return new Parser(line, start).message();
}

class Parser {
  readonly #text: string;
  #at: number;

  constructor(text: string, at: number) {
    this.#text = text;
    this.#at = at;
  }

  message(): Fields {
    return this.#accept("{") ? this.#struct("}", 0) : this.#fields(0, false);
  }

  quoted(): Uint8Array {
    const text = this.#text;
    const start = ++this.#at;
    while (this.#at < text.length && text[this.#at] !== '"') this.#at += text[this.#at] === "\\" ? 2 : 1;
    if (!this.#accept('"')) throw MALFORMED;
    return unescape(text.slice(start, this.#at - 1));
  }

  /** `%+v` prints a list of pointers without delimiters, so `inList` ends a struct where the next one starts. */
  #fields(depth: number, inList: boolean): Fields {
    const fields: Fields = new Map();
    for (;;) {
      const spaces = this.#skipSpaces();
      const label = this.#peek(NAME);
      if (label === "") return fields;
      const name = normalizeName(label.slice(0, -1));
      if (inList && (spaces > 1 || fields.has(name))) return fields;
      this.#at += label.length;
      if (this.#accept("[")) {
        for (const value of this.#list(depth + 1)) pushTo(fields, name, value);
        continue;
      }
      this.#accept(" ");
      // A pointer field is printed without braces (`Snapshot:metadata:<…>`), so its fields join the outer struct.
      if (this.#peek(NAME) === "" && !this.#accept("<nil>")) pushTo(fields, name, this.#value(depth + 1));
    }
  }

  #value(depth: number): FieldValue {
    if (depth > MAX_DEPTH) throw MALFORMED;
    if (this.#text[this.#at] === '"') return this.quoted();
    if (this.#accept("<")) return this.#struct(">", depth);
    if (this.#accept("{") || this.#accept("&{")) return this.#struct("}", depth);
    if (this.#accept("[") || this.#accept("map[")) return new Map([["", this.#list(depth + 1)]]);
    const word = this.#peek(WORD);
    this.#at += word.length;
    return word;
  }

  #struct(close: string, depth: number): Fields {
    const fields = this.#fields(depth, false);
    if (!this.#accept(close)) throw MALFORMED;
    return fields;
  }

  #list(depth: number): FieldValue[] {
    if (depth > MAX_DEPTH) throw MALFORMED;
    const values: FieldValue[] = [];
    for (this.#skipSpaces(); !this.#accept("]"); this.#skipSpaces()) {
      const start = this.#at;
      values.push(this.#peek(NAME) === "" ? this.#value(depth) : this.#fields(depth, true));
      if (this.#at === start) throw MALFORMED;
    }
    return values;
  }

  #peek(pattern: RegExp): string {
    pattern.lastIndex = this.#at;
    return pattern.test(this.#text) ? this.#text.slice(this.#at, pattern.lastIndex) : "";
  }

  #accept(token: string): boolean {
    const found = this.#text.startsWith(token, this.#at);
    if (found) this.#at += token.length;
    return found;
  }

  #skipSpaces(): number {
    const start = this.#at;
    while (this.#text[this.#at] === " " || this.#text[this.#at] === ",") this.#at++;
    return this.#at - start;
  }
}

function unescape(text: string): Uint8Array {
  const bytes = UTF_8.encode(text);
  if (!text.includes("\\")) return bytes;
  // An escape is never shorter than the bytes that it stands for, so the result fits into the same array.
  let [length, from] = [0, 0];
  const write = (part: string): void => {
    if (part !== "") length += UTF_8.encodeInto(part, bytes.subarray(length)).written;
  };
  for (const match of text.matchAll(ESCAPE)) {
    const [escape, octal, hex, short, long, other] = match;
    write(text.slice(from, match.index));
    from = match.index + escape.length;
    if (other !== undefined) write(CONTROLS[other] ?? other);
    else if ((short ?? long) !== undefined) write(String.fromCodePoint(parseInt(short ?? long, 16)));
    else bytes[length++] = octal === undefined ? parseInt(hex, 16) : parseInt(octal, 8);
  }
  write(text.slice(from));
  return bytes.subarray(0, length);
}
