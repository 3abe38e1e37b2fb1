// The codecs that a node needs for a machine's commands, replies, queries and answers. Snapshots store encoded replies.
import { equalBytes } from "../../../core/bytes.ts";
import { E } from "../../../core/fp_ts.ts";
import type { Codec } from "../state_machine.ts";
import { asEither, logCodec } from "../machine_codecs.ts";
import { plainJson } from "../plain_json.ts";

const ENCODER = new TextEncoder();

/** A node takes empty bytes for a lost reply. This is JSON for any HTTP client, but `JSON.stringify` never writes it. */
const UNDEFINED = ENCODER.encode("null ");

/** Replicas compare encoded replies, so this text has no detail that could depend on the runtime. */
const NOT_JSON = "The reply is not plain JSON.";

/** Like a host, the node decodes each command of the user's codec once before it proposes it. */
export function commandCodec<Command>(given: Codec<Command> | undefined): Codec<Command> {
  const codec = logCodec("commandCodec", given);
  if (given === undefined) return { ...codec, readsWhatItWrites: true };
  if (given.mediaType !== "application/json") return codec;
  // JSON shares no memory with its values, so a codec such as `jsonCodec` is spared the host's copies.
  return { ...codec, encode: (command) => given.encode(command), decode: (data) => asEither(given.decode(data)) };
}

/** Plain JSON, or `undefined`. */
export function optionalJson<A>(): Codec<A> {
  const json = plainJson<A>("Use plain data in queries and answers.");
  return {
    mediaType: json.mediaType,
    encode: (value) => value === undefined ? UNDEFINED.slice() : json.encode(value),
    decode: (data) => equalBytes(data, UNDEFINED) ? E.right(undefined as A) : json.decode(data),
  };
}

/** The command is already applied, so a reply that JSON would change fails only when a retry or a client decodes it. */
export function replyCodec<Reply>(): Codec<Reply> {
  const json = optionalJson<Reply>();
  return {
    mediaType: json.mediaType,
    encode(reply) {
      try {
        return json.encode(reply);
      } catch {
        return ENCODER.encode(NOT_JSON);
      }
    },
    decode: (data) => E.mapLeft(() => `${NOT_JSON} Let apply reply with plain data.`)(json.decode(data)),
  };
}
