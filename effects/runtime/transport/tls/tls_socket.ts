/**
 * An established mutual TLS connection.
 *
 * @module
 */
import type { TLSSocket } from "node:tls";
import type { NodeId } from "../../../../core/entry.ts";
import { StreamSocket } from "../tcp/stream_socket.ts";
import { certifies } from "./certificate.ts";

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
