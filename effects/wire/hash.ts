// A fast, non-cryptographic 64-bit hash of numbers and bytes.
//
// Two 32-bit lanes consume one word at a time. Each round is a bijection in both the state and the word, so sequences
// that differ in a single word never collide.
import { O } from "../../core/fp_ts.ts";
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes, EntryId } from "../../core/entry.ts";
import type { PeerMessage } from "../../core/message.ts";

/** A 64-bit hash as two unsigned 32-bit halves. */
export interface Hash {
  /** The upper half. */
  readonly high: number;
  /** The lower half. */
  readonly low: number;
}

/** The initial state of the upper lane. */
export const HIGH_SEED = 0x243f6a88;
const LOW_SEED = 0x13198a2e;

/** For shorter inputs, creating a DataView costs more than it saves. */
const MIN_DATAVIEW_BYTES = 160;

/** Precedes every number that is not an unsigned 32-bit integer. */
const WIDE_NUMBER_TAG = 0x9e3779b9 | 0;

/**
 * Hashes a sequence of values incrementally. The rounds are modeled on MurmurHash3, whose constants most of these are.
 * Recordings store the results, so the arithmetic must not change.
 */
export class Hasher {
  /** The upper lane, before the final mixing. */
  #a = HIGH_SEED;
  /** The lower lane, before the final mixing. */
  #b = LOW_SEED;

  /** Returns to the initial state. */
  reset(): void {
    this.#a = HIGH_SEED;
    this.#b = LOW_SEED;
  }

  /** Adds a 32-bit word. */
  word(word: number): void {
    const a = this.#a ^ Math.imul(word, 0xcc9e2d51);
    const b = this.#b ^ Math.imul(word, 0x85ebca77);
    this.#a = (Math.imul((a << 13) | (a >>> 19), 5) + 0xe6546b64) | 0;
    this.#b = (Math.imul((b << 17) | (b >>> 15), 9) + 0x38495ab5) | 0;
  }

  /** Adds any number. */
  number(value: number): void {
    if (value >>> 0 === value) this.word(value);
    else this.#longNumber(value);
  }

  /** Adds a boolean. */
  boolean(value: boolean): void {
    this.word(value ? 1 : 0);
  }

  /** Adds an optional number. */
  optional(value: Option<number>): void {
    if (O.isNone(value)) {
      this.word(0);
    } else {
      this.word(1);
      this.number(value.value);
    }
  }

  /** Adds a byte array and its length. */
  bytes(bytes: Bytes): void {
    const { length } = bytes;
    this.word(length);
    const whole = length & ~3;
    if (length < MIN_DATAVIEW_BYTES) this.#addWordsOfBytes(bytes, whole);
    else this.#addWordsOfView(new DataView(bytes.buffer, bytes.byteOffset, whole), whole);
    if (whole === length) return;
    let rest = 0;
    for (let at = whole; at < length; at++) rest = (rest << 8) | bytes[at];
    this.word(rest);
  }

  /** The hash of the values added so far. More values can still be added. */
  hash(): Hash {
    return { high: avalanche(this.#a ^ Math.imul(this.#b, 0x2c1b3c6d)) >>> 0, low: avalanche(this.#b) >>> 0 };
  }

  /** The upper half of the hash as a signed integer. */
  high(): number {
    return avalanche(this.#a ^ Math.imul(this.#b, 0x2c1b3c6d));
  }

  /** The lower half of the hash as a signed integer. */
  low(): number {
    return avalanche(this.#b);
  }

  /** Sixteen bits of the hash, for per-step checksums. */
  check(): number {
    return avalanche(this.#a ^ Math.imul(this.#b, 0x2c1b3c6d)) & 0xffff;
  }

  #longNumber(value: number): void {
    const words = new Uint32Array(Float64Array.of(value).buffer);
    this.word(WIDE_NUMBER_TAG);
    this.word(words[0]);
    this.word(words[1]);
  }

  // These two repeat the round of `word` with the lanes in local variables, because they hash every payload.

  #addWordsOfBytes(bytes: Bytes, end: number): void {
    let a = this.#a;
    let b = this.#b;
    for (let at = 0; at < end; at += 4) {
      const word = bytes[at] | (bytes[at + 1] << 8) | (bytes[at + 2] << 16) | (bytes[at + 3] << 24);
      a ^= Math.imul(word, 0xcc9e2d51);
      b ^= Math.imul(word, 0x85ebca77);
      a = (Math.imul((a << 13) | (a >>> 19), 5) + 0xe6546b64) | 0;
      b = (Math.imul((b << 17) | (b >>> 15), 9) + 0x38495ab5) | 0;
    }
    this.#a = a;
    this.#b = b;
  }

  #addWordsOfView(words: DataView, end: number): void {
    let a = this.#a;
    let b = this.#b;
    for (let at = 0; at < end; at += 4) {
      const word = words.getInt32(at, true);
      a ^= Math.imul(word, 0xcc9e2d51);
      b ^= Math.imul(word, 0x85ebca77);
      a = (Math.imul((a << 13) | (a >>> 19), 5) + 0xe6546b64) | 0;
      b = (Math.imul((b << 17) | (b >>> 15), 9) + 0x38495ab5) | 0;
    }
    this.#a = a;
    this.#b = b;
  }
}

/** Whether two hashes are equal. */
export function sameHash(a: Hash, b: Hash): boolean {
  return a.high === b.high && a.low === b.low;
}

/** The hash in sixteen hexadecimal digits. */
export function hexadecimal({ high, low }: Hash): string {
  return hex32(high) + hex32(low);
}

/** Formats 32 bits as eight hexadecimal digits. */
export function hex32(word: number): string {
  return word.toString(16).padStart(8, "0");
}

/** Parses sixteen hexadecimal digits. */
export function parseHash(text: string): Option<Hash> {
  if (!/^[0-9a-f]{16}$/.test(text)) return O.none;
  return O.some({ high: parseInt(text.slice(0, 8), 16), low: parseInt(text.slice(8), 16) });
}

/** MurmurHash3's finalizer: a bijection that spreads each bit over the whole word. */
export function avalanche(lane: number): number {
  let h = Math.imul(lane ^ (lane >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return h ^ (h >>> 16);
}

/**
 * The flags of `Heartbeat` that no hash covers. Released recordings have these flags and hashes without them, so that
 * cannot change. Hash a new flag, but only if it is present, so that other heartbeats keep their hashes.
 */
export type UnhashedFlag = "waivesLease" | "leaseEndsOnDisconnect";

/** Feeds the tag and the header of a message to `hasher`. */
export function hashHeader(hasher: Hasher, kind: number, { from, to, term }: PeerMessage): void {
  hasher.word(kind);
  hasher.number(from);
  hasher.number(to);
  hasher.number(term);
}

export function hashPosition(hasher: Hasher, { index, term }: EntryId): void {
  hasher.number(index);
  hasher.number(term);
}
