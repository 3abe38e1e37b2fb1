// Splits handwritten text into JSON objects, line by line. Besides JSON Lines it accepts comments, Markdown fences,
// objects that span lines, commas between objects, and an enclosing array. It only finds the boundaries, by counting
// braces outside of strings. `parseJson` does the parsing.
import { reasonOf } from "../../base/problem.ts";
import { parseJson } from "../../base/parse_json.ts";
import { MAX_LINE_CHARS } from "../events/native_event.ts";
import { previewJson } from "../../json/struct.ts";

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const OPEN_BRACE = 0x7b;
const CLOSE_BRACE = 0x7d;

/** What may stand between two objects. */
const SEPARATOR = /[\s,[\]]/;

/** An object and the line on which it starts. */
export interface JsonObject {
  readonly value: Readonly<Record<string, unknown>>;
  readonly line: number;
}

export class JsonObjectSplitter {
  readonly #fail: (reason: string, line: number) => Error;
  /** The text of the open object so far, without comments, and the line on which it starts. */
  #pending = "";
  #firstLine = 0;
  /** The number of open braces. */
  #depth = 0;
  #inComment = false;

  constructor(fail: (reason: string, line: number) => Error) {
    this.#fail = fail;
  }

  /** Returns the objects that end on this line. */
  take(text: string, line: number): readonly JsonObject[] {
    if (this.#depth === 0 && !this.#inComment && text.startsWith("{") && text.endsWith("}")) {
      try {
        return [{ value: parseJson(text), line }];
      } catch {
        // The line may hold several objects or a comment.
      }
    }
    return this.#scan(text, line);
  }

  #scan(text: string, line: number): readonly JsonObject[] {
    const objects: JsonObject[] = [];
    let at = this.#skipIgnored(text, 0);
    while (at < text.length) {
      // A string is one token, because braces and comment marks in it do not count.
      const end = (text[at] === '"' ? closingQuote(text, at) : at) + 1;
      if (this.#depth === 0) this.#open(text.slice(at), line);
      const isComplete = this.#append(text.slice(at, end));
      if (isComplete) objects.push(this.#parse());
      // An object of this size has surely lost its closing brace.
      if (this.#pending.length > MAX_LINE_CHARS) this.finish();
      at = this.#skipIgnored(text, end);
    }
    if (this.#depth > 0) this.#pending += "\n";
    return objects;
  }

  /** Skips comments, and the separators between objects. Returns the position of the next token, or the end of the line. */
  #skipIgnored(text: string, from: number): number {
    let at = from;
    while (at < text.length) {
      const commentMark = this.#inComment ? "*/" : "/*";
      if (text.startsWith(commentMark, at)) {
        this.#inComment = !this.#inComment;
        at += commentMark.length;
      } else if (this.#inComment || (this.#depth === 0 && SEPARATOR.test(text[at]))) {
        at++;
      } else {
        return startsLineComment(text, at) ? text.length : at;
      }
    }
    return at;
  }

  /** Begins an object at the start of `rest`. */
  #open(rest: string, line: number): void {
    if (!rest.startsWith("{")) throw this.#fail(`expected a JSON object, got ${previewJson(rest)}`, line);
    this.#pending = "";
    this.#firstLine = line;
  }

  /** Adds a character or a string to the open object, and returns whether that closes it. */
  #append(token: string): boolean {
    this.#pending += token;
    if (token === "{") this.#depth++;
    if (token === "}") this.#depth--;
    return this.#depth === 0;
  }

  /** The line on which the object starts that is still open, or 0. */
  get openLine(): number {
    return this.#depth > 0 ? this.#firstLine : 0;
  }

  /** Forgets the object that is still open. */
  discard(): void {
    this.#depth = 0;
  }

  /** Throws if an object is still open. */
  finish(): void {
    if (this.#depth > 0) throw this.#fail('the object that starts here has no closing "}"', this.#firstLine);
  }

  #parse(): JsonObject {
    try {
      return { value: parseJson(this.#pending), line: this.#firstLine };
    } catch (error) {
      // The parser counts lines and columns from the start of the object, which would contradict the file's line.
      // deno-lint-ignore sentences/no-reading -- the runtime wrote this sentence
      const reason = reasonOf(error).replace(/ \(line \d+ column \d+\)/, " of the object");
      throw this.#fail(`invalid JSON (${reason})`, this.#firstLine);
    }
  }
}

/** The position after the object or string that opens at `start`, or null if it does not close. */
export function valueEnd(text: string, start: number): number | null {
  let depth = 0;
  for (let at = start; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === QUOTE) at = closingQuote(text, at);
    else if (code === OPEN_BRACE) depth++;
    else if (code === CLOSE_BRACE) depth--;
    if (depth === 0 && at < text.length) return at + 1;
  }
  return null;
}

function startsLineComment(text: string, at: number): boolean {
  return text[at] === "#" || text.startsWith("//", at) || text.startsWith("```", at);
}

/** The position of the quote that closes the string at `opening`. It is beyond the text if the string does not close. */
function closingQuote(text: string, opening: number): number {
  let at = opening + 1;
  while (at < text.length && text.charCodeAt(at) !== QUOTE) at += text.charCodeAt(at) === BACKSLASH ? 2 : 1;
  return at;
}
