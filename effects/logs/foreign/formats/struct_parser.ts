// A recursive descent parser for printed structs, which `struct_text.ts` starts at the right offset of a line.
//
// One grammar covers protobuf text, Go's `%+v` and Rust's `{:?}`, because programs nest these forms in each other. A
// struct is a list of `name: value` fields in `{}`, `()` or `<>`. A value is a word, a quoted string, a list or another
// struct. Every method throws `MALFORMED` if the text does not fit.
import { pushTo } from "../../../base/collections/push_to.ts";
import { type Fields, type FieldValue, MALFORMED, MAX_DEPTH, normalizeName } from "./fields.ts";
import { unescape } from "./unescape.ts";

/** raft-rs prints no colon before a nested message. */
const NAME = /\w{1,64}:|[a-z_]{1,64} (?=\{)/y;
const LOOSE_NAME = /\w{1,64}(?::| ?= ?)/y;
const WORD = /[^\s,<>{}[\]()"]*/y;

/** Text after a message that still has the message's fields, and so shows that parsing stopped too early. */
const UNREAD_FIELDS = /^[^",\]]{0,999}?\b(?:entries|commit|reject|index|log_?term|term|snapshot) ?[:{<=]/i;
/** The rest of a line that a terminal, a pager or a person has cut: the start of a name, then perhaps a mark. */
const CUT_END = /^([a-z_]{0,16}) ?(\[?(?:\.\.\.|…)\]?|>)?\s*$/i;
const FIELD_NAMES = ["from", "term", "logterm", "index", "entries", "commit", "snapshot", "rejecthint"];

/** How much text is examined for the first field of a message, and after its last one. */
const FIRST_FIELD_CHARS = 64;
const MAX_REST_CHARS = 1_024;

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
    const usesCommas = /^\S+ ?\w*,/.test(this.#text.slice(this.#at, this.#at + FIRST_FIELD_CHARS));
    const isBracketed = this.#text[this.#at - 1] === "<";
    const fields = this.#fields(0, usesCommas ? "" : ",");

    requireCleanEnd(this.#text.slice(this.#at, this.#at + MAX_REST_CHARS), { isBracketed });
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
    this.#at++; // the opening quote
    const start = this.#at;
    while (this.#at < text.length && text[this.#at] !== '"') this.#at += text[this.#at] === "\\" ? 2 : 1;
    if (!this.#accept('"')) throw MALFORMED;
    return unescape(text.slice(start, this.#at - 1));
  }

  /**
   * Parses fields up to `close`, which it does not consume. With `"]"`, it parses one element of a list of pointers.
   * `%+v` prints those without delimiters, so the next element shows only by a double space or a repeated field.
   */
  #fields(depth: number, close: string): Fields {
    const fields: Fields = new Map();
    let name = "";
    while (true) {
      const start = this.#at;
      const spaces = this.#skipSpaces();
      const endsAtComma = close === "," && this.#text.slice(start, this.#at).includes(",");
      if (endsAtComma) {
        this.#at = this.#text.indexOf(",", start);
        return fields;
      }

      const label = this.#peek(this.#name);
      if (label === "") {
        // In loose text, a value without a name continues the previous field.
        if (!this.#isLoose || this.#isAtEnd(close)) return fields;
        pushTo(fields, name, this.#item(depth + 1));
        continue;
      }

      name = normalizeName(this.#isLoose ? label.replace(/\W/g, "") : label.slice(0, -1));
      const startsNextElement = close === "]" && (spaces > 1 || fields.has(name));
      if (startsNextElement) return fields;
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
    if (this.#text.startsWith('b"', this.#at)) this.#at++; // Rust's prefix for bytes
    if (this.#text[this.#at] === '"') return this.quoted();
    if (!this.#isLoose && this.#accept("<")) return this.struct(">", depth);
    if (this.#accept("{") || this.#accept("&{")) return this.struct("}", depth);
    if (this.#accept("[") || this.#accept("map[")) return new Map([["", this.#list("]", depth + 1)]]);
    return this.#wordOrTyped(depth);
  }

  /** Parses a word, and the tuple or struct that follows if the word is the name of a type. */
  #wordOrTyped(depth: number): FieldValue {
    const word = this.#peek(WORD);
    this.#at += word.length;
    if (this.#accept("(")) {
      // One value is a wrapper such as `Some(1)`, and several are a tuple.
      const items = this.#list(")", depth + 1);
      return items.length > 1 && this.#isLoose ? new Map([["", items]]) : items[0] ?? word;
    }
    // Rust and Java put the name of the type before a struct.
    if (!/^[A-Z]/.test(word)) return word;
    return this.#accept("{") || this.#accept(" { ") ? this.struct("}", depth) : word;
  }

  /** A value that is not empty. Unquoted text may have any character. */
  #item(depth: number): FieldValue {
    const start = this.#at;
    const value = this.#value(depth);
    if (this.#at > start) return value;
    if (!this.#isLoose || this.#at >= this.#text.length) throw MALFORMED;
    this.#at++;
    return this.#text[start];
  }

  #list(close: string, depth: number): FieldValue[] {
    if (depth > MAX_DEPTH) throw MALFORMED;
    const values: FieldValue[] = [];
    for (this.#skipSpaces(); !this.#accept(close); this.#skipSpaces()) {
      values.push(this.#peek(this.#name) === "" ? this.#item(depth) : this.#fields(depth, close));
    }
    return values;
  }

  #isAtEnd(close: string): boolean {
    return this.#at >= this.#text.length || this.#text[this.#at] === close;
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

/**
 * Throws if the text after a message shows that the message has lost its end. Zero values are omitted, so a refusal
 * without its last field would read as consent. `isBracketed` means that a `>` closes the message.
 */
function requireCleanEnd(rest: string, { isBracketed }: { readonly isBracketed: boolean }): void {
  if (UNREAD_FIELDS.test(rest)) throw MALFORMED;
  const [, word = "", mark] = CUT_END.exec(rest) ?? [];
  const hasTruncationMark = mark !== undefined && !(isBracketed && mark === ">");
  const hasPartialName = word !== "" && FIELD_NAMES.some((name) => name.startsWith(normalizeName(word)));
  if (hasTruncationMark || hasPartialName) throw MALFORMED;
}
