// The serialization that clients and nodes share.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { Bytes } from "../../../core/entry.ts";
import { hasMethod } from "../../base/options/guards.ts";
import type { OptionType } from "../../base/options/types.ts";
import type { Codec } from "../../machine/state_machine.ts";
import { reasonOf } from "../../base/problem.ts";

/**
 * Serializes the values that clients and nodes exchange. A state machine's `codec` fits this type: keep it in a module
 * that both sides import.
 */
export interface ClientCodec<Command, Reply, Query = never, Answer = never> {
  /** The codec for commands. */
  readonly command: Codec<Command>;
  /** The codec for the replies that `apply` returns. */
  readonly reply: Codec<Reply>;
  /** The codec for queries. Required for `read`. */
  readonly query?: Codec<Query>;
  /** The codec for query results. Required for `read`. */
  readonly answer?: Codec<Answer>;
}

/** It may be a state machine's own `codec`, so it can have other fields. */
export const CLIENT_CODEC: OptionType = {
  name: "an object with the codecs `command` and `reply`",
  is: (codec) => [Object(codec).command, Object(codec).reply].every(hasMethod("encode")),
};

/** Decodes `bytes`, turning an exception from the codec into a `Left`. */
export function decodeWith<A>(codec: Codec<A>, bytes: Bytes): Either<string, A> {
  try {
    return codec.decode(bytes);
  } catch (error) {
    return E.left(reasonOf(error));
  }
}
