// Splits a byte stream into frames. Partial frames share one reused buffer, so that receiving a multi-gigabyte snapshot
// creates no garbage.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../../core/entry.ts";
import { announcedLength, FRAME_HEADER, frameAt, type FrameError } from "../../../wire/frame.ts";

/** The initial buffer size, in bytes. */
const INITIAL_CAPACITY = 4 * 1024;

/** A buffer that grows beyond this size is released after use. */
const MAX_RETAINED_BYTES = 1024 * 1024;

/** Reads the frames of one connection. */
export class FrameStream {
  #maximum: number;
  #pending: Bytes = new Uint8Array(0);
  #filled = 0;

  /** `maximum` is the payload size limit, in bytes. */
  constructor(maximum: number) {
    this.#maximum = maximum;
  }

  /** Changes the payload size limit, starting with the next frame. */
  allow(maximum: number): void {
    this.#maximum = maximum;
  }

  /** The number of buffered bytes of an incomplete frame. */
  get waiting(): number {
    return this.#filled;
  }

  /**
   * Calls `take` for each payload that `chunk` completes, until `take` returns false. Payloads are views that are valid
   * only during the call. Returns the first framing error, after which the stream is unusable.
   */
  push(chunk: Bytes, take: (payload: Bytes) => boolean): Option<FrameError> {
    let at = 0;
    if (this.#filled > 0) {
      at = this.#fill(chunk, at, FRAME_HEADER);
      if (this.#filled < FRAME_HEADER) return O.none;
      const length = announcedLength(this.#pending, this.#maximum);
      if (typeof length !== "number") return O.some(length);
      at = this.#fill(chunk, at, FRAME_HEADER + length);
      if (this.#filled < FRAME_HEADER + length) return O.none;
      const frame = frameAt(this.#pending.subarray(0, this.#filled), 0, this.#maximum);
      this.#filled = 0;
      if (frame.type !== "Frame") return frame.type === "CutShort" ? O.none : O.some(frame);
      if (!take(frame.payload)) return O.none;
      if (this.#pending.length > MAX_RETAINED_BYTES) this.#pending = new Uint8Array(0);
    }
    return this.#pushWhole(chunk, at, take);
  }

  #pushWhole(chunk: Bytes, from: number, take: (payload: Bytes) => boolean): Option<FrameError> {
    for (let at = from; at < chunk.length;) {
      const frame = frameAt(chunk, at, this.#maximum);
      if (frame.type === "CutShort") {
        this.#fill(chunk, at, chunk.length - at);
        break;
      }
      if (frame.type !== "Frame") return O.some(frame);
      at = frame.next;
      if (!take(frame.payload)) break;
    }
    return O.none;
  }

  // Copies from the chunk until `size` bytes are buffered. The buffer grows with the data received, not with the
  // announced length, so a header alone cannot force a large allocation.
  #fill(chunk: Bytes, from: number, size: number): number {
    const to = Math.min(chunk.length, from + Math.max(0, size - this.#filled));
    const filled = this.#filled + to - from;
    if (filled > this.#pending.length) {
      const grown = new Uint8Array(Math.max(INITIAL_CAPACITY, filled, 2 * this.#pending.length));
      grown.set(this.#pending.subarray(0, this.#filled));
      this.#pending = grown;
    }
    this.#pending.set(chunk.subarray(from, to), this.#filled);
    this.#filled = filled;
    return to;
  }
}
