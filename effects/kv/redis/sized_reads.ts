// Limits what the plain connections of a Redis server read ahead.
//
// A paused socket of `node:net` holds three or four reads of 64 KiB, which for 1,000 clients is most of a small budget. The
// option `onread` chooses the size of each read, and bypasses the stream's buffer. A server does not have that option, so
// each connection moves to a new socket. That needs the undocumented `_handle`, and the option `handle`.
import { Socket, type SocketConstructorOpts } from "node:net";
import type { Bytes } from "../../../core/entry.ts";

/** The total size of one read for each connection. A connection holds at most two. */
const TOTAL_READ_BYTES = 4 * 2 ** 20;
const MIN_READ_BYTES = 4_096;
const MAX_READ_BYTES = 65_536;

export interface Reader {
  /** Gets the bytes of one read, and returns whether to continue reading. */
  received(chunk: Bytes): boolean;
  /** The bytes for which the connection already has room, such as the rest of a large value. */
  wanted(): number;
}

type Accepted = Socket & { _handle?: { readonly readStart?: unknown } | null };

export class SizedReads {
  /** Each read is copied at once, so all sockets share this. */
  readonly #buffer = new Uint8Array(MAX_READ_BYTES);
  #count = 0;

  /**
   * Returns the socket that replaces `accepted`, which must not have begun to read. Where the runtime has no such handle,
   * as in Bun, that is `accepted` itself, and its input arrives as `data` events.
   */
  adopt(accepted: Accepted, options: SocketConstructorOpts, reader: Reader): Socket {
    const handle = accepted._handle;
    if ("Bun" in globalThis || typeof handle?.readStart !== "function") return accepted;
    accepted._handle = null;
    accepted.destroy();
    // A socket asks for its next buffer after each read. Many more clients may connect before its first one.
    let isFirst = true;
    const buffer = (): Bytes => {
      const [share, wanted] = isFirst ? [0, 0] : [Math.floor(TOTAL_READ_BYTES / this.#count), reader.wanted()];
      isFirst = false;
      const size = Math.max(MIN_READ_BYTES, share, wanted);
      return size >= MAX_READ_BYTES ? this.#buffer : this.#buffer.subarray(0, size);
    };
    const callback = (count: number): boolean => reader.received(this.#buffer.slice(0, count));
    const withHandle = { ...options, handle, onread: { buffer, callback } };
    this.#count++;
    return new Socket(withHandle).once("close", () => this.#count--);
  }
}
