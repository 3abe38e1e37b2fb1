// The JSON codecs of the length and the hash of a command that a recording has left out.
import { E } from "../../core/fp_ts.ts";
import * as t from "io-ts";
import { integerBetween } from "../base/input/json.ts";
import { type Hash, hexadecimal, parseHash } from "../wire/hash.ts";
import { type JsonCodec, mapCodec } from "./values.ts";
import { MAX_PAYLOAD_BYTES } from "../wire/left_out.ts";

/** 64 bits, in sixteen hexadecimal digits. */
export const hash: JsonCodec<Hash> = mapCodec(
  "hash",
  t.string,
  (value): value is Hash => typeof value === "object" && value !== null && "high" in value && "low" in value,
  (value) => E.fromOption(() => `expected 16 hexadecimal digits, got "${value}"`)(parseHash(value)),
  hexadecimal,
);

/** The length of an unrecorded payload, for which a placeholder is allocated. */
export const payloadLength: JsonCodec<number> = integerBetween(0, MAX_PAYLOAD_BYTES);
