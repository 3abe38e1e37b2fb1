// Writes a value in the format of format.ts.
//
// `JSON.stringify` does the writing, once `packer.ts` has replaced whatever JSON cannot hold.
import type { Bytes } from "../../../core/entry.ts";
import { concatBytes, toBase64 } from "../../base/bytes.ts";
import { finish } from "../../base/steps.ts";
import { HEADER, HEADER_WITH_FIELDS } from "./format.ts";
import { isExactJson, toJsonBytes } from "./plain_json.ts";
import type { Encoding } from "./encoding.ts";
import { BYTES_PER_LINE, Packer } from "./packer.ts";

const ENCODER = new TextEncoder();

/** Throws a `TypeError` for a value that cannot be kept. */
export function encodeValue(value: unknown, encoding: Encoding): Bytes {
  // A forgotten argument would otherwise reach `apply`, and could stop every node.
  if (value === undefined && encoding.name === "command") throw new TypeError("A command must not be undefined.");
  if (isExactJson(value, encoding.name === "state")) return toJsonBytes(value);
  return concatBytes(finish(encodeInSteps(value, encoding)));
}

/**
 * Like `encodeValue`, but returns chunks, of which each step makes one. Large plain JSON is tagged too. `root` must not
 * change until the end.
 */
export function* encodeInSteps(root: unknown, encoding: Encoding): Generator<void, readonly Bytes[]> {
  const packer = new Packer(root, encoding);
  const first = packer.pack(root, 0);
  if (first === root) return [toJsonBytes(root)];
  const chunks: Bytes[] = [];
  for (let lines: readonly unknown[] = [first]; lines.length > 0; lines = packer.nextLines()) {
    for (const bytes of packer.largeBuffers.splice(0)) {
      for (let at = 0; at < bytes.length; at += BYTES_PER_LINE) {
        chunks.push(ENCODER.encode(`"${toBase64(bytes.subarray(at, at + BYTES_PER_LINE))}"\n`));
        yield;
      }
    }
    const encoded = lines.map((line) => toJsonBytes(line, "\n"));
    chunks.push(encoded.length === 1 ? encoded[0] : concatBytes(encoded));
    yield;
  }
  return [ENCODER.encode(packer.hasArrayFields ? HEADER_WITH_FIELDS : HEADER), ...chunks];
}
