// The part of the wire format of protocol buffers that configuration changes need (`conf_change_bytes.ts`). A message
// is a sequence of fields. Each begins with a key, a varint that holds the field's number times 8 plus its wire type.
import type { Either } from "fp-ts/lib/Either.js";
import { type Bytes, NO_BYTES } from "./entry.ts";
import { E } from "./fp_ts.ts";

const VARINT = 0;

const FIXED64 = 1;

const LENGTH_DELIMITED = 2;

const FIXED32 = 5;

export interface Field {
  readonly number: number;
  /** The value of a varint field, otherwise 0. */
  readonly value: number;
  /** The content of a length-delimited field, otherwise empty. */
  readonly bytes: Bytes;
}

type Unreadable = "CutShort" | "UnknownWireType";

/** Splits a message into its fields. */
export function decodeFields(data: Bytes): Either<Unreadable, readonly Field[]> {
  const fields: Field[] = [];
  let at = 0;
  while (at < data.length) {
    const read = readField(data, at);
    if (E.isLeft(read)) return read;
    const [field, end] = read.right;
    if (end > data.length) return E.left("CutShort");
    fields.push(field);
    at = end;
  }
  return E.right(fields);
}

/** The field at `start`, and the position after it. If the field is incomplete, that position is beyond the data. */
function readField(data: Bytes, start: number): Either<Unreadable, readonly [Field, number]> {
  const [key, at] = readVarint(data, start);
  // An endless key overflows to NaN.
  if (at > data.length || Number.isNaN(key)) return E.left("CutShort");
  const field: Field = { number: Math.floor(key / 8), value: 0, bytes: NO_BYTES };
  if (field.number === 0) return E.left("UnknownWireType");
  const wireType = key % 8;
  if (wireType === FIXED64) return E.right([field, at + 8]);
  if (wireType === FIXED32) return E.right([field, at + 4]);
  if (wireType !== VARINT && wireType !== LENGTH_DELIMITED) return E.left("UnknownWireType");

  const [value, end] = readVarint(data, at);
  if (Number.isNaN(value)) return E.left("CutShort");
  if (wireType === VARINT) return E.right([{ ...field, value }, end]);
  return E.right([{ ...field, bytes: data.subarray(end, end + value) }, end + value]);
}

/** The varint at `start`, and the position after it. If the varint is incomplete, that position is beyond the data. */
function readVarint(data: Bytes, start: number): readonly [value: number, end: number] {
  let value = 0;
  let scale = 1;
  for (let at = start; at < data.length; at++) {
    value += (data[at] & 127) * scale;
    if (data[at] < 128) return [value, at + 1];
    scale *= 128;
  }
  return [value, Infinity];
}

/** The value of the field with this number. If it is repeated, the last one counts, and if it is missing, it is 0. */
export function varintIn(fields: readonly Field[], number: number): number {
  return fields.findLast((field) => field.number === number)?.value ?? 0;
}

/** Like `varintIn`, for a length-delimited field. */
export function bytesIn(fields: readonly Field[], number: number): Bytes {
  return fields.findLast((field) => field.number === number)?.bytes ?? NO_BYTES;
}

export function writeVarintField(bytes: number[], number: number, value: number): void {
  bytes.push(number * 8 + VARINT);
  pushVarint(bytes, value);
}

export function writeBytesField(bytes: number[], number: number, content: ArrayLike<number>): void {
  bytes.push(number * 8 + LENGTH_DELIMITED);
  pushVarint(bytes, content.length);
  for (let i = 0; i < content.length; i++) bytes.push(content[i]);
}

function pushVarint(bytes: number[], value: number): void {
  let rest = value;
  for (; rest >= 128; rest = Math.floor(rest / 128)) bytes.push((rest % 128) + 128);
  bytes.push(rest);
}
