// Converts binary keys, values and column families to and from their form in URLs and JSON.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import { type Bytes, NO_BYTES } from "../../../core/entry.ts";
import { fromBase64, hexDigit, toBase64 } from "../../base/bytes.ts";
import { badRequest, type HttpProblem, problem } from "../../runtime/http/http_problem.ts";
import { COLUMN_FAMILIES, type ColumnFamily } from "../store/pair.ts";

/**
 * `base64` can represent any bytes; `utf8` is easier to read. In URLs, `utf8` means percent-encoded raw bytes, and
 * base64 may use either alphabet, with or without padding.
 */
export type Encoding = "base64" | "utf8";

const ENCODER = new TextEncoder();
const DECODER = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
const LATIN1 = new TextDecoder("latin1");

const PERCENT = 0x25;

/** Decodes a path segment or query value. */
export function bytesOf(part: string, encoding: Encoding): Either<HttpProblem, Bytes> {
  const bytes = decodePercent(part);
  return encoding === "utf8" ? bytes : pipe(bytes, E.flatMap(decodeBase64));
}

/** Encodes bytes for a JSON string. Fails if `encoding` is `utf8` and the bytes are not valid UTF-8. */
export function stringOf(bytes: Bytes, encoding: Encoding): Either<HttpProblem, string> {
  if (encoding === "base64") return E.right(toBase64(bytes));
  try {
    return E.right(DECODER.decode(bytes));
  } catch {
    return E.left(problem(422, "NotUtf8", "A key or value is not valid UTF-8. Use /raw with encoding=base64."));
  }
}

/** Unlike `decodeURIComponent`, accepts bytes that are not valid UTF-8. */
function decodePercent(part: string): Either<HttpProblem, Bytes> {
  if (part === "") return E.right(NO_BYTES);
  const bytes = ENCODER.encode(part);
  if (!part.includes("%")) return E.right(bytes);
  let length = 0;
  for (let i = 0; i < bytes.length; i++) {
    if (bytes[i] !== PERCENT) {
      bytes[length++] = bytes[i];
      continue;
    }
    const high = hexDigit(bytes[i + 1]);
    const low = hexDigit(bytes[i + 2]);
    if (high < 0 || low < 0) {
      return E.left(badRequest("Invalid URL: % must be followed by two hexadecimal digits."));
    }
    bytes[length++] = high * 16 + low;
    i += 2;
  }
  return E.right(bytes.subarray(0, length));
}

function decodeBase64(bytes: Bytes): Either<HttpProblem, Bytes> {
  // Query parsing has turned any unescaped `+` into a space.
  const text = LATIN1.decode(bytes).replaceAll("-", "+").replaceAll("_", "/").replaceAll(" ", "+");
  try {
    return E.right(fromBase64(text));
  } catch {
    return E.left(badRequest("The URL contains invalid base64."));
  }
}

export function familyOf(name: string): Either<HttpProblem, ColumnFamily> {
  const family = COLUMN_FAMILIES.find((family) => family === name);
  return family === undefined ? E.left(UNKNOWN_FAMILY) : E.right(family);
}

const UNKNOWN_FAMILY = problem(
  404,
  "UnknownFamily",
  `Unknown column family. It must be one of ${COLUMN_FAMILIES.join(", ")}.`,
  {
    families: COLUMN_FAMILIES,
  },
);
