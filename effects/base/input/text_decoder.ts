// Decodes a file as its byte order mark says, or else as UTF-8. Also runs in browsers.
import { concatBytes } from "../bytes.ts";
import { decodeWithEscapes, unfinishedBytes } from "./escaped_bytes.ts";

type Encoding = "utf-8" | "utf-16le" | "utf-16be";

/** The length of the longest byte order mark. */
const MAX_MARK_BYTES = 3;

export function encodingOf([first, second]: Uint8Array): Encoding {
  if (first === 0xff && second === 0xfe) return "utf-16le";
  return first === 0xfe && second === 0xff ? "utf-16be" : "utf-8";
}

/** A part of a file is not in the encoding of its start. The message is a clause, followed by advice. */
export class MixedEncodings extends Error {
  override name = "MixedEncodings";

  constructor(expected: Encoding) {
    const cause = expected === "utf-8"
      ? "it has UTF-16 text, but no byte order mark at its start. `>>` in Windows PowerShell appends such text"
      : "it begins as UTF-16, but continues as UTF-8. That happens if a program appends to a file that `>` in " +
        "Windows PowerShell has created";
    super(`${cause}. Save the whole file as UTF-8`);
  }
}

// Decoding would turn such lines into other valid characters, and a reader would skip them without a word. These
// patterns match bytes: ASCII text in the other encoding, at the end of a line or at the start of the file.
const UTF_16_LINE = /(?:[ -~]\0){4}(?:\r\0)?\n/;
const UTF_16_START = /^(?:[ -~]\0){8}/;
// Japanese or Chinese text in UTF-16 can be any run of ASCII bytes, including a line feed. So such a run counts as UTF-8
// only if it ends the file with a line break.
const UTF_8_END = /[ -~]{16}\r?\n$/;
/** A match may begin this many bytes before a chunk. */
const MAX_PATTERN_BYTES = 18;

const ONE_CHAR_PER_BYTE = new TextDecoder("latin1");

/** Options for text that may be damaged. */
export interface DecodingOptions {
  /** Whether invalid byte sequences throw a `TypeError`. Default: true. */
  readonly fatal?: boolean;
  /** Without `fatal`, whether invalid bytes of UTF-8 are escaped instead of replaced. Default: false. */
  readonly escapesBytes?: boolean;
}

/** Decodes one file, chunk by chunk. It drops the zero bytes with which a file begins if it was truncated under its writer. */
export class FileDecoder {
  readonly #fatal: boolean;
  readonly #escapesBytes: boolean;
  /** Null before the first character. */
  #file: { readonly encoding: Encoding; readonly decoder: TextDecoder } | null = null;
  /** The bytes that cannot be decoded until more follow. */
  #held: Uint8Array = new Uint8Array(0);
  /** The latest bytes that were decoded. */
  #tail: Uint8Array = new Uint8Array(0);
  #decodedBytes = 0;

  constructor({ escapesBytes = false, fatal = true }: DecodingOptions) {
    this.#fatal = fatal;
    this.#escapesBytes = escapesBytes && !fatal;
  }

  /** Throws {@linkcode MixedEncodings}, or with `fatal` a `TypeError` for an invalid byte sequence. */
  decode(chunk: Uint8Array, isLast: boolean): string {
    let bytes = this.#held.length === 0 ? chunk : concatBytes([this.#held, chunk]);
    if (this.#file === null) {
      // The encoding is unknown until the first bytes after any leading zeros have arrived.
      const start = bytes.findIndex((byte) => byte !== 0);
      bytes = bytes.subarray(start < 0 ? bytes.length : start);
      if (bytes.length < MAX_MARK_BYTES && !isLast) {
        this.#held = Uint8Array.from(bytes);
        return "";
      }
      const encoding = encodingOf(bytes);
      this.#file = { encoding, decoder: new TextDecoder(encoding, { fatal: this.#fatal }) };
    }

    // `TextDecoder` holds back an unfinished character itself. When escaping, this class must do that.
    const { decoder, encoding } = this.#file;
    const isEscaped = this.#escapesBytes && encoding === "utf-8";
    const end = bytes.length - (isEscaped && !isLast ? unfinishedBytes(bytes) : 0);
    const whole = bytes.subarray(0, end);
    const isFirst = this.#decodedBytes === 0;
    this.#requireEncoding(encoding, whole, isLast);
    this.#held = Uint8Array.from(bytes.subarray(end));
    if (!isEscaped) return decoder.decode(whole, { stream: !isLast });
    const text = decodeWithEscapes(whole);
    return isFirst && text.startsWith("\ufeff") ? text.slice(1) : text;
  }

  #requireEncoding(encoding: Encoding, bytes: Uint8Array, isLast: boolean): void {
    // Nearly all text is UTF-8 without zero bytes, which needs no search.
    if (encoding !== "utf-8" || bytes.includes(0) || this.#tail.includes(0)) {
      const recent = ONE_CHAR_PER_BYTE.decode(concatBytes([this.#tail, bytes]));
      const isAtStart = this.#decodedBytes === this.#tail.length;
      const isMixed = encoding === "utf-8"
        ? UTF_16_LINE.test(recent) || (isAtStart && UTF_16_START.test(recent))
        : isLast && UTF_8_END.test(recent);
      if (isMixed) throw new MixedEncodings(encoding);
    }
    this.#tail = concatBytes([this.#tail, bytes.subarray(-MAX_PATTERN_BYTES)]).subarray(-MAX_PATTERN_BYTES);
    this.#decodedBytes += bytes.length;
  }
}
