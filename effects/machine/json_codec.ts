// A JSON codec for commands and replies, validated by an io-ts type.
import * as E from "fp-ts/lib/Either.js";
import type * as t from "io-ts";
import { PathReporter } from "io-ts/lib/PathReporter.js";
import { parseJson } from "../base/parse_json.ts";
import { type Codec, withCommandVariant, withType } from "./codec.ts";
import { isTagged } from "./values/format.ts";
import { findJsonLoss, findUnrestored } from "./values/json_loss.ts";

const ENCODER = new TextEncoder();
const LENIENT_DECODER = new TextDecoder();
const STRICT_DECODER = new TextDecoder("utf-8", { fatal: true });

const NOT_JSON =
  "The value is not JSON. If it was written by valueCodec or by a machine without a codec, it has something " +
  "that JSON cannot hold, such as an undefined field. Use valueCodec in place of jsonCodec to read it.";

const LOSS_ADVICE = "Use valueCodec in place of jsonCodec if it is data, or let the type's encode convert it.";

/**
 * Creates a JSON codec for the values of `type`. A top-level `undefined` (`t.void`) is encoded as zero bytes. `encode` throws
 * for data that JSON would lose, such as a `Map` or `NaN`. A command is also refused if a `Date` in it would come back
 * as a string.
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
export function jsonCodec<A>(type: t.Type<A, unknown>): Codec<A> {
  function encodeOutput(output: unknown, onConverted?: () => void): Uint8Array {
    const text = JSON.stringify(output);
    if (isTooDeep(text)) throw new RangeError(`A value must be nested at most ${MAX_DEPTH} levels deep.`);
    refuse(output === undefined ? null : findJsonLoss(output, "declared", onConverted));
    return ENCODER.encode(text);
  }

  /** Only a decoded copy shows whether the type restores what `toJSON` has converted. */
  function encodeCommand(command: A): Uint8Array {
    let hasConverted = false;
    const bytes = encodeOutput(type.encode(command), () => hasConverted = true);
    const decoded = hasConverted ? decode(bytes) : null;
    if (decoded !== null && E.isRight(decoded)) refuse(findUnrestored(command, decoded.right));
    return bytes;
  }

  function decode(bytes: Uint8Array): E.Either<string, A> {
    let parsed: unknown;
    try { // `E.tryCatch` would allocate a closure for every command on every node
      if (bytes.length > 0) parsed = parseJson(decodeUtf8(bytes));
    } catch (error) {
      return E.left(isTagged(bytes) ? NOT_JSON : String(error));
    }
    const decoded = type.decode(parsed);
    return E.isRight(decoded) ? decoded : E.left(PathReporter.report(decoded).join("; "));
  }

  const encode = withCommandVariant((value: A) => encodeOutput(type.encode(value)), encodeCommand);
  return withType(type, { mediaType: "application/json", encode, decode });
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

function isTooDeep(text: string | undefined): boolean {
  if (text === undefined || text.length <= 2 * MAX_DEPTH) return false;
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
