// Parses structs as programs print them: protobuf text, Go's `%+v`, Rust's `{:?}` and similar forms, which can be nested
// in each other.
import { pushTo } from "../../../base/collections/push_to.ts";
import { type Fields, type FieldValue, MALFORMED, MAX_DEPTH, normalizeName, type Struct, utf8Of } from "./fields.ts";

/** The type is the first field of a message. Only `MsgHup`, the zero value, omits it. */
const MESSAGE_START =
  /(?:\{ ?)?\b(?:msg_?)?type: ?(?:Msg\w{1,40}|\d{1,2}),? +(?:to|from):|\bto:(\d{1,20}) +from:\1 *$/i;
/** raft-rs prints no colon before a nested message. */
const NAME = /\w{1,64}:|[a-z_]{1,64} (?=\{)/y;
const LOOSE_NAME = /\w{1,64}(?::| ?= ?)/y;
const STRUCT_START = /[{(] ?[A-Za-z_]\w{0,63}(?::| ?=)/g;
/** A quoted string, with the separator that makes it a key. An apostrophe in unquoted text starts no string. */
const QUOTED =
  /(?:"((?:[^"\\]|\\.){0,99999})"|(?<=[:=>,([{] ?)[ub]?'((?:[^'\\]|\\.){0,99999})'(?=[:,)\]} ]|=>))( ?=> ?|: ?)?/;
/** A key in Ruby, or a keyword in EDN. */
const SYMBOL = /(?<=[{,] ?):([\w-]{1,64})(?: ?=> ?| )/;
/** A member of an enum in Python. */
const ENUM = /<\w{1,64}\.(\w{1,64}): [^>]{1,99}>/;
const DIALECTS = new RegExp([QUOTED, SYMBOL, ENUM].map(({ source }) => source).join("|"), "g");
const WORD = /[^\s,<>{}[\]()"]*/y;
/** Text after a message that still has the message's fields, and so shows that parsing stopped too early. */
const UNREAD_FIELDS = /^[^",\]]{0,999}?\b(?:entries|commit|reject|index|log_?term|term|snapshot) ?[:{<=]/i;
/** The rest of a line that a terminal, a pager or a person has cut: the start of a name, then perhaps a mark. */
const CUT_END = /^([a-z_]{0,16}) ?(\[?(?:\.\.\.|…)\]?|>)?\s*$/i;
const FIELD_NAMES = ["from", "term", "logterm", "index", "entries", "commit", "snapshot", "rejecthint"];
/** A line holds a request, its response, and perhaps the logger's own fields. */
const MAX_STRUCTS = 4;
const ESCAPE = /\\(?:([0-7]{1,3})|x([\da-fA-F]{1,2})|u([\da-fA-F]{4})|U(00(?:0[\da-fA-F]|10)[\da-fA-F]{4})|(.))/gs;
const CONTROLS: Readonly<Record<string, string>> = { a: "\x07", b: "\b", f: "\f", n: "\n", r: "\r", t: "\t", v: "\v" };
const UTF_8 = new TextEncoder();

/** Parses the protobuf message in `line`, after any prefix. Returns null if there is none; throws {@linkcode MALFORMED}. */
export function parseProtobufText(line: string): Fields | null {
  const start = line.search(MESSAGE_START);
  if (start < 0) return null;
  // Structured loggers quote the whole message, which escapes it a second time.
  if (line[start - 1] === '"') {
    const inner = new TextDecoder().decode(new Parser(line, start - 1, false).quoted());
    return new Parser(inner, 0, false).message();
  }
  return new Parser(line, start, false).message();
}

/** Rewrites the keys and strings of Python, JavaScript, Ruby and EDN in the syntax that {@linkcode parseStructs} reads. */
export function inCommonSyntax(line: string): string {
  return line.replace(DIALECTS, (whole, double, single, separator, symbol, member) => {
    if (symbol !== undefined) return `${symbol.replaceAll("-", "_")}: `;
    if (member !== undefined) return member;
    if (separator !== undefined) return `${(double ?? single).replace(/\W/g, "_").slice(0, 64) || "_"}: `;
    return single === undefined ? whole : `"${single.replace(/\\.|"/g, (one: string) => one === '"' ? '\\"' : one)}"`;
  });
}

/** Parses the structs in `line`, whose values may be unquoted text. Throws {@linkcode MALFORMED}. */
export function parseStructs(line: string): readonly Struct[] {
  const structs: Struct[] = [];
  for (let from = 0; structs.length < MAX_STRUCTS;) {
    STRUCT_START.lastIndex = from;
    const start = STRUCT_START.exec(line)?.index;
    if (start === undefined) break;
    const parser = new Parser(line, start + 1, true);
    structs.push({ start, fields: parser.struct(line[start] === "{" ? "}" : ")", 0) });
    from = parser.position;
  }
  return structs;
}

class Parser {
  readonly #text: string;
  /** Whether a value may contain spaces and punctuation, as an application's command does in `%+v`. */
  readonly #isLoose: boolean;
  readonly #name: RegExp;
  #at: number;

  constructor(text: string, at: number, isLoose: boolean) {
    this.#text = text;
    this.#at = at;
    this.#isLoose = isLoose;
    this.#name = isLoose ? LOOSE_NAME : NAME;
  }

  get position(): number {
    return this.#at;
  }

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

  struct(close: string, depth: number): Fields {
    const fields = this.#fields(depth, close);
    if (!this.#accept(close)) throw MALFORMED;
    return fields;
  }

  quoted(): Uint8Array {
    const text = this.#text;
    const start = ++this.#at;
    while (this.#at < text.length && text[this.#at] !== '"') this.#at += text[this.#at] === "\\" ? 2 : 1;
    if (!this.#accept('"')) throw MALFORMED;
    return unescape(text.slice(start, this.#at - 1));
  }

  /** Reads up to `close`. `%+v` prints a list of pointers without delimiters, so there a struct ends where the next starts. */
  #fields(depth: number, close: string): Fields {
    const fields: Fields = new Map();
    for (let name = "";;) {
      const start = this.#at;
      const spaces = this.#skipSpaces();
      if (close === "," && this.#text.slice(start, this.#at).includes(",")) {
        this.#at = this.#text.indexOf(",", start);
        return fields;
      }
      const label = this.#peek(this.#name);
      if (label === "") {
        if (!this.#isLoose || this.#at >= this.#text.length || this.#text[this.#at] === close) return fields;
        pushTo(fields, name, this.#item(depth + 1));
        continue;
      }
      name = normalizeName(this.#isLoose ? label.replace(/\W/g, "") : label.slice(0, -1));
      if (close === "]" && (spaces > 1 || fields.has(name))) return fields;
      this.#at += label.length;
      // An empty field is kept, because only a missing one suggests that the line is damaged.
      if (!fields.has(name)) fields.set(name, []);
      const isSpaced = this.#accept(" ");
      if (this.#accept("[")) {
        for (const value of this.#list("]", depth + 1)) pushTo(fields, name, value);
        continue;
      }
      // A pointer field is printed without braces (`Snapshot:metadata:<…>`), so its fields join the outer struct.
      const isEmpty = (isSpaced || !this.#isLoose) && this.#peek(this.#name) !== "";
      if (!isEmpty && !this.#accept("<nil>")) pushTo(fields, name, this.#value(depth + 1));
    }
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
