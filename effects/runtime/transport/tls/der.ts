/**
 * A minimal parser for DER, the binary encoding of certificates (X.690 §10).
 *
 * @module
 */
import { Buffer } from "node:buffer";
import type { Bytes } from "../../../../core/entry.ts";

/** A tag-length-value element. */
export interface Element {
  readonly tag: number;
  readonly content: Bytes;
  /** The offset just past the element in the parsed bytes. */
  readonly end: number;
}

/** Parses consecutive elements. Returns an empty list if any is malformed or truncated. */
export function elements(bytes: Bytes): readonly Element[] {
  const found: Element[] = [];
  for (let at = 0; at < bytes.length;) {
    const tag = bytes[at];
    const short = bytes[at + 1];
    const lengthBytes = short > 128 ? short - 128 : 0;
    if (short === undefined || short === 128 || lengthBytes > 3) return [];
    let length = lengthBytes === 0 ? short : 0;
    for (let i = 0; i < lengthBytes; i++) length = length * 256 + (bytes[at + 2 + i] ?? 0);
    const begin = at + 2 + lengthBytes;
    if (begin + length > bytes.length) return [];
    found.push({ tag, content: bytes.subarray(begin, begin + length), end: begin + length });
    at = begin + length;
  }
  return found;
}

export function children(element: Element | undefined): readonly Element[] {
  return element === undefined ? [] : elements(element.content);
}

export function hex(element: Element | undefined): string {
  return Buffer.from(element?.content ?? []).toString("hex");
}
