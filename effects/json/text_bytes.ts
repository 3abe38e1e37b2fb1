// Encodes bytes as a string if they are printable UTF-8, and otherwise as `{"base64":"AP8="}`.
import * as t from "io-ts";
import type { Bytes } from "../../core/entry.ts";
import { E } from "../../core/fp_ts.ts";
import { equalBytes } from "../base/bytes.ts";
import { isInstance } from "../base/realm.ts";
import { bytes as base64, type JsonCodec } from "./values.ts";
import { isObject, previewJson, required, struct } from "./struct.ts";

const ENCODER = new TextEncoder();
/** It replaces invalid bytes by U+FFFD. In Deno, a fatal decoder takes several times as long. */
const DECODER = new TextDecoder("utf-8", { ignoreBOM: true });

/** Control characters other than tab and line breaks. */
// deno-lint-ignore no-control-regex
const CONTROL_CHARACTERS = /[\0-\x08\x0b\x0c\x0e-\x1f\x7f]/;

/** The usual text, which takes half as long to recognize. */
const PRINTABLE_ASCII = /^[ -~]*$/;

const base64Object = struct<{ readonly base64: Bytes }>("data", { base64: required(base64) });

/** A string or a base64 object. Also accepts what `JSON.stringify` writes for a byte array. */
export const bytes: JsonCodec<Bytes> = new t.Type<Bytes, unknown>(
  "bytes",
  (value): value is Bytes => isInstance(value, Uint8Array),
  (value, context) => {
    if (typeof value === "string") {
      // TextEncoder would silently replace a lone surrogate.
      return value.isWellFormed()
        ? t.success(ENCODER.encode(value))
        : t.failure(value, context, "the string contains a lone surrogate");
    }
    if (isObject(value) && "base64" in value) {
      return E.map(({ base64 }: { readonly base64: Bytes }) => base64)(base64Object.validate(value, context));
    }
    const numbers = stringifiedBytes(value);
    if (numbers?.every(isByte)) return t.success(Uint8Array.from(numbers));
    return t.failure(value, context, `expected a string or {"base64":"…"}, got ${previewJson(value)}`);
  },
  (value) => printableText(value) ?? base64Object.encode({ base64: value }),
);

/** The bytes of a stringified `Uint8Array` (`{"0":97}`) or Node.js `Buffer` (`{"type":"Buffer","data":[97]}`). */
function stringifiedBytes(value: unknown): readonly unknown[] | undefined {
  if (!isObject(value)) return undefined;
  if (value.type === "Buffer" && Array.isArray(value.data)) return value.data;
  return Object.keys(value).every((key, i) => key === `${i}`) ? Object.values(value) : undefined;
}

function isByte(value: unknown): value is number {
  return Number.isInteger(value) && Number(value) >= 0 && Number(value) <= 255;
}

function printableText(value: Bytes): string | null {
  try {
    const text = DECODER.decode(value);
    if (PRINTABLE_ASCII.test(text)) return text;
    const isExact = !text.includes("\ufffd") || equalBytes(ENCODER.encode(text), value);
    return isExact && !CONTROL_CHARACTERS.test(text) ? text : null;
  } catch {
    return null; // it is too long for a string
  }
}
