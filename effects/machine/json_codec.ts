// A JSON codec for commands and replies, validated by an io-ts type or a Standard Schema.
import * as E from "fp-ts/lib/Either.js";
import type * as t from "io-ts";
import { PathReporter } from "io-ts/lib/PathReporter.js";
import { parseJson } from "../base/parse_json.ts";
import { Slab } from "../wire/slab.ts";
import { type Codec, type SchemaCodec, withSchema, withStrictVariant, withType } from "./codec.ts";
import { isTagged } from "./values/format.ts";
import { findJsonLoss, findUnrestored } from "./values/json_loss.ts";
import { encodeOutput, isStandardSchema, type StandardSchema, validate } from "./values/schema.ts";

const MEDIA_TYPE = "application/json";

const ENCODER = new TextEncoder();
/** Only raftfold gets the bytes of the strict variant, and it copies them at once. */
const SLAB = new Slab();
const LENIENT_DECODER = new TextDecoder();
const STRICT_DECODER = new TextDecoder("utf-8", { fatal: true });

const NOT_JSON =
  "The value is not JSON. If it was written by valueCodec or by a machine without a codec, it has something " +
  "that JSON cannot hold, such as an undefined field. Use valueCodec in place of jsonCodec to read it.";

const LOSS_ADVICE = "Use valueCodec in place of jsonCodec if it is data, or let the type's encode convert it.";

/**
 * Creates a JSON codec for the values of `type`. A top-level `undefined` (`t.void`) is encoded as zero bytes. `encode` throws
 * for data that JSON would lose, such as a `Map` or `NaN`. A command or a state is also refused if a `Date` in it would
 * come back as a string.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import * as E from "fp-ts/lib/Either.js";
 * import * as t from "io-ts";
 * import { jsonCodec } from "@raftfold/raftfold";
 *
 * const codec = jsonCodec(t.type({ add: t.number }));
 * assertEquals(codec.decode(codec.encode({ add: 1 })), E.right({ add: 1 }));
 * ```
 *
 * @category State machines
 */
export function jsonCodec<A>(type: t.Type<A, unknown>): Codec<A>;
/**
 * The same for a synchronous Standard Schema, as of zod or valibot. `encode` stores the schema's output, so a default runs only
 * there. It throws if the value is invalid, or if the schema does not return that output unchanged.
 *
 * @category State machines
 */
export function jsonCodec<Input, Output>(schema: StandardSchema<Input, Output>): SchemaCodec<Input, Output>;
export function jsonCodec(type: t.Mixed | StandardSchema): Codec<unknown> {
  return isStandardSchema(type) ? codecOfSchema(type) : codecOfType(type);
}

function codecOfType(type: t.Mixed): Codec<unknown> {
  function decode(bytes: Uint8Array): E.Either<string, unknown> {
    const parsed = decodeJson(bytes);
    if (E.isLeft(parsed)) return parsed;
    const decoded = type.decode(parsed.right);
    return E.isRight(decoded) ? decoded : E.left(PathReporter.report(decoded).join("; "));
  }
  const encode = withStrictVariant(
    (value: unknown) => encodeJson(type.encode(value)),
    (value) => encodeStrictly(value, type.encode(value), decode),
  );
  return withType(type, { mediaType: MEDIA_TYPE, encode, decode });
}

function codecOfSchema(schema: StandardSchema): Codec<unknown> {
  function decode(bytes: Uint8Array): E.Either<string, unknown> {
    const parsed = decodeJson(bytes);
    return E.isLeft(parsed) ? parsed : validate(schema, parsed.right);
  }
  const strict = { encode: (output: unknown) => encodeStrictly(output, output, decode), decode: decodeJson };
  const encode = withStrictVariant(
    (value: unknown) => encodeOutput(schema, { encode: encodeJson, decode: decodeJson }, value),
    (value) => encodeOutput(schema, strict, value),
  );
  return withSchema({ mediaType: MEDIA_TYPE, encode, decode });
}

function encodeJson(output: unknown): Uint8Array {
  return ENCODER.encode(toJson(output));
}

/** Returns "" for undefined. */
function toJson(output: unknown, onConverted?: () => void): string {
  const text = JSON.stringify(output) ?? "";
  if (isTooDeep(text)) throw new RangeError(`A value must be nested at most ${MAX_DEPTH} levels deep.`);
  refuse(output === undefined ? null : findJsonLoss(output, "declared", onConverted));
  return text;
}

/** Only a decoded copy shows whether the type restores what `toJSON` has converted. */
function encodeStrictly(value: unknown, output: unknown, decode: Codec<unknown>["decode"]): Uint8Array {
  let hasConverted = false;
  const bytes = SLAB.encode(toJson(output, () => hasConverted = true));
  const decoded = hasConverted ? decode(bytes) : null;
  if (decoded !== null && E.isRight(decoded)) refuse(findUnrestored(value, decoded.right));
  return bytes;
}

function decodeJson(bytes: Uint8Array): E.Either<string, unknown> {
  try { // `E.tryCatch` would allocate a closure for every command on every node
    return E.right(bytes.length > 0 ? parseJson(decodeUtf8(bytes)) : undefined);
  } catch (error) {
    return E.left(isTagged(bytes) ? NOT_JSON : String(error));
  }
}

function refuse(loss: string | null): void {
  if (loss !== null) throw new TypeError(`${loss}, which JSON cannot hold. ${LOSS_ADVICE}`);
}

/** Throws for invalid UTF-8. In Deno, the strict decoder takes over twice as long, so it gets only what may be invalid. */
function decodeUtf8(bytes: Uint8Array): string {
  const text = LENIENT_DECODER.decode(bytes);
  return text.includes("\ufffd") ? STRICT_DECODER.decode(bytes) : text;
}

/**
 * Decoding is recursive and the available stack differs between nodes and calls. Without a fixed limit, a command that
 * one node accepted could overflow the stack on another.
 */
const MAX_DEPTH = 500;

function isTooDeep(text: string): boolean {
  if (text.length <= 2 * MAX_DEPTH) return false;
  // Counting is many times faster than the scan below, and rules out most long values.
  if (countOf("[", text) + countOf("{", text) <= MAX_DEPTH) return false;
  let depth = 0;
  let isString = false;
  for (let i = 0; i < text.length; i++) {
    const character = text[i];
    if (character === "\\") i++;
    else if (character === '"') isString = !isString;
    else if (isString) continue;
    else if (character === "]" || character === "}") depth--;
    else if ((character === "[" || character === "{") && ++depth > MAX_DEPTH) return true;
  }
  return false;
}

/** Stops counting once the count exceeds `MAX_DEPTH`. */
function countOf(bracket: string, text: string): number {
  let count = 0;
  for (let at = text.indexOf(bracket); at >= 0 && count <= MAX_DEPTH; at = text.indexOf(bracket, at + 1)) count++;
  return count;
}
