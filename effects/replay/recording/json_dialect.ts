// The JSON dialect of recordings: bytes are base64, and a command may be recorded as only its length and hash.
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import type { Bytes } from "../../../core/entry.ts";
import type { Message } from "../../../core/message.ts";
import { integerBetween } from "../../base/input/json.ts";
import { isInstance } from "../../base/realm.ts";
import { type Hash, hex32, hexadecimal, parseHash } from "./hash.ts";
import { type MessageCodecs, messageCodecs } from "../../json/message.ts";
import { recordedStruct } from "../../json/struct.ts";
import { bytes, type JsonCodec, mapCodec, option } from "../../json/values.ts";
import { LeftOut, MAX_PAYLOAD_BYTES } from "./payload.ts";

/** 64 bits, in sixteen hexadecimal digits. */
export const hash: JsonCodec<Hash> = mapCodec(
  "hash",
  t.string,
  (value): value is Hash => typeof value === "object" && value !== null && "high" in value && "low" in value,
  (value) => E.fromOption(() => `expected 16 hexadecimal digits, got "${value}"`)(parseHash(value)),
  hexadecimal,
);

/** 32 bits, in eight hexadecimal digits. */
export const checksumCodec: JsonCodec<number> = mapCodec(
  "check",
  t.string,
  (value): value is number => typeof value === "number" && value >>> 0 === value,
  (value) =>
    /^[0-9a-f]{8}$/.test(value)
      ? E.right(parseInt(value, 16))
      : E.left(`expected 8 hexadecimal digits, got "${value}"`),
  hex32,
);

/** The length of an unrecorded payload, for which a placeholder is allocated. */
export const payloadLength: JsonCodec<number> = integerBetween(0, MAX_PAYLOAD_BYTES);

const omittedPayload = t.type({ length: payloadLength, hash: option(hash) });

/** An entry's data: base64, or the length and hash of an unrecorded payload. */
const payload: JsonCodec<Bytes> = mapCodec(
  "data",
  t.union([bytes, omittedPayload]),
  (value): value is Bytes => isInstance(value, Uint8Array),
  (value) => E.right(isInstance(value, Uint8Array) ? value : new LeftOut(value.length, value.hash)),
  (value) => value instanceof LeftOut ? { length: value.length, hash: value.of } : value,
);

/** The codecs of recordings: bytes are base64, and there are no short forms. */
export const RECORDING_CODECS: MessageCodecs = messageCodecs({
  struct: recordedStruct,
  option,
  bytes,
  payload,
  entry: (full) => full,
  proposal: (full) => full,
});

export const message: JsonCodec<Message> = RECORDING_CODECS.message;
