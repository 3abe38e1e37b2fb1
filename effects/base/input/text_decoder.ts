// Decodes text whose encoding may change from one line to the next. Also runs in browsers.
//
// `>>` in Windows PowerShell appends UTF-16 to a UTF-8 file, and a program may append UTF-8 to a file that `>` created.
// Neither writes a byte order mark there. A file that was truncated under its writer begins with zero bytes.
import { concatBytes } from "../bytes.ts";

type Encoding = "utf-8" | "utf-16le" | "utf-16be";

const LF = 0x0a;

/** The number of bytes at the start of a line that show its encoding. */
const LOOKAHEAD_BYTES = 64;

/** Within a file, this many characters with a zero byte show UTF-16. Fewer may be binary data in a line of UTF-8. */
const MIN_WIDE_CHARS = 4;

/** UTF-16 cannot pass for this, because its line breaks, and nearly all runs of its other characters, have such bytes. */
// deno-lint-ignore no-control-regex
const UTF_8_LINE = /^[\r\n]*(?:[^\0-\x08\ufffd\n]{4,}\n(?!\0)|[^\0-\x08\ufffd]{20}[^\0-\x08]*$|[ -~]+\r?\n$)/;

const LENIENT_UTF_8 = new TextDecoder();
const BARE_UTF_8 = new TextDecoder("utf-8", { ignoreBOM: true });

/** Detects the encoding from the byte order mark, or from the zero bytes of ASCII text in UTF-16. */
export function encodingOf([first, second]: Uint8Array): Encoding {
  if ((first === 0xff && second === 0xfe) || (first > 0 && second === 0)) return "utf-16le";
  return (first === 0xfe && second === 0xff) || (first === 0 && second > 0) ? "utf-16be" : "utf-8";
}

function hasWideMark([first, second]: Uint8Array): boolean {
  return first + second === 0xff + 0xfe;
}

function hasNarrowMark([first, second, third]: Uint8Array): boolean {
  return first === 0xef && second === 0xbb && third === 0xbf;
}

/** Escapes stand for the bytes from 0x80 on, like Python's `surrogateescape`. Valid text has no lone surrogates. */
const ESCAPE_BASE = 0xdc00;
const ESCAPES = /[\udc80-\udcff]+/gu;

/** Decodes UTF-8, but escapes each invalid byte, so that a character that was split can be joined again. */
export function decodeWithEscapes(bytes: Uint8Array): string {
  const whole = BARE_UTF_8.decode(bytes);
  if (!whole.includes("\ufffd")) return whole;
  let [text, start] = ["", 0];
  for (let at = 0; at < bytes.length;) {
    const length = characterLengthAt(bytes, at);
    if (length === 0) {
      if (at > start) text += BARE_UTF_8.decode(bytes.subarray(start, at));
      text += String.fromCharCode(ESCAPE_BASE + bytes[at]);
      start = at + 1;
    }
    at += length || 1;
  }
  return text + BARE_UTF_8.decode(bytes.subarray(start));
}

/** Decodes the bytes that {@linkcode decodeWithEscapes} has escaped. Those that are still invalid are replaced. */
export function withoutEscapes(text: string): string {
  if (text.isWellFormed()) return text;
  return text.replace(
    ESCAPES,
    (run) => BARE_UTF_8.decode(Uint8Array.from(run, (one) => one.charCodeAt(0) - ESCAPE_BASE)),
  );
}

/** The length of the character of UTF-8 that begins with this byte, or 0 if none does. */
function lengthFrom(first: number): number {
  return first < 0x80 ? 1 : first < 0xc0 ? 0 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
}

/** 0 unless a whole character begins there. */
function characterLengthAt(bytes: Uint8Array, start: number): number {
  const length = lengthFrom(bytes[start]);
  for (let at = start + 1; at < start + length; at++) if (lengthFrom(bytes[at] ?? 0) > 0) return 0;
  return length;
}

/** The number of bytes at the end that begin a character of UTF-8 and do not finish it. */
function unfinishedBytes(bytes: Uint8Array): number {
  const count = [1, 2, 3].find((count) => lengthFrom(bytes[bytes.length - count] ?? 0) > 0) ?? 0;
  return count > 0 && lengthFrom(bytes[bytes.length - count] ?? 0) > count ? count : 0;
}

/** Options for text that may be damaged. */
export interface DecodingOptions {
  /** Whether invalid byte sequences throw a `TypeError`. Default: true. */
  readonly fatal?: boolean;
  /** Without `fatal`, whether invalid bytes of UTF-8 are escaped instead of replaced. Default: false. */
  readonly escapesBytes?: boolean;
  /** Called before text in UTF-16 is returned. */
  readonly onUtf16?: () => void;
}

/** Drops the zero bytes at the start of the text. Those at the start of a later line become one zero character. */
export class MixedDecoder {
  readonly #fatal: boolean;
  readonly #escapesBytes: boolean;
  readonly #onUtf16: DecodingOptions["onUtf16"];
  /** Null before the first character. */
  #current: { readonly encoding: Encoding; readonly decoder: TextDecoder } | null = null;
  /** The bytes that cannot be decoded until more follow. */
  #held: Uint8Array = new Uint8Array(0);
  #position: "lineStart" | "afterZeros" | "inLine" = "lineStart";

  constructor({ escapesBytes = false, fatal = true, onUtf16 }: DecodingOptions) {
    this.#fatal = fatal;
    this.#escapesBytes = escapesBytes && !fatal;
    this.#onUtf16 = onUtf16;
  }

  decode(chunk: Uint8Array, isLast: boolean): string {
    const bytes = this.#held.length === 0 ? chunk : concatBytes([this.#held, chunk]);
    const hasZeros = bytes.includes(0);
    let [text, at] = ["", 0];
    while (at < bytes.length) {
      if (this.#position !== "inLine") {
        if (!isLast && bytes.length - at < LOOKAHEAD_BYTES) break;
        const next = this.#skipZeros(bytes, at);
        if (next > at) {
          if (this.#position === "lineStart" && this.#current !== null) text += "\0";
          [at, this.#position] = [next, "afterZeros"];
          continue;
        }
        const head = bytes.subarray(at, at + LOOKAHEAD_BYTES);
        text += this.#switchTo(this.#encodingAt(head));
        // `>` may have written nothing but the mark.
        const markBytes = hasWideMark(head) ? 2 : this.#escapesBytes && hasNarrowMark(head) ? 3 : 0;
        if (markBytes > 0) {
          at += markBytes;
          continue;
        }
      }
      const lineEnd = this.#endOfLines(bytes, at, hasZeros);
      const isUtf8 = this.#current?.encoding === "utf-8";
      const oddBytes = isLast ? 0 : isUtf8 ? unfinishedBytes(bytes.subarray(at)) : (bytes.length - at) % 2;
      const end = lineEnd ?? bytes.length - oddBytes;
      text += isUtf8 && this.#escapesBytes
        ? decodeWithEscapes(bytes.subarray(at, end))
        : this.#current?.decoder.decode(bytes.subarray(at, end), { stream: true });
      [at, this.#position] = [end, lineEnd === null ? "inLine" : "lineStart"];
      if (lineEnd === null) break;
    }
    this.#held = Uint8Array.from(bytes.subarray(at));
    return isLast ? text + (this.#current?.decoder.decode() ?? "") : text;
  }

  #skipZeros(bytes: Uint8Array, start: number): number {
    const encoding = this.#current?.encoding;
    const isWide = encoding === undefined ? bytes[start + 1] > 0 && bytes[start + 2] === 0 : encoding !== "utf-8";
    let end = start;
    while (bytes[end] === 0) end++;
    // In UTF-16, a single zero byte is half of a character.
    return isWide ? end - (end - start) % 2 : end;
  }

  #encodingAt(head: Uint8Array): Encoding {
    const [current, apparent] = [this.#current?.encoding, encodingOf(head)];
    if (current === undefined || apparent === current) return apparent;
    if (apparent === "utf-8") return UTF_8_LINE.test(LENIENT_UTF_8.decode(head)) ? apparent : current;
    const isWide = head.subarray(0, 2 * MIN_WIDE_CHARS).every((byte, i) => (byte === 0) === (head[i % 2] === 0));
    return isWide || hasWideMark(head) ? apparent : current;
  }

  /** Returns what the previous decoder still held. */
  #switchTo(encoding: Encoding): string {
    if (encoding === this.#current?.encoding) return "";
    if (encoding !== "utf-8") this.#onUtf16?.();
    const rest = this.#current?.decoder.decode() ?? "";
    this.#current = { encoding, decoder: new TextDecoder(encoding, { fatal: this.#fatal }) };
    return rest;
  }

  /** The position after the next line break. Without zero bytes, UTF-8 cannot end, so the last line break is taken. */
  #endOfLines(bytes: Uint8Array, start: number, hasZeros: boolean): number | null {
    const encoding = this.#current?.encoding;
    if (encoding === "utf-8") {
      const at = hasZeros ? bytes.indexOf(LF, start) : bytes.lastIndexOf(LF);
      return at < start ? null : at + 1;
    }
    const [first, second] = encoding === "utf-16le" ? [LF, 0] : [0, LF];
    for (let at = start; at < bytes.length; at += 2) if (bytes[at] === first && bytes[at + 1] === second) return at + 2;
    return null;
  }
}
