import * as E from "fp-ts/lib/Either.js";
import type { Codec } from "../../mod.ts";

/** JSON after a byte that is invalid in UTF-8, so that a write holds it as Base64. */
export function binary<A>(): Codec<A> {
  return {
    encode: (value) => Uint8Array.of(0xff, ...new TextEncoder().encode(JSON.stringify(value))),
    decode: (bytes) =>
      bytes[0] === 0xff ? E.right(JSON.parse(new TextDecoder().decode(bytes.subarray(1)))) : E.left("other bytes"),
  };
}
