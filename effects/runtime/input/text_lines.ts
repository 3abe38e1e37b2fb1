// Splits a byte stream into lines. Accepts byte order marks, UTF-16 (written by `>` in PowerShell) and any line ending.
// Also runs in browsers.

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
    // The next chunk may start with the LF of a CRLF.
    const end = text.length - (text.endsWith("\r\r") ? 2 : text.endsWith("\r") ? 1 : 0);
    const lines = splitLines(text.slice(0, end));
    this.#rest = (lines.pop() ?? "").slice(0, longest) + text.slice(end);
    return lines;
  }

  /** Returns the final line if it has no line break. */
  end(): string[] {
    const last = (this.#rest + (this.#decoder?.decode() ?? "")).replace(/\r{1,2}$/, "");
    return last === "" ? [] : [last];
  }
}

/** Splits at LF, CRLF and CR. A terminal that translates LF turns CRLF into CR CR LF, which is one line break too. */
export function splitLines(text: string): string[] {
  return text.includes("\r") ? text.split(/\r{0,2}\n|\r/) : text.split("\n");
}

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
