// Keeps the invalid bytes of UTF-8 in a string. A log collector may split a line within a character, and its halves are
// valid again once the line is joined. Also runs in browsers.

const BARE_UTF_8 = new TextDecoder("utf-8", { ignoreBOM: true });

/** Escapes stand for the bytes from 0x80 on, like Python's `surrogateescape`. Valid text has no lone surrogates. */
const ESCAPE_BASE = 0xdc00;
const ESCAPES = /[\udc80-\udcff]+/gu;

/** Decodes UTF-8, but escapes each invalid byte, so that a character that was split can be joined again. */
export function decodeWithEscapes(bytes: Uint8Array): string {
  const whole = BARE_UTF_8.decode(bytes);
  if (!whole.includes("\ufffd")) return whole;
  let text = "";
  let start = 0;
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
  if (first < 0x80) return 1;
  if (first < 0xc0) return 0;
  if (first < 0xe0) return 2;
  return first < 0xf0 ? 3 : 4;
}

/** 0 unless a whole character begins there. */
function characterLengthAt(bytes: Uint8Array, start: number): number {
  const length = lengthFrom(bytes[start]);
  for (let at = start + 1; at < start + length; at++) if (lengthFrom(bytes[at] ?? 0) > 0) return 0;
  return length;
}

/** The number of bytes at the end that begin a character of UTF-8 and do not finish it. */
export function unfinishedBytes(bytes: Uint8Array): number {
  // Searches backwards for the first byte of the last character. It has at most three more.
  for (let count = 1; count <= 3; count++) {
    const length = lengthFrom(bytes[bytes.length - count] ?? 0);
    if (length > 0) return length > count ? count : 0;
  }
  return 0;
}
