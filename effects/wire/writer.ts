// Appends binary values to a growable buffer.
import type { Bytes } from "../../core/entry.ts";
import { checksum } from "./checksum.ts";
import { WireError } from "./wire_error.ts";

const ENCODER = new TextEncoder();

/** Eight groups of seven bits hold any safe integer. */
const MAX_VARINT_BYTES = 8;

/**
 * A growable buffer that can be reused after `reset`.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { Writer } from "./writer.ts";
 *
 * const writer = new Writer();
 * writer.varint(300);
 * writer.bytes(new Uint8Array([7]));
 * assertEquals(writer.copy(), new Uint8Array([0xac, 0x02, 1, 7]));
 * ```
 */
export class Writer {
  #buffer: Uint8Array<ArrayBuffer>;
  #words: DataView<ArrayBuffer>;
  #at = 0;

  /** `capacity` is the initial buffer size, in bytes. */
  constructor(capacity = 1024) {
    this.#buffer = new Uint8Array(Math.max(capacity, MAX_VARINT_BYTES));
    this.#words = new DataView(this.#buffer.buffer);
  }

  /** The number of bytes written. */
  get length(): number {
    return this.#at;
  }

  u8(value: number): void {
    if (this.#at === this.#buffer.length) this.#grow(1);
    this.#buffer[this.#at++] = value;
  }

  boolean(value: boolean): void {
    this.u8(value ? 1 : 0);
  }

  /** Writes a little-endian 32-bit unsigned integer. */
  u32(value: number): void {
    if (this.#at + 4 > this.#buffer.length) this.#grow(4);
    this.#words.setUint32(this.#at, value, true);
    this.#at += 4;
  }

  /** Writes a little-endian 64-bit float. */
  f64(value: number): void {
    if (this.#at + 8 > this.#buffer.length) this.#grow(8);
    this.#words.setFloat64(this.#at, value, true);
    this.#at += 8;
  }

  /** Writes a non-negative safe integer as LEB128. Throws {@linkcode WireError} for any other number. */
  varint(value: number): void {
    if (this.#at + MAX_VARINT_BYTES > this.#buffer.length) this.#grow(MAX_VARINT_BYTES);
    // The mask leaves a value unchanged only if it is an integer from 0 to 127.
    if ((value & 127) === value) this.#buffer[this.#at++] = value;
    else this.#longVarint(value);
  }

  /** Writes bytes without a length prefix. */
  raw(bytes: Bytes): void {
    const end = this.#at + bytes.length;
    if (end > this.#buffer.length) this.#grow(bytes.length);
    this.#buffer.set(bytes, this.#at);
    this.#at = end;
  }

  /** Writes length-prefixed bytes. */
  bytes(bytes: Bytes): void {
    this.varint(bytes.length);
    this.raw(bytes);
  }

  /** Writes a length-prefixed UTF-8 string. Lone surrogates become U+FFFD. */
  string(text: string): void {
    this.bytes(ENCODER.encode(text));
  }

  /** Overwrites four bytes at offset `at`, to fill in a length or checksum. */
  setU32(at: number, value: number): void {
    if (at + 4 > this.#at) throw new RangeError(`Cannot write at ${at}: only ${this.#at} bytes are written.`);
    this.#words.setUint32(at, value, true);
  }

  /** Overwrites the byte at offset `at`. */
  setU8(at: number, value: number): void {
    if (at >= this.#at) throw new RangeError(`Cannot write at ${at}: only ${this.#at} bytes are written.`);
    this.#buffer[at] = value;
  }

  /** Truncates the output to `length` bytes and keeps the buffer. */
  reset(length = 0): void {
    if (length > this.#at) throw new RangeError(`Cannot truncate to ${length} bytes: only ${this.#at} are written.`);
    this.#at = length;
  }

  /** A view of the output from offset `from`, valid until the next write. */
  view(from = 0): Uint8Array<ArrayBuffer> {
    return this.#buffer.subarray(from, this.#at);
  }

  /** A copy of the output from offset `from`. */
  copy(from = 0): Uint8Array<ArrayBuffer> {
    return this.#buffer.slice(from, this.#at);
  }

  /** The CRC-32 of the output from offset `from`. */
  checksum(from = 0): number {
    return checksum(this.#buffer, from, this.#at);
  }

  /** The slow path, for multi-byte and invalid values. */
  #longVarint(value: number): void {
    if (!(Number.isSafeInteger(value) && value >= 0)) {
      throw new WireError(`A varint must be a non-negative safe integer, got ${value}.`);
    }
    const buffer = this.#buffer;
    let at = this.#at;
    let rest = value;
    for (; rest > 0x7fff_ffff; rest = Math.floor(rest / 128)) buffer[at++] = (rest % 128) | 128;
    for (; rest > 127; rest >>= 7) buffer[at++] = (rest & 127) | 128;
    buffer[at++] = rest;
    this.#at = at;
  }

  #grow(length: number): void {
    const grown = new Uint8Array(Math.max(this.#buffer.length * 2, this.#at + length));
    grown.set(this.#buffer.subarray(0, this.#at));
    this.#buffer = grown;
    this.#words = new DataView(grown.buffer);
  }
}

/** Encodes one value with `write`. */
export function encode<A>(value: A, write: (writer: Writer, value: A) => void): Uint8Array<ArrayBuffer> {
  const writer = new Writer(64);
  write(writer, value);
  return writer.copy();
}
