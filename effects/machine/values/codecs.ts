// The codecs that keep values exactly, and their variants for clients that read only plain JSON, such as `curl`.
import type * as t from "io-ts";
import type { Bytes } from "../../../core/entry.ts";
import { E } from "../../../core/fp_ts.ts";
import { reasonOf } from "../../base/reason.ts";
import { describeErrors } from "../../json/errors.ts";
import { type Codec, type SchemaCodec, withSchema, withType } from "../codec.ts";
import { decodeValue } from "./decode.ts";
import { encodeValue } from "./encode.ts";
import type { Encoding } from "./encoding.ts";
import { isTagged } from "./format.ts";
import { toJsonBytes } from "./plain_json.ts";
import { findJsonLoss } from "./json_loss.ts";
import { encodeOutput, isStandardSchema, type StandardSchema, validate } from "./schema.ts";
import { isDeeperThan } from "./unkept.ts";

/** A symbol of the registry, because a client and its codec may come from different bundles. */
const PLAIN_JSON: unique symbol = Symbol.for("raftfold.plainJson");

/** Validation is recursive, and the stack differs between nodes. A command that one has accepted must not overflow another's. */
const MAX_VALIDATED_DEPTH = 500;

/** The variant for plain JSON throws this if JSON would lose data. Its caller knows what to advise. */
export class NotPlainJson extends TypeError {}

/** The variant of `codec` that writes plain JSON. That is `codec` itself, unless it is one that keeps values. */
export function plainJsonOf<A>(codec: Codec<A>): Codec<A> {
  return Reflect.get(codec, PLAIN_JSON) ?? codec;
}

/** Applies `wrap` to `codec` and to its variant for plain JSON, if it has one. */
export function wrapCodec<A, B>(codec: Codec<A>, wrap: (codec: Codec<A>) => Codec<B>): Codec<B> {
  const plain = plainJsonOf(codec);
  return plain === codec ? wrap(codec) : Object.assign(wrap(codec), { [PLAIN_JSON]: wrap(plain) });
}

/** The codec of a machine that has none of its own. Its `mediaType` holds for the plain values that JSON keeps. */
export function defaultCodec<A>(encoding: Encoding): Codec<A> {
  const exact: Codec<A> = {
    mediaType: "application/json",
    encode: (value) => encodeValue(value, encoding),
    decode,
  };
  const plain: Codec<A> = {
    ...exact,
    encode(value) {
      const loss = findJsonLoss(value, "none");
      if (loss === null) return toJsonBytes(value);
      exact.encode(value); // if no client could get the value, this error is the one to report
      throw new NotPlainJson(`JSON cannot hold the value, because ${loss}.`);
    },
  };
  return Object.assign(exact, { [PLAIN_JSON]: plain });
}

function decode<A>(data: Bytes): E.Either<string, A> {
  try { // `E.tryCatch` would allocate a closure for every command on every node
    return E.right(decodeValue(data) as A);
  } catch (error) {
    return E.left(reasonOf(error));
  }
}

/**
 * Creates a codec that checks an io-ts type, and keeps a `bigint`, `Date`, `Map`, `Set` and the other values that a machine
 * without codecs keeps. It reads the commands that such a machine has logged, and those of `jsonCodec(type)`.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import * as E from "fp-ts/lib/Either.js";
 * import * as t from "io-ts";
 * import { valueCodec } from "@raftfold/raftfold";
 *
 * const codec = valueCodec(t.type({ cents: t.bigint }));
 * assertEquals(codec.decode(codec.encode({ cents: 5n })), E.right({ cents: 5n }));
 * ```
 *
 * @category State machines
 */
export function valueCodec<A>(type: t.Type<A, unknown>): Codec<A>;
/**
 * The same for a synchronous Standard Schema, as of zod or valibot. `encode` stores the schema's output, so a default runs only
 * there. It throws if the value is invalid, or if the schema does not return that output unchanged.
 *
 * @category State machines
 */
export function valueCodec<Input, Output>(schema: StandardSchema<Input, Output>): SchemaCodec<Input, Output>;
export function valueCodec(type: t.Mixed | StandardSchema): Codec<unknown> {
  const advice = isStandardSchema(type) ? "Let the schema return plain data." : "Let the type's encode convert it.";
  const unchecked = defaultCodec<unknown>({ name: "value", advice });
  return wrapCodec(unchecked, ({ decode, encode, mediaType }): Codec<unknown> => {
    const encodeShallow = (output: unknown): Bytes => {
      const data = encode(output);
      const mayBeDeep = isTagged(data) || encode !== unchecked.encode;
      if (!mayBeDeep || !isDeeperThan(MAX_VALIDATED_DEPTH, output)) return data;
      throw new RangeError(`A value must be nested at most ${MAX_VALIDATED_DEPTH} levels deep.`);
    };
    const decodeWith = (check: (parsed: unknown) => E.Either<string, unknown>) => (data: Bytes) => {
      const parsed = decode(data);
      return E.isLeft(parsed) ? parsed : check(parsed.right);
    };
    return isStandardSchema(type)
      ? withSchema({
        mediaType,
        encode: (value) => encodeOutput(type, { encode: encodeShallow, decode }, value),
        decode: decodeWith((parsed) => validate(type, parsed)),
      })
      : withType(type, {
        mediaType,
        encode: (value) => encodeShallow(type.encode(value)),
        decode: decodeWith((parsed) => E.mapLeft(describeErrors)(type.decode(parsed))),
      });
  });
}
