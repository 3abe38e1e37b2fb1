/**
 * Adapts a `node:net` or `node:tls` socket to `Socket`.
 *
 * @module
 */
import type { Socket as NetSocket } from "node:net";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes, NodeId } from "../../../../core/entry.ts";
import type { Socket } from "./socket.ts";

interface Reading {
  readonly resolve: (chunk: Option<Bytes>) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * An established connection.
 *
 * The stream is never paused, because Deno 2.9 would keep reading into an unbounded buffer. Data is consumed as it
 * arrives, so TCP flow control provides the backpressure.
 */
export class StreamSocket implements Socket {
  readonly #socket: NetSocket;
  readonly remote: string;
  readonly #chunks: Bytes[] = [];
  #reading: Reading | null = null;
  #rejectWrite: ((error: unknown) => void) | null = null;
  #end: Option<Error> | null = null;

  constructor(socket: NetSocket) {
    this.#socket = socket;
    this.remote = socket.remoteAddress ?? "unknown";
    socket.setNoDelay(true);
    socket.setKeepAlive(true);
    socket.on("data", (chunk: Bytes) => this.#arrived(chunk));
    socket.on("end", () => this.#ended(O.none));
    socket.on("error", (error) => this.#ended(O.some(error)));
    socket.on("close", () => this.#ended(O.none));
  }

  read(): Promise<Option<Bytes>> {
    const chunk = this.#chunks.shift();
    if (chunk !== undefined) return Promise.resolve(O.some(chunk));
    if (this.#end !== null) return O.isSome(this.#end) ? Promise.reject(this.#end.value) : Promise.resolve(O.none);
    return new Promise((resolve, reject) => this.#reading = { resolve, reject });
  }

  write(bytes: Bytes): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#rejectWrite = reject;
      this.#socket.write(bytes, (error) => error ? reject(error) : resolve());
    });
  }

  close(): void {
    this.#socket.destroy();
    this.#ended(O.none);
  }

  /** Plain TCP does not authenticate peers. */
  certifies(_id: NodeId): boolean {
    return true;
  }

  #arrived(chunk: Bytes): void {
    const reading = this.#reading;
    if (reading !== null) {
      this.#reading = null;
      return reading.resolve(O.some(chunk));
    }
    this.#chunks.push(chunk);
  }

  #ended(error: Option<Error>): void {
    this.#end ??= error;
    const reading = this.#reading;
    const rejectWrite = this.#rejectWrite;
    this.#reading = this.#rejectWrite = null;
    if (reading !== null) O.isSome(this.#end) ? reading.reject(this.#end.value) : reading.resolve(O.none);
    rejectWrite?.(O.isSome(this.#end) ? this.#end.value : new Error("the connection is closed"));
  }
}
