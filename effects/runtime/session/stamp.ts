// The format of timestamps. A timestamp precedes the data of an entry (`envelope.ts`), which may be empty.
//
// ```text
// 5 time, rememberMs, data                       basic, since cluster version 2
// 6 time, rememberMs, resets, replyBytes, data   extended, since cluster version 3
// ```
//
// `time` has six bytes, and the other numbers are varints. The leader stamps the first entry of a batch, at most every
// 10 ms.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import type { Bytes } from "../../../core/entry.ts";
import { decode } from "../../wire/reader.ts";
import { Slab } from "../../wire/slab.ts";
import { Writer } from "../../wire/writer.ts";

/** Limits on the session table. They are written to the log so that replicas with different settings stay equal. */
export interface Retention {
  /** The minimum lifetime of sessions and idempotency keys. */
  readonly rememberMs: number;
  /** The maximum total size of cached replies. */
  readonly replyBytes: number;
}

/** A timestamp. The optional fields are present together, in the extended format. */
export interface Stamp extends Pick<Retention, "rememberMs">, Partial<Pick<Retention, "replyBytes">> {
  /** Unix milliseconds. */
  readonly time: number;
  /** How often log time has been reset. Timestamps are ordered by this first, then by `time`. */
  readonly resets?: number;
}

export interface Stamped {
  readonly stamp: Stamp;
  /** A view of the rest of the entry. */
  readonly data: Bytes;
}

const BASIC_KIND = 5;
const EXTENDED_KIND = 6;

/** Entries are freed in allocation order, so they can share buffers. */
const SLAB = new Slab();

/** Returns `data` prefixed with a timestamp. */
export function writeStamp({ rememberMs, replyBytes, resets = 0, time }: Stamp, data: Bytes): Bytes {
  const writer = new Writer();
  writer.u8(replyBytes === undefined ? BASIC_KIND : EXTENDED_KIND);
  writer.varint(time);
  writer.varint(rememberMs);
  if (replyBytes !== undefined) {
    writer.varint(resets);
    writer.varint(replyBytes);
  }
  const stamped = SLAB.allocate(writer.length + data.length);
  stamped.set(writer.view());
  stamped.set(data, writer.length);
  return stamped;
}

export function isStamped(data: Bytes): boolean {
  return data.length > 0 && (data[0] === BASIC_KIND || data[0] === EXTENDED_KIND);
}

/** Splits data for which `isStamped` is true. */
export function readStamp(data: Bytes): Either<string, Stamped> {
  return pipe(
    decode(data, (reader): Stamped => {
      const isExtended = reader.u8() === EXTENDED_KIND;
      const basic = { time: reader.varint(), rememberMs: reader.varint() };
      const stamp = isExtended ? { ...basic, resets: reader.varint(), replyBytes: reader.varint() } : basic;
      return { stamp, data: reader.remaining() };
    }),
    E.mapLeft(({ message }) => message),
  );
}
