// Encodes one connection's replies as RESP2 or RESP3. Replies are collected in a buffer, so that many can be sent with
// one write. A large value is not copied: it becomes a segment of its own, between two parts of the buffer.
import type { Bytes } from "../../../core/entry.ts";
import { forProtocol, type Protocol, type RespReply, type SwitchReply } from "../engine/reply.ts";
import type { PutBack } from "./action.ts";

const INITIAL_SIZE = 1_024;
const MAX_REUSED_BYTES = 262_144; // Larger buffers are not reused.
const LARGE_VALUE_BYTES = 32_768; // Values of this size are sent without being copied.
const MIN_SHARED_BYTES = 1_024; // Below this, a copy costs less than a segment and a write of its own.

const CR = 0x0d;
const LF = 0x0a;
const PLUS = 0x2b;
const MINUS = 0x2d;
const COLON = 0x3a;
const DOLLAR = 0x24;
const STAR = 0x2a;
const ZERO = 0x30;
const SPACE = 0x20;
const QUESTION_MARK = 0x3f;
const PERCENT = 0x25;
const TILDE = 0x7e;
const GREATER = 0x3e;
const EQUALS = 0x3d;
const UNDERSCORE = 0x5f;
const TEXT_FORMAT = new TextEncoder().encode("txt:");

/** Uses two buffers: one is filled while the other is being sent. */
export class ReplyWriter {
  /** Set by the connection while its client will read only after it has sent more requests. */
  mayExceedLimit = false;
  #buffer = new Uint8Array(INITIAL_SIZE);
  #spareBuffer = new Uint8Array(0);
  /** The range of the buffer that is not yet in a segment. */
  #from = 0;
  #to = 0;
  /** The finished pieces of output that `take` returns next, and their total size. */
  #segments: Bytes[] = [];
  #segmentBytes = 0;
  /** The size of the last result of `take`, until it has been sent. */
  #sendingBytes = 0;
  #protocol: Protocol = 2;
  /** The size from which the values of the current reply are not copied. */
  #minUncopiedBytes = LARGE_VALUE_BYTES;
  /** The number of replies to suppress (`CLIENT REPLY`). */
  #suppressed = 0;
  /** The bytes that `take` has ever returned, and those of them that the socket has accepted. */
  #totalTaken = 0;
  #totalDelivered = 0;
  /** The replies to pops that the socket has not accepted completely, with their end offsets. */
  readonly #pops: { readonly end: number; readonly reply: RespReply; readonly putBack: PutBack }[] = [];

  /** Bytes that `take` has not returned yet. */
  get size(): number {
    return this.#segmentBytes + this.#to - this.#from;
  }

  /** The bytes that are buffered or still being sent. */
  get unsent(): number {
    return this.#sendingBytes + this.size;
  }

  /** Adds a reply, unless replies are suppressed. For a pop, `putBack` is called if the reply is never delivered. */
  write(reply: RespReply, putBack?: PutBack): void {
    if (reply.type === "Switch") {
      this.#switch(reply);
      return this.write(reply.reply);
    }
    if (this.#suppressed > 0) {
      this.#suppressed--;
      return;
    }
    this.#encode(reply);
    if (putBack !== undefined) this.#pops.push({ end: this.#totalTaken + this.size, reply, putBack });
  }

  /** Call when the socket has accepted `count` more bytes. */
  delivered(count: number): void {
    this.#totalDelivered += count;
    while (this.#pops.length > 0 && this.#pops[0].end <= this.#totalDelivered) this.#pops.shift();
  }

  /** Call when the connection is closed, to put back the elements that its client cannot have received. */
  abandon(wasDropped: boolean): void {
    for (const { putBack, reply } of this.#pops.splice(0)) putBack(reply, wasDropped);
  }

  /**
   * Adds an out-of-band message, even if replies are suppressed. All subscribers get it at once, so they share a value
   * whose copy would make this writer hold more than `maxBuffered` bytes.
   */
  push(message: RespReply, maxBuffered: number = Infinity): void {
    this.#minUncopiedBytes = Math.min(Math.max(MIN_SHARED_BYTES, maxBuffered - this.size), LARGE_VALUE_BYTES);
    this.#encode(message);
    this.#minUncopiedBytes = LARGE_VALUE_BYTES;
  }

  #encode(reply: RespReply): void {
    switch (reply.type) {
      case "Line":
        return this.#line(PLUS, reply.text);
      case "Error":
        return this.#line(MINUS, reply.text);
      case "Integer":
        return this.#integer(COLON, reply.value);
      case "Bulk":
        return this.#bulk(reply.bytes);
      case "List":
        return this.#items(STAR, reply.items.length, reply.items);
      case "Push":
        return this.#items(this.#protocol === 3 ? GREATER : STAR, reply.items.length, reply.items);
      case "Nothing":
        return;
      case "Nil":
        return this.#protocol === 3 ? this.#line(UNDERSCORE, "") : this.#integer(DOLLAR, -1);
      case "Pairs":
      case "Entries":
        return this.#encode(forProtocol(reply, this.#protocol));
      case "Blocked":
      case "NoList":
        return this.#protocol === 3 ? this.#line(UNDERSCORE, "") : this.#integer(STAR, -1);
      case "Map":
        return this.#protocol === 3
          ? this.#items(PERCENT, reply.items.length / 2, reply.items)
          : this.#items(STAR, reply.items.length, reply.items);
      case "Set":
        return this.#items(this.#protocol === 3 ? TILDE : STAR, reply.items.length, reply.items);
      case "Verbatim":
        return this.#verbatim(reply.bytes);
      case "Versioned":
        if (this.#protocol === 2) return this.#encode(reply.resp2);
        return this.#line(reply.resp3.charCodeAt(0), reply.resp3.slice(1));
      case "Switch":
        this.#switch(reply);
        return this.#encode(reply.reply);
    }
  }

  /** Changes the protocol or the suppression of replies. `CLIENT REPLY SKIP` does not shorten `CLIENT REPLY OFF`. */
  #switch({ protocol = this.#protocol, suppressed = this.#suppressed }: SwitchReply): void {
    this.#protocol = protocol;
    this.#suppressed = suppressed === 0 ? 0 : Math.max(suppressed, this.#suppressed);
  }

  #items(marker: number, count: number, items: readonly RespReply[]): void {
    this.#integer(marker, count);
    for (const item of items) this.#encode(item);
  }

  #verbatim(bytes: Bytes): void {
    if (this.#protocol === 2) return this.#bulk(bytes);
    this.#integer(EQUALS, TEXT_FORMAT.length + bytes.length);
    this.#reserve(TEXT_FORMAT.length);
    this.#buffer.set(TEXT_FORMAT, this.#to);
    this.#to += TEXT_FORMAT.length;
    this.#payload(bytes);
  }

  /** The encoded replies, in order. They stay valid until the next call. A buffer above `maxReused` bytes is dropped. */
  take(maxReused: number = MAX_REUSED_BYTES): readonly Bytes[] {
    this.#closeSegment();
    const segments = this.#segments;
    this.#sendingBytes = this.#segmentBytes;
    this.#totalTaken += this.#sendingBytes;
    this.#segments = [];
    this.#segmentBytes = 0;
    const written = this.#buffer;
    this.#buffer = this.#spareBuffer.length === 0 ? new Uint8Array(INITIAL_SIZE) : this.#spareBuffer;
    this.#spareBuffer = written.length > Math.min(maxReused, MAX_REUSED_BYTES) ? new Uint8Array(0) : written;
    this.#from = 0;
    this.#to = 0;
    return segments;
  }

  /** Call when the result of `take` has been sent. */
  sent(): void {
    this.#sendingBytes = 0;
  }

  /** Writes the marker of a type, one byte per character of `text`, and CRLF. */
  #line(marker: number, text: string): void {
    this.#reserve(text.length + 3);
    const buffer = this.#buffer;
    let to = this.#to;
    buffer[to++] = marker;
    for (let i = 0; i < text.length; i++) {
      const code = text.charCodeAt(i);
      buffer[to++] = lineByte(code);
    }
    buffer[to++] = CR;
    buffer[to++] = LF;
    this.#to = to;
  }

  /** Writes the marker of a type, `value`, and CRLF. The digits of a small number are written without making a string. */
  #integer(marker: number, value: number | bigint): void {
    if (typeof value === "bigint" || value < 0 || value > 999_999_999) return this.#line(marker, String(value));
    this.#reserve(12); // the marker, up to nine digits, and CRLF
    const buffer = this.#buffer;
    buffer[this.#to] = marker;
    let width = 1;
    for (let rest = value; rest >= 10; rest = Math.floor(rest / 10)) width++;
    const end = this.#to + 1 + width;
    for (let at = end - 1, rest = value; at > this.#to; at--) {
      buffer[at] = ZERO + rest % 10;
      rest = Math.floor(rest / 10);
    }
    buffer[end] = CR;
    buffer[end + 1] = LF;
    this.#to = end + 2;
  }

  #bulk(bytes: Bytes): void {
    this.#integer(DOLLAR, bytes.length);
    this.#payload(bytes);
  }

  /** Writes a payload and its CRLF. */
  #payload(bytes: Bytes): void {
    if (bytes.length < this.#minUncopiedBytes) {
      this.#reserve(bytes.length + 2);
      this.#buffer.set(bytes, this.#to);
      this.#to += bytes.length;
    } else {
      this.#closeSegment();
      this.#segments.push(bytes);
      this.#segmentBytes += bytes.length;
      this.#reserve(2);
    }
    this.#buffer[this.#to++] = CR;
    this.#buffer[this.#to++] = LF;
  }

  #closeSegment(): void {
    if (this.#to === this.#from) return;
    this.#segments.push(this.#buffer.subarray(this.#from, this.#to));
    this.#segmentBytes += this.#to - this.#from;
    this.#from = this.#to;
  }

  /** Makes room for `count` more bytes. Existing segments keep pointing into the old buffer. */
  #reserve(count: number): void {
    if (this.#to + count <= this.#buffer.length) return;
    const held = this.#to - this.#from;
    const larger = new Uint8Array(Math.max(2 * this.#buffer.length, held + count));
    larger.set(this.#buffer.subarray(this.#from, this.#to));
    this.#buffer = larger;
    this.#from = 0;
    this.#to = held;
  }
}

/** The byte for a character in a one-line reply, which can hold neither line breaks nor characters above U+00FF. */
function lineByte(code: number): number {
  if (code === CR || code === LF) return SPACE;
  return code > 0xff ? QUESTION_MARK : code;
}
