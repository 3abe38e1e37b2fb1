// Converts a machine's commands and state to bytes and back. The log keeps those bytes for good, so it takes nothing from
// a user's codec that is not bytes, and shares no memory with one.
import { E } from "../../core/fp_ts.ts";
import { isInstance } from "../base/realm.ts";
import { type Codec, strictVariantOf } from "./codec.ts";
import { defaultCodec, wrapCodec } from "./values/codecs.ts";
import type { Encoding } from "./values/encoding.ts";
import { describeKind } from "./values/value_paths.ts";

export const STATE_ENCODING: Encoding = { name: "state", advice: "Use plain data, or give the machine a stateCodec." };
const COMMAND_ENCODING: Encoding = { name: "command", advice: "Use plain data, or give the machine a commandCodec." };

/** Wraps the user's codec, or returns the default one. Its `encode` throws for a value that the log cannot hold. */
export function logCodec<A>(name: "commandCodec" | "stateCodec", given: Codec<A> | undefined): Codec<A> {
  if (given === undefined) return defaultCodec(name === "stateCodec" ? STATE_ENCODING : COMMAND_ENCODING);
  return wrapCodec(strictVariantOf(given), (codec): Codec<A> => ({
    mediaType: codec.mediaType,
    encode(value) {
      const encoded: unknown = codec.encode(value);
      if (isInstance(encoded, Uint8Array)) return new Uint8Array(encoded);
      throw new TypeError(
        `${name}.encode must return a Uint8Array, got ${describeKind(encoded)}. Convert text with a TextEncoder.`,
      );
    },
    // The result may be a view of the bytes, which `apply` then updates in place.
    decode: (data) => asEither(codec.decode(new Uint8Array(data))),
  }));
}

/** A codec without type checking may return the bare value. */
export function asEither<A>(decoded: E.Either<string, A>): E.Either<string, A> {
  return decoded?._tag === "Right" ? decoded : E.left(decoded?.left ?? "decode must return an Either.");
}

export function orThrow<A>(subject: string, decoded: E.Either<string, A>): A {
  if (decoded._tag === "Right") return decoded.right;
  throw new Error(`${subject} cannot be decoded: ${decoded.left}`);
}
