// The socket abstraction that hides the differences between plain TCP and TLS, and between the runtimes. `deno_tcp.ts`,
// `node_tcp.ts` and `../tls/tls_tcp.ts` each implement `Network`.
import type { Either } from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes, NodeId } from "../../../../core/entry.ts";
import { Problem } from "../../../base/problem.ts";
import type { Address } from "../../storage/storage.ts";
import type { HostAndPort } from "../address.ts";
import type { CertificateValidity } from "../transport.ts";

/** The writing half of a socket. */
export interface Sink {
  /** Writes `bytes`, which must not change until the promise settles. Rejects on disconnect. Calls must not overlap. */
  write(bytes: Bytes): Promise<void>;
  /** Closes the connection immediately. Idempotent. */
  close(): void;
}

export interface Socket extends Sink {
  /** The remote host, for logging. */
  readonly remote: string;
  /** Reads bytes that stay valid until the next call, or none at the end of the stream. Calls must not overlap. */
  read(): Promise<Option<Bytes>>;
  /** Whether the peer's certificate is valid for node `id`. Always true without TLS. */
  certifies(id: NodeId): boolean;
}

/** One end failed to authenticate in the TLS handshake. */
export class HandshakeFailure extends Problem {
  override name = "HandshakeFailure";
}

/** Creates sockets and listeners. */
export interface Network {
  /**
   * Connects to node `id` at `address`. Rejects on failure or abort, and with {@linkcode HandshakeFailure} if
   * authentication fails.
   */
  dial(address: Address, id: NodeId, signal: AbortSignal): Promise<Socket>;
  /** Returns every address that the host name in `address` stands for. Rejects if there is none, or on abort. */
  resolve?(address: Address, signal: AbortSignal): Promise<readonly Address[]>;
  /** The validity of this node's certificate, with TLS. */
  certificate?(): CertificateValidity | undefined;
  /** Binds a listener, or returns the error message on the left. */
  listen(at: Binding): Promise<Either<string, Listener>>;
  /** Releases resources other than sockets. */
  close(): void;
}

/** Where and how to listen. */
export interface Binding extends HostAndPort {
  /** Whether a worker of `node:cluster` binds the port itself, instead of through its primary. */
  readonly exclusive?: boolean;
}

/** A bound server socket. */
export interface Listener {
  readonly address: Address;
  /** Starts passing new connections to `accept`. */
  start(accept: (socket: Socket) => void): void;
  /** Stops listening and closes the connections that were not yet passed on. */
  close(): Promise<void>;
}
