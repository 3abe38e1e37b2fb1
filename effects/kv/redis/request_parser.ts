// Parses requests in the Redis protocol as their bytes arrive. A request is an array of bulk strings, such as
// `*2\r\n$3\r\nGET\r\n$1\r\nk\r\n`, or an inline command. Each of its elements is called a word.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import { parseSafe } from "../engine/words.ts";
import { WORD_BYTES } from "../machine/cluster_limits.ts";
import { splitInline } from "./inline.ts";
import type { RespLimits } from "./limits.ts";

/** A command name and its arguments. The words are immutable views of a larger buffer; copy one to keep it for long. */
export type RespRequest = readonly Bytes[];

export type ParserLimits = Pick<RespLimits, "maxArguments" | "maxBulkBytes" | "maxInlineBytes" | "maxRequestBytes">;

const LF = 0x0a;
const CR = 0x0d;
const DOLLAR = 0x24;
const STAR = 0x2a;
const MIN_READ_BYTES = 1_024;
const MIN_BUFFER = 4_096;
const MAX_BUFFER = 65_536;
const LARGE_WORD_BYTES = 16_384; // Words of this size, or of half the buffer, get their own buffer.
const MAX_PREALLOCATION = 1_048_576; // The most that is allocated for a word before its bytes arrive.
const UNAUTHENTICATED_ARGUMENTS = 10; // As in Redis, this bounds the memory of unauthenticated clients.
const UNAUTHENTICATED_BULK_BYTES = 16_384;
/** Stands for a length or position that is not known yet. */
const NONE = -1;

/**
 * An incremental parser. The socket reads directly into its buffer, or into a large value. It stops at the first
 * protocol error, whose text matches Redis.
 */
export class RequestParser {
  readonly #limits: ParserLimits;
  #failure: Option<string> = O.none;
  /** Unconsumed input lies between `#from` and `#to`. Consumed bytes are never overwritten. */
  #buffer: Bytes = new Uint8Array(MIN_BUFFER);
  #from = 0;
  #to = 0;
  /** No line ends before this position. */
  #searchedTo = 0;
  /** The start of the last consumed line. */
  #lineFrom = 0;
  /** The largest read into the current buffer, which sizes the next one. */
  #largestRead = 0;
  /** The complete words of the current request. */
  #words: Bytes[] = [];
  /** The number of words that the current request still lacks. It is 0 between requests. */
  #missingWords = 0;
  /** The total length of the current request's words whose headers have been read. */
  #requestBytes = 0;
  /** Whether the current request has too many words, which are therefore read but not kept. */
  #isSkipping = false;
  /** The length of the next word, once its header has been read. */
  #wordLength = NONE;
  /** The buffer of a large word that is being received. It may still be shorter than the word. */
  #largeWord: Bytes | null = null;
  /** The number of bytes in `#largeWord` that have arrived. */
  #largeFilled = 0;

  constructor(limits: ParserLimits) {
    this.#limits = limits;
  }

  /** The protocol error that stopped the parser, without the `ERR` prefix. */
  get failure(): Option<string> {
    return this.#failure;
  }

  /** The memory of the request that is being received. */
  get memory(): number {
    if (this.#missingWords === 0) return 0;
    const complete = this.#isSkipping ? 0 : this.#requestBytes - Math.max(this.#wordLength, 0);
    return complete + WORD_BYTES * this.#words.length + (this.#largeWord?.length ?? 0);
  }

  /** About how many bytes the next `room` adds to `memory`. */
  get growth(): number {
    if (this.#largeWord === null) return this.#buffer.length - this.#to < MIN_READ_BYTES ? MIN_BUFFER : 0;
    return this.#largeFilled < this.#largeWord.length ? 0 : this.#grownLength(this.#largeWord) - this.#largeWord.length;
  }

  /** The buffer to read input into. It is never empty. Only an incomplete word or line can make it exceed `maxBytes`. */
  room(maxBytes: number = MAX_BUFFER): Bytes {
    if (this.#largeWord !== null && this.#largeFilled < this.#wordLength) return this.#roomInLarge(this.#largeWord);
    if (this.#buffer.length - this.#to < MIN_READ_BYTES) this.#renewBuffer(Math.min(maxBytes, MAX_BUFFER));
    return this.#buffer.subarray(this.#to);
  }

  /** Call after reading `count` bytes into `room()`. */
  received(count: number): void {
    if (this.#largeWord !== null && this.#largeFilled < this.#wordLength) {
      this.#largeFilled += count;
      return;
    }
    this.#to += count;
    if (count > this.#largestRead) this.#largestRead = count;
  }

  /**
   * The next complete request, if there is one. Clients that are not `authenticated` have lower limits. A request of more
   * than `maxWords` is skipped and returned as empty.
   */
  next(authenticated = true, maxWords = Infinity): Option<RespRequest> {
    while (O.isNone(this.#failure)) {
      if (this.#missingWords > 0) return this.#readWords(authenticated) ? O.some(this.#complete()) : O.none;
      if (this.#from === this.#to) return O.none;
      if (this.#buffer[this.#from] === STAR) {
        if (!this.#readArrayHeader(authenticated, maxWords)) return O.none;
        continue;
      }
      const words = this.#readInline();
      const isBlankLine = O.isSome(words) && words.value.length === 0;
      if (!isBlankLine) return words;
    }
    return O.none;
  }

  /** The words of an inline command, or none if its line is incomplete or invalid. */
  #readInline(): Option<RespRequest> {
    const end = this.#consumeLine("too big inline request");
    if (end === NONE) return O.none;
    const words = splitInline(this.#buffer.subarray(this.#lineFrom, end));
    return O.isSome(words) ? words : this.#fail("unbalanced quotes in request");
  }

  #complete(): RespRequest {
    const words = this.#words;
    this.#words = [];
    this.#requestBytes = 0;
    return words;
  }

  /** Returns false if the header is incomplete or invalid. Empty arrays are skipped. */
  #readArrayHeader(authenticated: boolean, maxWords: number): boolean {
    const count = this.#readNumber("too big mbulk count string");
    if (count === null) return false;
    if (Number.isNaN(count) || count > this.#limits.maxArguments) return this.#failAndStop("invalid multibulk length");
    if (!authenticated && count > UNAUTHENTICATED_ARGUMENTS) {
      return this.#failAndStop("unauthenticated multibulk length");
    }
    this.#missingWords = Math.max(count, 0);
    this.#isSkipping = count > maxWords;
    return true;
  }

  /** Whether the request is complete. */
  #readWords(authenticated: boolean): boolean {
    for (; this.#missingWords > 0; this.#missingWords--) {
      if (this.#wordLength === NONE && !this.#readWordHeader(authenticated)) return false;
      const word = this.#largeWord === null ? this.#readWord() : this.#readLarge(this.#largeWord);
      if (word === null) return false;
      if (!this.#isSkipping) this.#words.push(word);
      this.#wordLength = NONE;
    }
    return true;
  }

  #readWordHeader(authenticated: boolean): boolean {
    if (this.#from === this.#to) return false;
    const first = this.#buffer[this.#from];
    if (first !== DOLLAR) return this.#failAndStop(`expected '$', got '${String.fromCharCode(first)}'`);
    const length = this.#readNumber("too big bulk count string");
    if (length === null) return false;
    if (Number.isNaN(length) || length < 0) return this.#failAndStop("invalid bulk length");
    const { maxBulkBytes, maxRequestBytes } = this.#limits;
    if (length > maxBulkBytes) {
      return this.#failAndStop(`invalid bulk length: a word must be at most ${maxBulkBytes} bytes, got ${length}`);
    }
    if (!authenticated && length > UNAUTHENTICATED_BULK_BYTES) return this.#failAndStop("unauthenticated bulk length");
    if (this.#requestBytes + length > maxRequestBytes) {
      return this.#failAndStop(`too big request: its words must total at most ${maxRequestBytes} bytes`);
    }
    this.#wordLength = length;
    this.#requestBytes += length;
    return true;
  }

  /** Returns the next word, or null if it is not completely buffered. */
  #readWord(): Bytes | null {
    const from = this.#from;
    const end = from + this.#wordLength;
    if (end > this.#to) {
      if (this.#wordLength >= Math.min(LARGE_WORD_BYTES, this.#buffer.length / 2)) this.#beginLarge();
      return null;
    }
    return this.#readLineEnd(end) ? this.#buffer.subarray(from, end) : null;
  }

  #readLarge(large: Bytes): Bytes | null {
    if (this.#largeFilled < this.#wordLength || !this.#readLineEnd(this.#from)) return null;
    this.#largeWord = null;
    return large;
  }

  /** The word gets its own buffer in `room`, so a connection that has to wait for memory allocates nothing. */
  #beginLarge(): void {
    this.#largeWord = this.#buffer.subarray(this.#from, this.#to);
    this.#largeFilled = this.#largeWord.length;
    this.#from = this.#to;
  }

  /** A word grows with the bytes that arrive, so announcing a very large one costs little memory. */
  #grownLength({ length }: Bytes): number {
    return Math.min(this.#wordLength, Math.max(length < MAX_BUFFER ? MAX_BUFFER : MAX_PREALLOCATION, 2 * length));
  }

  #roomInLarge(large: Bytes): Bytes {
    if (this.#largeFilled < large.length) return large.subarray(this.#largeFilled);
    const larger = new Uint8Array(this.#grownLength(large));
    larger.set(large);
    this.#largeWord = larger;
    return larger.subarray(this.#largeFilled);
  }

  /** Consumes the input up to a CRLF at `at`. Returns false if the CRLF is incomplete or missing. */
  #readLineEnd(at: number): boolean {
    if (at < this.#to && this.#buffer[at] !== CR) return this.#failAndStop("expected CRLF after a bulk string");
    if (at + 2 > this.#to) return false;
    if (this.#buffer[at + 1] !== LF) return this.#failAndStop("expected CRLF after a bulk string");
    this.#searchedTo = at + 2;
    this.#from = this.#searchedTo;
    return true;
  }

  /** Consumes a header line and returns its number, NaN if it has none, or null if the line is incomplete or too long. */
  #readNumber(tooLongMessage: string): number | null {
    const end = this.#consumeLine(tooLongMessage);
    if (end === NONE) return null;
    return this.#buffer[end] === CR ? parseSafe(this.#buffer, this.#lineFrom + 1, end) : NaN;
  }

  /** Consumes a line and returns the end of its content, or `NONE`. The line's start is left in `#lineFrom`. */
  #consumeLine(tooLongMessage: string): number {
    const from = this.#from;
    let at = Math.max(this.#searchedTo, from);
    const maxLineBytes = this.#limits.maxInlineBytes + "\r\n".length;
    const limit = Math.min(this.#to, from + maxLineBytes);
    while (at < limit && this.#buffer[at] !== LF) at++;
    this.#searchedTo = at;
    if (at === limit) {
      if (limit - from >= maxLineBytes) this.#failAndStop(tooLongMessage);
      return NONE;
    }
    this.#lineFrom = from;
    this.#searchedTo = at + 1;
    this.#from = this.#searchedTo;
    return at > from && this.#buffer[at - 1] === CR ? at - 1 : at;
  }

  /** Moves the unconsumed input to a new buffer. The old one cannot be reused, because parsed words point into it. */
  #renewBuffer(maxBytes: number): void {
    const kept = this.#to - this.#from;
    const wanted = Math.max(MIN_BUFFER, Math.min(maxBytes, 4 * this.#largestRead), 2 * kept + MIN_READ_BYTES);
    const buffer = new Uint8Array(wanted);
    buffer.set(this.#buffer.subarray(this.#from, this.#to));
    this.#searchedTo = Math.max(0, this.#searchedTo - this.#from);
    this.#buffer = buffer;
    this.#from = 0;
    this.#to = kept;
    this.#largestRead = 0;
  }

  #fail(message: string): Option<never> {
    this.#failure = O.some(`Protocol error: ${message}`);
    return O.none;
  }

  #failAndStop(message: string): false {
    this.#fail(message);
    return false;
  }
}
