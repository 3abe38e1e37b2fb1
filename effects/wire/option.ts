// Encodes optional values as a presence byte followed by the value.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Reader } from "./reader.ts";
import type { Writer } from "./writer.ts";

export function writeOption<A>(writer: Writer, option: Option<A>, write: (writer: Writer, value: A) => void): void {
  if (O.isNone(option)) {
    writer.u8(0);
  } else {
    writer.u8(1);
    write(writer, option.value);
  }
}

export function readOption<A>(reader: Reader, read: (reader: Reader) => A): Option<A> {
  return reader.boolean() ? O.some(read(reader)) : O.none;
}

/** A varint-only form of `writeOption` that avoids a callback. */
export function writeOptionalNumber(writer: Writer, option: Option<number>): void {
  if (O.isNone(option)) {
    writer.u8(0);
  } else {
    writer.u8(1);
    writer.varint(option.value);
  }
}

export function readOptionalNumber(reader: Reader): Option<number> {
  return reader.boolean() ? O.some(reader.varint()) : O.none;
}
