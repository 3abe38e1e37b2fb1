/**
 * Splits a byte stream into lines. Accepts byte order marks, UTF-16 (written by `>` in PowerShell) and CRLF. Also runs
 * in browsers.
 *
 * @module
 */

/** Options for input that may be corrupt. */
export interface TextLinesOptions {
  /** Whether invalid byte sequences throw. Default: true. */
  readonly fatal?: boolean;
  /** The maximum number of characters of an unfinished line to buffer between chunks. Default: unlimited. */
  readonly longest?: number;
}

/** An incremental line splitter. */
export class TextLines {
  readonly #options: TextLinesOptions;
  #decoder: TextDecoder | null = null;
  #rest = "";

  constructor(options: TextLinesOptions = {}) {
    this.#options = options;
  }

  /** Returns the lines that this chunk completes. Throws a `TypeError` for an invalid encoding. */
  push(bytes: Uint8Array): string[] {
    const { fatal = true, longest = Infinity } = this.#options;
    this.#decoder ??= new TextDecoder(encodingOf(bytes), { fatal });
    const text = this.#rest + this.#decoder.decode(bytes, { stream: true });
    const lines: string[] = [];
    let from = 0;
    for (let to = text.indexOf("\n"); to >= 0; to = text.indexOf("\n", from)) {
      lines.push(text.slice(from, text.charCodeAt(to - 1) === CARRIAGE_RETURN ? to - 1 : to));
      from = to + 1;
    }
    this.#rest = text.slice(from, from + longest);
    return lines;
  }

  /** Returns the final line if it has no line break. */
  end(): string[] {
    const last = (this.#rest + (this.#decoder?.decode() ?? "")).replace(/\r$/, "");
    return last === "" ? [] : [last];
  }
}

const CARRIAGE_RETURN = 0x0d;
const OPEN_BRACE = 0x7b;

/** Whether a line is only whitespace, with a fast path for lines that start a JSON object. */
export function isBlank(line: string): boolean {
  return line.charCodeAt(0) !== OPEN_BRACE && line.trim() === "";
}

/** Detects the encoding from the byte order mark, or from the zero bytes of ASCII text in UTF-16. */
export function encodingOf([first, second]: Uint8Array): "utf-8" | "utf-16le" | "utf-16be" {
  if ((first === 0xff && second === 0xfe) || (first > 0 && second === 0)) return "utf-16le";
  return (first === 0xfe && second === 0xff) || (first === 0 && second > 0) ? "utf-16be" : "utf-8";
}
