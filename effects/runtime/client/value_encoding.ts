// Content negotiation between clients and nodes. Plain JSON loses values such as a `Date` or a `Map`, so the library
// also has an exact encoding that keeps them (`machine/values/format.ts`).
//
// A node writes the exact encoding only for a client that lists its media type in `Accept`, so `curl` gets plain JSON.
// A client writes it whenever JSON would change a value.
import type { Bytes } from "../../../core/entry.ts";
import type { Codec } from "../../machine/state_machine.ts";
import { NotPlainJson, plainJsonOf } from "../../machine/values/codecs.ts";
import { isTagged } from "../../machine/values/format.ts";

export const VALUES_TYPE = "application/vnd.raftfold.values";

/**
 * A watch accepts snapshots in the exact encoding by this separate type, because they do not pass through its codec.
 */
export const SNAPSHOT_TYPE = "application/vnd.raftfold.snapshot";

export function accepts({ headers }: Request, mediaType: string): boolean {
  return headers.get("accept")?.includes(mediaType) ?? false;
}

/** The `Accept` header of a client. A codec such as `jsonCodec` cannot read the exact encoding, so it must not ask for it. */
export function acceptedBy(...codecs: readonly Codec<unknown>[]): string {
  return codecs.some((codec) => plainJsonOf(codec) === codec) ? "*/*" : `${VALUES_TYPE}, */*`;
}

/** The variant of `codec` whose bytes the sender of `request` can read. */
export function codecFor<A>(request: Request, codec: Codec<A>): Codec<A> {
  const plain = plainJsonOf(codec);
  if (plain === codec || accepts(request, VALUES_TYPE)) return codec;
  const encode = (value: A): Bytes => {
    try {
      return plain.encode(value);
    } catch (error) {
      if (!(error instanceof NotPlainJson)) throw error;
      throw new TypeError(`${error.message} A node sends such a value only to a client that accepts ${VALUES_TYPE}.`);
    }
  };
  return { ...plain, encode };
}

/** The media type of `bytes`, which `codec` has written. */
export function mediaTypeOf<A>(codec: Codec<A>, bytes: Bytes): string {
  const { mediaType = "application/octet-stream" } = codec;
  return mediaType === "application/json" && isTagged(bytes) ? VALUES_TYPE : mediaType;
}
