// A recursive descent parser for printed structs, which `struct_text.ts` starts at the right offset of a line.
//
// One grammar covers protobuf text, Go's `%+v` and Rust's `{:?}`, because programs nest these forms in each other. A
// struct is a list of `name: value` fields in `{}`, `()` or `<>`. A value is a word, a quoted string, a list or another
// struct. Every method throws `MALFORMED` if the text does not fit.
import { pushTo } from "../../../base/collections/push_to.ts";
import { type Fields, type FieldValue, MALFORMED, MAX_DEPTH, normalizeName, utf8Of } from "./fields.ts";

/** raft-rs prints no colon before a nested message. */
const NAME = /\w{1,64}:|[a-z_]{1,64} (?=\{)/y;
const LOOSE_NAME = /\w{1,64}(?::| ?= ?)/y;
const WORD = /[^\s,<>{}[\]()"]*/y;

/** Text after a message that still has the message's fields, and so shows that parsing stopped too early. */
const UNREAD_FIELDS = /^[^",\]]{0,999}?\b(?:entries|commit|reject|index|log_?term|term|snapshot) ?[:{<=]/i;
/** The rest of a line that a terminal, a pager or a person has cut: the start of a name, then perhaps a mark. */
const CUT_END = /^([a-z_]{0,16}) ?(\[?(?:\.\.\.|…)\]?|>)?\s*$/i;
const FIELD_NAMES = ["from", "term", "logterm", "index", "entries", "commit", "snapshot", "rejecthint"];

/** The escapes of Go, Rust and protobuf: octal, `\x`, `\u`, `\U`, and a single character. */
const ESCAPE = /\\(?:([0-7]{1,3})|x([\da-fA-F]{1,2})|u([\da-fA-F]{4})|U(00(?:0[\da-fA-F]|10)[\da-fA-F]{4})|(.))/gs;
const CONTROLS: Readonly<Record<string, string>> = { a: "\x07", b: "\b", f: "\f", n: "\n", r: "\r", t: "\t", v: "\v" };
const UTF_8 = new TextEncoder();

export class StructParser {
  readonly #text: string;
  /** Whether a value may contain spaces and punctuation, as an application's command does in `%+v`. */
  readonly #isLoose: boolean;
  readonly #name: RegExp;
  #at: number;

  constructor(text: string, at: number, mode: "strict" | "loose") {
    this.#text = text;
    this.#at = at;
    this.#isLoose = mode === "loose";
    this.#name = this.#isLoose ? LOOSE_NAME : NAME;
  }

  /** The offset after the text that has been parsed. */
  get position(): number {
    return this.#at;
  }

  /** Parses a protobuf message, which may have no brackets around it. */
  message(): Fields {
    if (this.#accept("{")) return this.struct("}", 0);
    // Unless the message itself uses commas, a comma starts the logger's own fields.
    const usesCommas = /^\S+ ?\w*,/.test(this.#text.slice(this.#at, this.#at + 64));
    const isBracketed = this.#text[this.#at - 1] === "<";
    const fields = this.#fields(0, usesCommas ? "" : ",");

    const rest = this.#text.slice(this.#at, this.#at + 1_024);
    if (UNREAD_FIELDS.test(rest)) throw MALFORMED;
    // Zero values are omitted, so a refusal that has lost its end would read as consent.
    const [, word = "", mark] = CUT_END.exec(rest) ?? [];
    if (mark !== undefined && !(isBracketed && mark === ">")) throw MALFORMED;
    if (word !== "" && FIELD_NAMES.some((name) => name.startsWith(normalizeName(word)))) throw MALFORMED;
    return fields;
  }

  /** Parses the fields after an opening bracket, and the bracket `close`. */
  struct(close: string, depth: number): Fields {
    const fields = this.#fields(depth, close);
    if (!this.#accept(close)) throw MALFORMED;
    return fields;
  }

  /** Parses the string that begins at the current position. */
  quoted(): Uint8Array {
    const text = this.#text;
    const start = ++this.#at;
    while (this.#at < text.length && text[this.#at] !== '"') this.#at += text[this.#at] === "\\" ? 2 : 1;
    if (!this.#accept('"')) throw MALFORMED;
    return unescape(text.slice(start, this.#at - 1));
  }

  /**
   * Reads up to `close`. `%+v` prints a list of pointers without delimiters, so there a struct ends where the next
   * starts.
   */
  #fields(depth: number, close: string): Fields {
    const fields: Fields = new Map();
    let name = "";
    while (true) {
      const start = this.#at;
      const spaces = this.#skipSpaces();
      if (close === "," && this.#text.slice(start, this.#at).includes(",")) {
        this.#at = this.#text.indexOf(",", start);
        return fields;
      }

      const label = this.#peek(this.#name);
      if (label === "") {
        // In loose text, a value without a name continues the previous field.
        if (!this.#isLoose || this.#at >= this.#text.length || this.#text[this.#at] === close) return fields;
        pushTo(fields, name, this.#item(depth + 1));
        continue;
      }

      name = normalizeName(this.#isLoose ? label.replace(/\W/g, "") : label.slice(0, -1));
      if (close === "]" && (spaces > 1 || fields.has(name))) return fields;
      this.#at += label.length;
      this.#readField(fields, name, depth + 1);
    }
  }

  /** Parses the text after a field's name, and adds its values to `fields`. */
  #readField(fields: Fields, name: string, depth: number): void {
    // An empty field is kept, because only a missing one suggests that the line is damaged.
    if (!fields.has(name)) fields.set(name, []);
    const isSpaced = this.#accept(" ");
    if (this.#accept("[")) {
      for (const value of this.#list("]", depth)) pushTo(fields, name, value);
      return;
    }
    // A pointer field is printed without braces (`Snapshot:metadata:<…>`), so its fields join the outer struct.
    const isEmpty = (isSpaced || !this.#isLoose) && this.#peek(this.#name) !== "";
    if (!isEmpty && !this.#accept("<nil>")) pushTo(fields, name, this.#value(depth));
  }

  #value(depth: number): FieldValue {
    if (depth > MAX_DEPTH) throw MALFORMED;
    if (this.#text.startsWith('b"', this.#at)) this.#at++;
    if (this.#text[this.#at] === '"') return this.quoted();
    if (!this.#isLoose && this.#accept("<")) return this.struct(">", depth);
    if (this.#accept("{") || this.#accept("&{")) return this.struct("}", depth);
    if (this.#accept("[") || this.#accept("map[")) return new Map([["", this.#list("]", depth + 1)]]);

    const word = this.#peek(WORD);
    this.#at += word.length;
    if (this.#accept("(")) {
      // One value is a wrapper such as `Some(1)`, and several are a tuple.
      const items = this.#list(")", depth + 1);
      return items.length > 1 && this.#isLoose ? new Map([["", items]]) : items[0] ?? word;
    }
    // Rust and Java put the name of the type before a struct.
    return /^[A-Z]/.test(word) && (this.#accept("{") || this.#accept(" { ")) ? this.struct("}", depth) : word;
  }

  /** A value that is not empty. Unquoted text may have any character. */
  #item(depth: number): FieldValue {
    const start = this.#at;
    const value = this.#value(depth);
    if (this.#at > start) return value;
    if (!this.#isLoose || this.#at >= this.#text.length) throw MALFORMED;
    return this.#text[this.#at++];
  }

  #list(close: string, depth: number): FieldValue[] {
    if (depth > MAX_DEPTH) throw MALFORMED;
    const values: FieldValue[] = [];
    for (this.#skipSpaces(); !this.#accept(close); this.#skipSpaces()) {
      values.push(this.#peek(this.#name) === "" ? this.#item(depth) : this.#fields(depth, close));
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

  /** Skips spaces and commas, and returns their number. */
  #skipSpaces(): number {
    const start = this.#at;
    while (this.#text[this.#at] === " " || this.#text[this.#at] === ",") this.#at++;
    return this.#at - start;
  }
}

/** The bytes of a quoted string's contents. */
export function unescape(text: string): Uint8Array {
  if (!text.includes("\\")) return utf8Of(text);
  const bytes = UTF_8.encode(text);
  // An escape is never shorter than the bytes that it stands for, so the result fits into the same array.
  let length = 0;
  let from = 0;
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
