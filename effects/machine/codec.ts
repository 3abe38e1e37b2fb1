// The interface through which commands, replies and states become bytes.
import type { Either } from "fp-ts/lib/Either.js";
import type * as t from "io-ts";
import type { Bytes } from "../../core/entry.ts";

/**
 * Converts values to and from bytes.
 *
 * @category State machines
 */
export interface Codec<A> {
  /** Encodes `value`. */
  encode(value: A): Bytes;
  /** Decodes a value or returns an error message. Do not retain `bytes`: it is a view into a larger buffer. */
  decode(bytes: Bytes): Either<string, A>;
  /**
   * Set to true if `decode` accepts every output of `encode`, even for ill-typed values. Default: false, so each
   * command is decoded once before it is proposed, because an undecodable log entry stops every node.
   */
  readonly readsWhatItWrites?: boolean;
  /** The media type for HTTP clients, such as `application/json`. Default: `application/octet-stream`. */
  readonly mediaType?: string;
}

/**
 * Carries the type that a codec's `encode` takes besides its own, such as a command without its defaults.
 *
 * @internal
 */
export interface AcceptsInput<Input> {
  /** Exists only as a type. Without the tuple, TypeScript would infer `undefined` for `never`. */
  readonly "~input"?: readonly [Input];
}

/**
 * The codec of a Standard Schema. `Codec` comes last, because TypeScript infers from the last overload of `encode`.
 *
 * @internal
 */
export type SchemaCodec<Input, Output> = { encode(value: Input): Bytes } & AcceptsInput<Input> & Codec<Output>;

/** A symbol of the registry, because a machine and its codec may come from different bundles. */
const TYPE: unique symbol = Symbol.for("raftfold.codecType");

/** Notes that `codec` validates with `type`. */
export function withType<A>(type: t.Mixed, codec: Codec<A>): Codec<A> {
  return Object.assign(codec, { [TYPE]: type });
}

const HAS_SCHEMA: unique symbol = Symbol.for("raftfold.codecHasSchema");

/** Notes that `codec` validates with a Standard Schema, whose `decode` may add defaults. */
export function withSchema<A>(codec: Codec<A>): Codec<A> {
  return Object.assign(codec, { [HAS_SCHEMA]: true });
}

export function hasSchema(codec: Codec<unknown>): boolean {
  return HAS_SCHEMA in codec;
}

const ENCODE_STRICTLY: unique symbol = Symbol.for("raftfold.encodeStrictly");

/**
 * Gives `encode` a stricter variant for commands and states, which every replica must get back unchanged. No replica
 * computes with a decoded reply, so that may be converted.
 */
export function withStrictVariant<A>(encode: Codec<A>["encode"], strict: Codec<A>["encode"]): Codec<A>["encode"] {
  return Object.assign(encode, { [ENCODE_STRICTLY]: strict });
}

/** Encodes a new command, with the stricter variant if there is one. */
export function encodeNewCommand<A>(codec: Codec<A>, command: A): ReturnType<Codec<A>["encode"]> {
  return strictEncoderOf(codec)?.(command) ?? codec.encode(command);
}

function strictEncoderOf<A>(codec: Codec<A>): Codec<A>["encode"] | undefined {
  return Reflect.get(codec.encode, ENCODE_STRICTLY);
}

/** The variant of `codec` for new commands and for states. */
export function strictVariantOf<A>(codec: Codec<A>): Codec<A> {
  const encode = strictEncoderOf(codec);
  return encode === undefined ? codec : { ...codec, encode };
}

/** The io-ts type of a `jsonCodec` or a `valueCodec`. Null for a Standard Schema, and for any other codec. */
export function typeOfCodec(codec: Codec<unknown>): t.Mixed | null {
  return Reflect.get(codec, TYPE) ?? null;
}

/** The key of a flag on the codec of a machine that has no `commandCodec`. */
export const ACCEPTS_ANY_VALUE: unique symbol = Symbol.for("raftfold.acceptsAnyValue");
