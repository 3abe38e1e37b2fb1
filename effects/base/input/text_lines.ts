// Splits a byte stream into lines. Accepts byte order marks, UTF-16 (written by `>` in PowerShell) and any line ending.
// Also runs in browsers.
import { type DecodingOptions, FileDecoder, MixedEncodings } from "./text_decoder.ts";

/** Options for input that may be corrupt. */
export interface TextLinesOptions extends DecodingOptions {
  /** A line that spans chunks is truncated to this many characters. Default: unlimited. */
  readonly longest?: number;
  /** Whether a file without bytes has no lines, instead of being an error. Default: false. */
  readonly mayBeEmpty?: boolean;
}

/** An incremental line splitter. */
export class TextLines {
  readonly #decoder: FileDecoder;
  readonly #longest: number;
  /** The unfinished line. It is only appended to, because each search in it would copy it. */
  #rest = "";
  /** The carriage returns after it. The next chunk may start with the LF of a CRLF. */
  #returns = "";

  constructor({ longest = Infinity, ...decoding }: TextLinesOptions = {}) {
    this.#decoder = new FileDecoder(decoding);
    this.#longest = longest;
  }

  /** Returns further lines. Throws `MixedEncodings`, or a `TypeError` for invalid bytes. */
  push(bytes: Uint8Array): string[] {
    return this.#split(this.#decoder.decode(bytes, false));
  }

  /** Returns the remaining lines. */
  end(): string[] {
    const lines = this.#split(this.#decoder.decode(new Uint8Array(0), true));
    return this.#rest === "" ? lines : [...lines, this.#rest];
  }

  #split(decoded: string): string[] {
    const text = this.#returns + decoded;
    this.#returns = text.endsWith("\r\r") ? "\r\r" : text.endsWith("\r") ? "\r" : "";
    const lines = splitLines(text.slice(0, text.length - this.#returns.length));
    lines[0] = this.#rest + lines[0].slice(0, Math.max(0, this.#longest - this.#rest.length));
    this.#rest = lines.pop() ?? "";
    return lines;
  }
}

/** Splits at LF, CRLF and CR. A terminal that translates LF turns CRLF into CR CR LF, which is one line break too. */
export function splitLines(text: string): string[] {
  return text.includes("\r") ? text.split(/\r{0,2}\n|\r/) : text.split("\n");
}

/** The lines of a whole text. Throws `MixedEncodings`, or a `TypeError` for invalid bytes. */
export function decodeLines(bytes: Uint8Array, options?: TextLinesOptions): string[] {
  const text = new TextLines(options);
  return text.push(bytes).concat(text.end());
}

/** The lines of the first bytes of a file, for its classification. Mixed encodings are reported when the file is read. */
export function firstLinesOf(head: Uint8Array): string[] {
  try {
    return decodeLines(head, { fatal: false });
  } catch (error) {
    if (error instanceof MixedEncodings) return [];
    throw error;
  }
}

const OPEN_BRACE = 0x7b;

/** Whether a line is only whitespace, with a fast path for lines that start a JSON object. */
export function isBlank(line: string): boolean {
  return line.charCodeAt(0) !== OPEN_BRACE && line.trim() === "";
}
