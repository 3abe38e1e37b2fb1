// Accepts mutual TLS connections. It limits the number and duration of handshakes, and verifies each client's
// certificate. The dialing side shares the socket class and the classification of handshake errors.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { X509Certificate } from "node:crypto";
import type { Socket as RawSocket } from "node:net";
import type { Server, TLSSocket } from "node:tls";
import type { NodeId } from "../../../../core/entry.ts";
import type { Cancel, Clock } from "../../../base/clock/clock.ts";
import type { Logger } from "../../../base/logging/logger.ts";
import { keepAccepting } from "../../../base/platform/keep_accepting.ts";
import type { Address } from "../../storage/storage.ts";
import { TLS_FAILURE } from "../refusal.ts";
import { listening, StreamSocket } from "../tcp/node_tcp.ts";
import type { Binding, Listener, Socket } from "../tcp/socket.ts";
import { certifies, checkPeer } from "./certificate.ts";

export interface TlsListenerOptions {
  readonly clock: Clock;
  readonly log: Logger;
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
  #stopAccepting: Cancel = () => {};

  /** Empty until `bind` has succeeded. */
  address: Address = "";

  /**
   * Takes ownership of `server`, which must request client certificates. It must not listen yet: a cluster worker can
   * get a connection at once, and `close` would wait for one that it does not know.
   */
  constructor(readonly server: Server, options: TlsListenerOptions & Trust) {
    this.#options = options;

    server.on("connection", (socket: RawSocket) => this.#begin(socket));
    server.on("tlsClientError", (error: Error, socket: TLSSocket) => {
      if (isDisconnect(error)) socket.destroy();
      else this.#refused(withAdvice(error), socket);
    });
  }

  async bind(at: Binding): Promise<Either<string, TlsListener>> {
    const address = await listening(this.server, at);
    if (E.isLeft(address)) return address;
    this.address = address.right;
    this.server.on("error", (error) => this.#failed(error));
    this.#stopAccepting = keepAccepting(this.server);
    return E.right(this);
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
    this.#stopAccepting();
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
    for (const { socket } of this.#pending.values()) {
      socket.destroy();
      return;
    }
  }

  #forget(name: string): void {
    this.#pending.get(name)?.cancel();
    this.#pending.delete(name);
  }

  #refused(why: string, socket: TLSSocket): void {
    this.#options.refused();
    this.#options.log.log("warn", "A connection was refused.", { peer: "unknown", reason: TLS_FAILURE + why });
    socket.destroy();
  }

  #failed(error: Error): void {
    this.#options.log.log("error", "Connections cannot be accepted.", { reason: error.message });
  }
}

function remoteAddressOf(socket: RawSocket): string {
  return `${socket.remoteAddress} ${socket.remotePort}`;
}

/** A connection whose peer has presented a verified certificate. */
export class TlsSocket extends StreamSocket {
  readonly #socket: TLSSocket;

  constructor(socket: TLSSocket) {
    super(socket);
    this.#socket = socket;
  }

  /** Whether the peer's certificate names node `id`. */
  override certifies(id: NodeId): boolean {
    const { raw } = this.#socket.getPeerCertificate();
    return raw !== undefined && certifies(raw, id);
  }
}

/**
 * Whether the peer disconnected during the handshake. It may just have stopped, so this is not an authentication
 * failure.
 */
export function isDisconnect(error: Error): boolean {
  return "code" in error && (error.code === "ECONNRESET" || error.code === "EPIPE");
}

/** How rustls and OpenSSL report a foreign CA. One with the trusted CA's name shows only as a bad signature. */
const FOREIGN_CA =
  /unknown.?(ca\b|issuer)|decrypt.?error|bad.?signature|signature.failure|unable.to.(get|verify)|self.signed/i;

export function withAdvice({ message }: Error): string {
  if (!FOREIGN_CA.test(message)) return message;
  // Deno reports a certificate outside its validity period in the same words.
  return `${message}; check that both nodes have certificates that are valid by their clocks, and from the same CA`;
}
