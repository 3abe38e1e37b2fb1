/**
 * Accepts mutual TLS connections.
 *
 * @module
 */
import type { X509Certificate } from "node:crypto";
import type { Socket as RawSocket } from "node:net";
import type { Server, TLSSocket } from "node:tls";
import * as E from "fp-ts/lib/Either.js";
import type { Cancel, Clock } from "../../clock/clock.ts";
import type { Logger } from "../../logging/logger.ts";
import type { Address } from "../../storage/storage.ts";
import type { Listener, Socket } from "../tcp/socket.ts";
import { checkPeer } from "./chain.ts";
import { isDisconnect, TlsSocket } from "./tls_socket.ts";

export interface TlsListenerOptions {
  readonly clock: Clock;
  readonly log: Logger;
  /** The handshake timeout. */
  readonly handshakeMs: number;
  /** The maximum number of concurrent handshakes. */
  readonly handshakes: number;
  /** Called for each refused connection. */
  readonly refused: () => void;
}

interface Trust {
  /** Returns the currently trusted CAs. */
  readonly authorities: () => readonly X509Certificate[];
}

interface PendingHandshake {
  readonly socket: RawSocket;
  readonly cancel: Cancel;
}

export class TlsListener implements Listener {
  readonly #options: TlsListenerOptions & Trust;
  // Connections that are still in the handshake, by remote address, oldest first.
  readonly #pending = new Map<string, PendingHandshake>();

  /** Takes ownership of `server`, which must be listening on `address` and request client certificates. */
  constructor(readonly server: Server, readonly address: Address, options: TlsListenerOptions & Trust) {
    this.#options = options;

    server.on("connection", (socket: RawSocket) => this.#begin(socket));
    server.on("tlsClientError", (error: Error, socket: TLSSocket) => {
      if (isDisconnect(error)) socket.destroy();
      else this.#refused(error.message, socket);
    });
    server.on("error", (error) => this.#failed(error));
  }

  start(accept: (socket: Socket) => void): void {
    this.server.on("secureConnection", (socket: TLSSocket) => {
      this.#forget(remoteAddressOf(socket));
      const checked = checkPeer(socket, this.#options.authorities());
      if (E.isLeft(checked)) {
        socket.on("error", () => {}); // ignore errors from the refused socket
        return this.#refused(checked.left, socket);
      }
      accept(new TlsSocket(socket));
    });
  }

  /** Stops listening. Resolves when all connections are closed, including accepted ones. */
  close(): Promise<void> {
    for (const { socket } of this.#pending.values()) socket.destroy();
    return new Promise((resolve) => this.server.close(() => resolve()));
  }

  #begin(socket: RawSocket): void {
    const { clock, handshakeMs, handshakes } = this.#options;
    if (this.#pending.size >= handshakes) this.#dropOldest();
    const name = remoteAddressOf(socket);
    this.#pending.set(name, { socket, cancel: clock.after(handshakeMs, () => socket.destroy()) });
    socket.once("close", () => this.#forget(name));
  }

  #dropOldest(): void {
    for (const { socket } of this.#pending.values()) return void socket.destroy();
  }

  #forget(name: string): void {
    this.#pending.get(name)?.cancel();
    this.#pending.delete(name);
  }

  #refused(why: string, socket: TLSSocket): void {
    this.#options.refused();
    this.#options.log.log("warn", "A connection was refused.", { peer: "unknown", reason: `TLS: ${why}` });
    socket.destroy();
  }

  #failed(error: Error): void {
    this.#options.log.log("error", "Connections cannot be accepted.", { reason: error.message });
  }
}

function remoteAddressOf(socket: RawSocket): string {
  return `${socket.remoteAddress} ${socket.remotePort}`;
}
