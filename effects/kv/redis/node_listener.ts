/**
 * The equivalent of `Deno.listen` for Node and Bun.
 *
 * @module
 */
import { on, once } from "node:events";
import { createServer, type Socket as NetSocket } from "node:net";
import type { Bytes } from "../../../core/entry.ts";
import type { HostAndPort } from "../../runtime/transport/address.ts";
import type { AcceptedSocket, Listener } from "./acceptor.ts";

export class NodeListener implements Listener {
  readonly #at: HostAndPort;
  // A client that has closed its sending side still expects its replies.
  readonly #server = createServer({ allowHalfOpen: true });
  readonly #closing = new AbortController();
  #connections = this.#next();
  readonly listening: Promise<unknown> = once(this.#server, "listening");

  constructor(at: HostAndPort) {
    this.#at = at;
    this.#server.listen(at.port, at.hostname);
  }

  get addr(): HostAndPort {
    const bound = this.#server.address();
    return bound === null || typeof bound === "string" ? this.#at : { ...this.#at, port: bound.port };
  }

  async accept(): Promise<AcceptedSocket> {
    await this.listening;
    try {
      const { value: [socket] } = await this.#connections.next();
      return new NodeSocket(socket);
    } catch (error) {
      if (!this.#closing.signal.aborted) this.#connections = this.#next();
      throw error;
    }
  }

  close(): void {
    this.#closing.abort();
    this.listening.then(() => this.#server.close(), () => {}); // Closing before the port is bound has no effect.
  }

  /** Iterates over new connections until an accept fails. */
  #next(): AsyncIterator<NetSocket[]> {
    return on(this.#server, "connection", { signal: this.#closing.signal });
  }
}

class NodeSocket implements AcceptedSocket {
  readonly #socket: NetSocket;
  readonly remoteAddr: HostAndPort;
  #wake: () => void = () => {};

  constructor(socket: NetSocket) {
    this.#socket = socket;
    this.remoteAddr = { hostname: socket.remoteAddress ?? "unknown", port: socket.remotePort ?? 0 };
    for (const event of ["readable", "end", "error", "close"]) socket.on(event, () => this.#wake());
  }

  async read(into: Bytes): Promise<number | null> {
    for (;;) {
      const chunk: Bytes | null = this.#socket.read();
      if (chunk !== null) {
        if (chunk.length > into.length) this.#socket.unshift(chunk.subarray(into.length));
        const taken = chunk.subarray(0, into.length);
        into.set(taken);
        return taken.length;
      }
      if (this.#socket.errored) throw this.#socket.errored;
      if (this.#socket.readableEnded || this.#socket.destroyed) return null;
      await new Promise<void>((resolve) => this.#wake = resolve);
    }
  }

  write(bytes: Bytes): Promise<number> {
    return new Promise((resolve, reject) => {
      this.#socket.write(bytes, (error) => error ? reject(error) : resolve(bytes.length));
    });
  }

  closeWrite(): Promise<void> {
    return new Promise((resolve) => this.#socket.end(resolve));
  }

  close(): void {
    this.#socket.destroy();
  }

  setNoDelay(noDelay: boolean): void {
    this.#socket.setNoDelay(noDelay);
  }

  setKeepAlive(keepAlive: boolean): void {
    this.#socket.setKeepAlive(keepAlive);
  }
}
