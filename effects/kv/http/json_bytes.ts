// Keys and values in JSON.
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import type { Bytes } from "../../../core/entry.ts";
import { fromBase64, toBase64 } from "../../base/bytes.ts";
import { isBase64 } from "../../base/input/json.ts";
import { isInstance } from "../../base/realm.ts";
import { type Encoding, stringOf } from "./encoding.ts";

const ENCODER = new TextEncoder();

export function jsonOf(bytes: Bytes, encoding: Encoding): string | { readonly base64: string } {
  const text = stringOf(bytes, encoding);
  return E.isRight(text) ? text.right : { base64: toBase64(bytes) };
}

/** A key or value in JSON: a string, or `{"base64": "…"}` for bytes that are not valid UTF-8. */
export const JsonBytes: t.Type<Bytes> = new t.Type(
  "JsonBytes",
  (value): value is Bytes => isInstance(value, Uint8Array),
  (value, context) => {
    if (typeof value === "string" && value.isWellFormed()) return t.success(ENCODER.encode(value));
    const { base64, ...others } = Object(value);
    return isBase64(base64) && Object.keys(others).length === 0
      ? t.success(fromBase64(base64))
      : t.failure(value, context, 'must be a string or {"base64": "…"}');
  },
  t.identity,
);
