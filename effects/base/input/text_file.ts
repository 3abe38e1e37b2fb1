// Reads small hand-edited files such as tokens, certificates and keys. Accepts byte order marks, UTF-16 (written by `>`
// in PowerShell) and any line ending.
import { existsSync, readFileSync } from "node:fs";
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { flow, pipe } from "fp-ts/lib/function.js";
import type { Bytes } from "../../../core/entry.ts";
import { describeFileError } from "./file_error.ts";
import { encodingOf, FileDecoder, MixedEncodings } from "./text_decoder.ts";

/** Reads a file with {@linkcode decodeText}. An error names the path and the cause. */
export function readText(path: string): Either<string, string> {
  return pipe(readBytes(path), E.flatMap(flow(decodeText, E.mapLeft((why) => `Cannot read ${path}: ${why}.`))));
}

/** Reads a PEM file, or PEM text given in place of its path. Trims each line and drops blank ones. */
export function readPem(source: string, name: string = nameOf(source)): Either<string, string> {
  // An environment variable often has `\n` in place of line breaks.
  const inline = isPem(source) ? new TextEncoder().encode(`${source}`.replace(/(\\r)?\\n/g, "\n")) : null;
  const bytes = inline === null ? readBytes(source, name) : E.right(inline);
  return pipe(bytes, E.flatMap(flow(normalizePem, E.mapLeft((why) => `Cannot read ${name}: ${why}.`))));
}

/** A `Left` says why the bytes are not a usable PEM file. */
function normalizePem(bytes: Bytes): Either<string, string> {
  if (isDer(bytes)) {
    return E.left("it must be PEM, not DER. Convert it with `openssl x509 -inform der` or `openssl pkey -inform der`");
  }
  const text = decodeText(bytes);
  if (E.isLeft(text)) return text;

  const lines = text.right.split("\n").map((line) => line.trim()).filter((line) => line !== "");
  if (lines.length === 0) return E.left("it is empty");
  if (!lines.some((line) => /^-----BEGIN [A-Z0-9 ]+-----$/.test(line))) {
    return E.left('it has no line like "-----BEGIN CERTIFICATE-----"');
  }
  if (lines.some((line) => line.includes("ENCRYPTED"))) {
    return E.left("the key has a passphrase. Remove it with `openssl pkey`");
  }
  return E.right(`${lines.join("\n")}\n`);
}

/** Converts to a string, because users of `node:tls` also pass a `Buffer`. */
function isPem(source: string): boolean {
  return `${source}`.includes("-----BEGIN ");
}

/** How an error names a file. A secret is often passed in place of its path, so only an evident path is quoted. */
export function nameOf(source: string, option = ""): string {
  const text = `${source}`;
  const firstDirectory = /^.+?(?=[\\/])/.exec(source)?.[0];
  if (isPem(text)) return option || "the PEM text";
  const isPath = /^.{0,200}\.\w{1,5}$/.test(text) || existsSync(text) ||
    (firstDirectory !== undefined && existsSync(firstDirectory));
  return isPath ? text : `${option} (name hidden, because it may be a secret)`.trimStart();
}

function readBytes(path: string, name: string = nameOf(path)): Either<string, Bytes> {
  // The runtime's own messages may quote the path.
  const describe = name === `${path}` ? describeFileError : () => "there is no such file or directory";
  return E.tryCatch(() => readFileSync(path), (error) => `Cannot read ${name}: ${describe(error)}.`);
}

/** Decodes UTF-8, or UTF-16 with a byte order mark, and normalizes line endings to LF. */
export function decodeText(bytes: Bytes): Either<string, string> {
  const describe = (error: unknown): string =>
    error instanceof MixedEncodings
      ? error.message
      : `it is not valid ${encodingOf(bytes).toUpperCase()} text. Save it as UTF-8`;
  return pipe(
    E.tryCatch(() => new FileDecoder({}).decode(bytes, true), describe),
    E.filterOrElse((text) => bytes[0] !== 0 && !text.includes("\0"), () => "it is not a text file. Save it as UTF-8"),
    E.map((text) => text.replace(/\r\n?/g, "\n")),
  );
}

/** DER certificates and keys start with an ASN.1 SEQUENCE. */
function isDer([first, second]: Bytes): boolean {
  return first === 0x30 && second >= 0x80;
}
