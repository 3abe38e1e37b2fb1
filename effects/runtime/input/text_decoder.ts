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
const UTF_8_LINE = /^[\r\n]*(?:[^\0-\x08\ufffd\n]{4,}\n(?!\0)|[^\0-\x08\ufffd]{20}[^\0-\x08]*$)/;

const LENIENT_UTF_8 = new TextDecoder();

/** Detects the encoding from the byte order mark, or from the zero bytes of ASCII text in UTF-16. */
export function encodingOf([first, second]: Uint8Array): Encoding {
  if ((first === 0xff && second === 0xfe) || (first > 0 && second === 0)) return "utf-16le";
  return (first === 0xfe && second === 0xff) || (first === 0 && second > 0) ? "utf-16be" : "utf-8";
}

function hasWideMark([first, second]: Uint8Array): boolean {
  return first + second === 0xff + 0xfe;
}

/** Drops the zero bytes at the start of the text. Those at the start of a later line become one zero character. */
export class MixedDecoder {
  readonly #fatal: boolean;
  /** Null before the first character. */
  #current: { readonly encoding: Encoding; readonly decoder: TextDecoder } | null = null;
  /** The bytes that cannot be decoded until more follow. */
  #held: Uint8Array = new Uint8Array(0);
  #position: "lineStart" | "afterZeros" | "inLine" = "lineStart";

  /** With `fatal`, an invalid byte sequence throws a `TypeError`. */
  constructor(fatal: boolean) {
    this.#fatal = fatal;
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
        if (hasWideMark(head)) {
          at += 2;
          continue;
        }
      }
      const lineEnd = this.#endOfLines(bytes, at, hasZeros);
      const oddBytes = isLast || this.#current?.encoding === "utf-8" ? 0 : (bytes.length - at) % 2;
      const end = lineEnd ?? bytes.length - oddBytes;
      text += this.#current?.decoder.decode(bytes.subarray(at, end), { stream: true });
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
