/**
 * Sockets, as far as a server needs them.
 *
 * @module
 */
import { type Bytes, NO_BYTES } from "../../../core/entry.ts";
import { concatBytes } from "../../runtime/bytes.ts";
import type { Clock } from "../../runtime/clock/clock.ts";

/** A connection: a part of `Deno.TcpConn`. */
export interface Socket {
  /** Reads what there is, at least one byte; null at the end. */
  read(into: Bytes): Promise<number | null>;
  /** Writes some of the bytes. */
  write(bytes: Bytes): Promise<number>;
  /** Says that nothing more will be written. */
  closeWrite(): Promise<void>;
  close(): void;
}

const LINGER_MS = 500;

/** Writes all of the bytes. */
export async function writeAll(socket: Socket, bytes: Bytes): Promise<void> {
  let written = await socket.write(bytes);
  while (written < bytes.length) written += await socket.write(bytes.subarray(written));
}

/**
 * Ends a connection so that the other side gets what was written last: closing a socket that holds bytes nobody has read
 * would reset the connection, and the reset may overtake the last reply. `close` closes it, and may be called twice.
 */
export async function closeSoftly(socket: Socket, clock: Clock, close: () => void): Promise<void> {
  const cancel = clock.after(LINGER_MS, close);
  try {
    await socket.closeWrite();
    const rest = new Uint8Array(4_096);
    while (await socket.read(rest) !== null);
  } catch {
    // It is gone already, or the time is over.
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
  #onEnd: (() => void) | undefined;

  constructor(socket: Socket, maxBytes: number) {
    this.#socket = socket;
    this.#maxBytes = maxBytes;
  }

  read(into: Bytes): Promise<number | null> {
    this.#onEnd = undefined;
    if (this.#buffered.length === 0) {
      return this.#pending?.then(() => this.read(into)) ??
        (this.#hasEnded ? Promise.resolve(null) : this.#socket.read(into));
    }
    const taken = this.#buffered.subarray(0, into.length);
    into.set(taken);
    this.#buffered = this.#buffered.subarray(taken.length);
    return Promise.resolve(taken.length);
  }

  /** Calls `onEnd` if the peer disconnects before the next `read`. */
  watchForEnd(onEnd: () => void): void {
    this.#onEnd = onEnd;
    if (this.#hasEnded) return onEnd();
    if (this.#pending !== undefined || this.#buffered.length >= this.#maxBytes) return;
    const chunk = new Uint8Array(Math.max(1_024, this.#buffered.length));
    this.#pending = this.#socket.read(chunk).catch(() => null).then((count) => {
      this.#pending = undefined;
      if (count === null) this.#hasEnded = true;
      else this.#buffered = concatBytes([this.#buffered, chunk.subarray(0, count)]);
      if (this.#onEnd !== undefined) this.watchForEnd(this.#onEnd);
    });
  }
}
