// Splits handwritten text into JSON objects, line by line. Besides JSON Lines it accepts comments, Markdown fences,
// objects that span lines, commas between objects, and an enclosing array. It only finds the boundaries, by counting
// braces outside of strings. `parseJson` does the parsing.
import { reasonOf } from "../../base/problem.ts";
import { parseJson } from "../../base/parse_json.ts";
import { MAX_LINE_CHARS } from "../events/log_event.ts";
import { previewJson } from "../../json/struct.ts";

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const OPEN_BRACE = 0x7b;
const CLOSE_BRACE = 0x7d;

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
    for (let at = 0; at < text.length; at++) {
      const char = text[at];
      if (text.startsWith(this.#inComment ? "*/" : "/*", at)) {
        this.#inComment = !this.#inComment;
        at++;
        continue;
      }
      const isSeparator = this.#depth === 0 && /[\s,[\]]/.test(char);
      if (this.#inComment || isSeparator) continue;
      const isLineComment = char === "#" || text.startsWith("//", at) || text.startsWith("```", at);
      if (isLineComment) break;

      if (this.#depth === 0) {
        if (char !== "{") throw this.#fail(`expected a JSON object, got ${previewJson(text.slice(at))}`, line);
        this.#pending = "";
        this.#firstLine = line;
      }
      // A string is copied whole, because braces and comment marks in it do not count.
      const end = char === '"' ? closingQuote(text, at) : at;
      this.#pending += text.slice(at, end + 1);
      at = end;
      if (char === "{") this.#depth++;
      if (char === "}" && --this.#depth === 0) objects.push(this.#parse());
      // An object of this size has surely lost its closing brace.
      if (this.#pending.length > MAX_LINE_CHARS) this.finish();
    }
    if (this.#depth > 0) this.#pending += "\n";
    return objects;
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

function closingQuote(text: string, opening: number): number {
  let at = opening + 1;
  while (at < text.length && text.charCodeAt(at) !== QUOTE) at += text.charCodeAt(at) === BACKSLASH ? 2 : 1;
  return at;
}
