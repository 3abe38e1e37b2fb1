// Converts a machine's commands and state to bytes and back. The log keeps those bytes for good, so it takes nothing from
// a user's codec that is not bytes, and shares no memory with one.
import { NO_BYTES } from "../../core/entry.ts";
import { E } from "../../core/fp_ts.ts";
import type { Codec } from "./state_machine.ts";
import { kindOf, plainJson } from "./plain_json.ts";
import { toBytes } from "./untyped_codecs.ts";

type CodecName = "commandCodec" | "stateCodec";

/**
 * Wraps the user's codec, or returns the default one. Its `encode` throws for a value that the log cannot hold. The user's
 * `encode` may return nothing for a value that `needsNoData`.
 */
export function logCodec<A>(
  name: CodecName,
  codec: Codec<A> | undefined,
  needsNoData?: (value: A) => boolean,
): Codec<A> {
  if (codec === undefined) return plainJson(`Use plain data, or give the machine a ${name}.`);
  return {
    mediaType: codec.mediaType,
    encode(value) {
      const encoded = codec.encode(value);
      const data = toBytes(codec, value, encoded);
      if (data !== null) return data;
      if (!encoded && needsNoData?.(value)) return NO_BYTES;
      throw new TypeError(notBytes(name, encoded));
    },
    // The result may be a view of the bytes, which `apply` then updates in place.
    decode: (data) => asEither(codec.decode(new Uint8Array(data))),
  };
}

/** A codec without type checking may return the bare value. */
export function asEither<A>(decoded: E.Either<string, A>): E.Either<string, A> {
  return decoded?._tag === "Right" ? decoded : E.left(decoded?.left ?? "decode must return an Either.");
}

/** Says what is wrong with the result of `encode`, without quoting the user's data. */
export function notBytes(name: CodecName, encoded: unknown): string {
  return `${name}.encode must return a Uint8Array, got ${kindOf(encoded)}. Convert text with a TextEncoder.`;
}
