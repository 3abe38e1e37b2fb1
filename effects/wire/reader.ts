// Reads and validates the values that a {@linkcode Writer} writes.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { type Bytes, NO_BYTES } from "../../core/entry.ts";
import { WireError } from "./wire_error.ts";

const DECODER = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/**
 * A cursor over untrusted bytes. Methods throw {@linkcode WireError} on truncated or invalid input, so use it inside
 * {@linkcode decode}. Lengths are checked before anything is allocated. Returned bytes are views of the source; copy
 * them before reusing it.
 */
export class Reader {
  readonly #source: Bytes;
  readonly #buffer: ArrayBufferLike;
  readonly #offset: number;
  readonly #limit: number;
  #at: number;

  /** Reads `bytes` in the range [`from`, `to`). */
  constructor(bytes: Bytes, from = 0, to: number = bytes.length) {
    if (!(from >= 0 && from <= to && to <= bytes.length)) {
      throw new RangeError(`Cannot read from ${from} to ${to}: there are ${bytes.length} bytes.`);
    }
    this.#source = bytes;
    this.#buffer = bytes.buffer;
    this.#offset = bytes.byteOffset;
    this.#at = from;
    this.#limit = to;
  }

  /** The offset of the next byte. */
  get position(): number {
    return this.#at;
  }

  /** The number of unread bytes. */
  get rest(): number {
    return this.#limit - this.#at;
  }

  u8(): number {
    if (this.#at >= this.#limit) throw this.#truncated();
    return this.#source[this.#at++];
  }

  /** Returns the next byte without consuming it. */
  peek(): number {
    if (this.#at >= this.#limit) throw this.#truncated();
    return this.#source[this.#at];
  }

  boolean(): boolean {
    const value = this.u8();
    if (value > 1) throw this.failure(`a boolean must be 0 or 1, got ${value}`);
    return value === 1;
  }

  /** Reads a little-endian 32-bit unsigned integer. */
  u32(): number {
    const at = this.#take(4);
    const source = this.#source;
    return (source[at] | (source[at + 1] << 8) | (source[at + 2] << 16) | (source[at + 3] << 24)) >>> 0;
  }

  /** Reads a little-endian 64-bit float. */
  f64(): number {
    return new DataView(this.#buffer, this.#offset + this.#take(8), 8).getFloat64(0, true);
  }

  /** Reads a non-negative integer. Overlong forms are rejected to keep the encoding canonical. */
  varint(): number {
    if (this.#at >= this.#limit) throw this.#truncated();
    const first = this.#source[this.#at++];
    return first < 128 ? first : this.#longVarint(first - 128);
  }

  /** Reads a list length, and checks that the remaining input can hold that many elements of `minBytes` each. */
  count(minBytes = 1): number {
    const count = this.varint();
    if (count * minBytes > this.#limit - this.#at) {
      throw this.failure(`${count} elements do not fit in the remaining input`);
    }
    return count;
  }

  /** Returns a view of the next `length` bytes. */
  raw(length: number): Bytes {
    if (length === 0) return NO_BYTES;
    // The constructor takes two thirds of the time of `subarray`.
    return new Uint8Array(this.#buffer, this.#offset + this.#take(length), length);
  }

  /** Returns a view of length-prefixed bytes. */
  bytes(): Bytes {
    return this.raw(this.varint());
  }

  /** Returns a copy of length-prefixed bytes. */
  copiedBytes(): Bytes {
    return this.bytes().slice();
  }

  /** Reads a length-prefixed UTF-8 string. */
  string(): string {
    const bytes = this.bytes();
    try {
      return DECODER.decode(bytes);
    } catch {
      throw this.failure("a string is not valid UTF-8");
    }
  }

  /** Returns a view of the remaining input. */
  remaining(): Bytes {
    return this.raw(this.rest);
  }

  /** Throws if any input remains. */
  end(): void {
    if (this.#at !== this.#limit) throw this.failure(`${this.rest} bytes are left over`);
  }

  /** Creates an error that includes the current offset. */
  failure(what: string): WireError {
    return new WireError(`Cannot read at byte ${this.#at}: ${what}.`);
  }

  /** Consumes `length` bytes and returns their offset. */
  #take(length: number): number {
    const at = this.#at;
    if (length > this.#limit - at) throw this.#truncated();
    this.#at = at + length;
    return at;
  }

  #truncated(): WireError {
    return this.failure("unexpected end of input");
  }

  /** Reads the rest of a multi-byte varint whose low seven bits are `first`. */
  #longVarint(first: number): number {
    let value = first;
    for (let scale = 128, bytes = 2; bytes <= 8; scale *= 128, bytes++) {
      const byte = this.u8();
      value += (byte & 127) * scale;
      if (byte >= 128) continue;
      if (byte === 0) throw this.failure("overlong varint");
      if (value > Number.MAX_SAFE_INTEGER) break;
      return value;
    }
    throw this.failure("a number is too large");
  }
}

/** Decodes all of `bytes` with `read`, returning any {@linkcode WireError} on the left. */
export function decode<A>(bytes: Bytes, read: (reader: Reader) => A): Either<WireError, A> {
  try {
    const reader = new Reader(bytes);
    const value = read(reader);
    reader.end();
    return E.right(value);
  } catch (error) {
    if (error instanceof WireError) return E.left(error);
    throw error;
  }
}
