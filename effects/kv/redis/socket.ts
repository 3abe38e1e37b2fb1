// The socket interface of the Redis server, and what connections need on top of it: complete writes, a graceful close,
// and noticing that a client has disconnected.
import { type Bytes, NO_BYTES } from "../../../core/entry.ts";
import { concatBytes } from "../../base/bytes.ts";
import type { Clock } from "../../base/clock/clock.ts";

/** The subset of `Deno.TcpConn` that the server needs. */
export interface Socket {
  /** Reads at least one byte, or returns null at the end of the stream. */
  read(into: Bytes): Promise<number | null>;
  /** Returns the number of bytes written, which may be fewer than given. */
  write(bytes: Bytes): Promise<number>;
  /** Closes the sending side. */
  closeWrite(): Promise<void>;
  close(): void;
}

/** How long a connection stays open after the server has closed its sending side. */
export const LINGER_MS = 500;

export async function writeAll(socket: Socket, bytes: Bytes): Promise<void> {
  let written = await socket.write(bytes);
  while (written < bytes.length) written += await socket.write(bytes.subarray(written));
}

/**
 * Drains the input before closing. Closing a socket with unread data sends a reset, which can overtake the last reply.
 * `close` must be idempotent.
 */
export async function closeGracefully(socket: Socket, clock: Clock, close: () => void): Promise<void> {
  const cancel = clock.after(LINGER_MS, close);
  try {
    await socket.closeWrite();
    const rest = new Uint8Array(4_096);
    while (await socket.read(rest) !== null);
  } catch {
    // The peer has disconnected, or the linger time has elapsed.
  } finally {
    cancel();
    close();
  }
}

/** Reads from a socket, and can read ahead to notice a disconnect while requests are not being consumed. */
export class ReadAhead {
  readonly #socket: Socket;
  readonly #maxBytes: number;
  #buffered: Bytes = NO_BYTES;
  #pending: Promise<void> | undefined;
  #hasEnded = false;
  #onEnd: ((why: "closed" | "full") => void) | undefined;

  constructor(socket: Socket, maxBytes: number) {
    this.#socket = socket;
    this.#maxBytes = maxBytes;
  }

  read(into: Bytes): Promise<number | null> {
    this.#onEnd = undefined;
    if (this.#buffered.length === 0) {
      if (this.#pending !== undefined) return this.#pending.then(() => this.read(into));
      return this.#hasEnded ? Promise.resolve(null) : this.#socket.read(into);
    }
    const taken = this.#buffered.subarray(0, into.length);
    into.set(taken);
    this.#buffered = this.#buffered.subarray(taken.length);
    return Promise.resolve(taken.length);
  }

  /** Calls `onEnd` if the peer disconnects before the next `read`, or if the buffer is full, which hides a disconnect. */
  watchForEnd(onEnd: (why: "closed" | "full") => void): void {
    this.#onEnd = onEnd;
    if (this.#hasEnded) return onEnd("closed");
    if (this.#buffered.length >= this.#maxBytes) return onEnd("full");
    if (this.#pending !== undefined) return;
    const chunk = new Uint8Array(Math.max(1_024, this.#buffered.length));
    this.#pending = this.#socket.read(chunk).catch(() => null).then((count) => {
      this.#pending = undefined;
      if (count === null) this.#hasEnded = true;
      else this.#buffered = concatBytes([this.#buffered, chunk.subarray(0, count)]);
      if (this.#onEnd !== undefined) this.watchForEnd(this.#onEnd);
    });
  }
}
