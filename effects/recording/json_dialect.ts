// The JSON dialect of recordings: bytes are base64, and a command may be recorded as only its length and hash.
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import type { Bytes } from "../../core/entry.ts";
import type { Message } from "../../core/message.ts";
import { isInstance } from "../base/realm.ts";
import { hex32 } from "../wire/hash.ts";
import { type MessageCodecs, messageCodecs } from "../json/message.ts";
import { recordedStruct } from "../json/struct.ts";
import { bytes, type JsonCodec, mapCodec, option } from "../json/values.ts";
import { LeftOut } from "../wire/left_out.ts";
import { Log } from "../../core/log.ts";
import { hash, payloadLength } from "../json/left_out.ts";
import { nodeCodec } from "../json/node.ts";
import type { Node } from "../../core/node.ts";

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

const logPosition: JsonCodec<Log> = mapCodec(
  "log",
  RECORDING_CODECS.position,
  (value): value is Log => value instanceof Log,
  (value) => E.right(Log.after(value)),
  (value) => value.snapshot,
);

/** A state without the entries of its log. An older recording has etcd's quirks, and lacks their fields. */
export const node: JsonCodec<Node> = nodeCodec({
  log: logPosition,
  message,
  snapshot: RECORDING_CODECS.snapshot,
  hasQuirksByDefault: true,
});
