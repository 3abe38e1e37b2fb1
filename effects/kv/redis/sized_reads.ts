// Limits how much the Redis server's unencrypted connections read ahead.
//
// A paused socket of `node:net` holds three or four reads of 64 KiB, which for 1,000 clients is most of a small memory
// budget. The socket option `onread` chooses the size of each read, and bypasses the stream's buffer. But a server
// cannot pass that option for the sockets that it accepts. So each connection's native handle is moved to a new socket,
// through the undocumented field `_handle` and option `handle`.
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
  #openSockets = 0;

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
      const size = isFirst ? MIN_READ_BYTES : this.#nextReadSize(reader);
      isFirst = false;
      return size >= MAX_READ_BYTES ? this.#buffer : this.#buffer.subarray(0, size);
    };
    const callback = (count: number): boolean => reader.received(this.#buffer.slice(0, count));
    const withHandle = { ...options, handle, onread: { buffer, callback } };
    this.#openSockets++;
    return new Socket(withHandle).once("close", () => this.#openSockets--);
  }

  #nextReadSize(reader: Reader): number {
    const fairShare = Math.floor(TOTAL_READ_BYTES / this.#openSockets);
    return Math.max(MIN_READ_BYTES, fairShare, reader.wanted());
  }
}
