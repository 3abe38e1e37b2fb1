// The codecs that a node needs for a machine's commands, replies, queries and answers. Snapshots store encoded replies.
import { equalBytes } from "../../../core/bytes.ts";
import { E } from "../../../core/fp_ts.ts";
import { asEither, logCodec } from "../machine_codecs.ts";
import {
  ACCEPTS_ANY_VALUE,
  type Codec,
  hasSchema,
  strictVariantOf,
  typeOfCodec,
  withSchema,
  withType,
} from "../codec.ts";
import { defaultCodec, wrapCodec } from "../values/codecs.ts";

const ENCODER = new TextEncoder();

/** A node takes empty bytes for a lost reply. This is JSON for any HTTP client, but `JSON.stringify` never writes it. */
const UNDEFINED = ENCODER.encode("null ");

/** Stands for a reply that cannot be encoded. Replicas compare it, and snapshots store it, so the text must not change. */
const LOST_REPLY = "The reply is not plain JSON.";

/** Like a host, the node decodes each command of the user's codec once before it proposes it. */
export function commandCodec<Command>(given: Codec<Command> | undefined): Codec<Command> {
  if (given === undefined) {
    return wrapCodec(
      logCodec<Command>("commandCodec", given),
      (codec) => ({ ...codec, readsWhatItWrites: true, [ACCEPTS_ANY_VALUE]: true }),
    );
  }
  if (hasSchema(given)) return withSchema(checkedCodec(given));
  const type = typeOfCodec(given as Codec<unknown>);
  return type === null ? checkedCodec(given) : withType(type, checkedCodec(given));
}

function checkedCodec<Command>(given: Codec<Command>): Codec<Command> {
  if (given.mediaType !== "application/json") return logCodec("commandCodec", given);
  // JSON shares no memory with its values, so a codec such as `jsonCodec` is spared the host's copies.
  return wrapCodec(strictVariantOf(given), (codec): Codec<Command> => ({
    mediaType: codec.mediaType,
    encode: (command) => codec.encode(command),
    decode: (data) => asEither(codec.decode(data)),
  }));
}

/** The default codec, except that `undefined` stays JSON. */
export function optionalCodec<A>(name: "query" | "answer" | "reply"): Codec<A> {
  return wrapCodec(defaultCodec<A>({ name, advice: "Convert it to plain data." }), (codec): Codec<A> => ({
    mediaType: codec.mediaType,
    encode: (value) => value === undefined ? UNDEFINED.slice() : codec.encode(value),
    decode: (data) => equalBytes(data, UNDEFINED) ? E.right(undefined as A) : codec.decode(data),
  }));
}

/** The command is already applied, so a reply that cannot be encoded fails only when a retry or a client decodes it. */
export function replyCodec<Reply>(): Codec<Reply> {
  const explain = (): string => "The reply could not be encoded. Let apply reply with plain data.";
  return wrapCodec(optionalCodec<Reply>("reply"), (codec): Codec<Reply> => ({
    mediaType: codec.mediaType,
    encode(reply) {
      try {
        return codec.encode(reply);
      } catch {
        return ENCODER.encode(LOST_REPLY);
      }
    },
    decode: (data) => E.mapLeft(explain)(codec.decode(data)),
  }));
}
