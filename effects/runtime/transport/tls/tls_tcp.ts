/**
 * TCP with mutual TLS: each side presents a certificate that names its node and chains to a cluster CA.
 *
 * Uses `node:tls`, because `Deno.listenTls` cannot require client certificates and `Deno.connectTls` cannot set the
 * expected server name.
 *
 * @module
 */
import { connect, createServer, type SecureContextOptions } from "node:tls";
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Cancel } from "../../clock/clock.ts";
import type { Address } from "../../storage/storage.ts";
import { type HostAndPort, parseAddress } from "../address.ts";
import { connected, listening } from "../tcp/node_tcp.ts";
import { HandshakeFailure, type Listener, type Network, type Socket } from "../tcp/socket.ts";
import { certificateName } from "./certificate.ts";
import { checkPeer } from "./chain.ts";
import { type CredentialLogs, CredentialSource, readCredentials, type TlsFiles } from "./credentials.ts";
import { TlsListener, type TlsListenerOptions } from "./tls_listener.ts";
import { isLost, TlsSocket } from "./tls_socket.ts";

export interface TlsOptions extends TlsListenerOptions, CredentialLogs {
  /** This node's id, which its certificate must name. */
  readonly id: NodeId;
  /** How often the files are reloaded. They are also reloaded before each dial. */
  readonly refreshMs: number;
}

/** Creates a network that uses the certificates in `files`, or explains why they are invalid. */
export function tlsTcp(files: TlsFiles, options: TlsOptions): Either<string, Network> {
  const credentials = readCredentials(files, options.id);
  if (E.isLeft(credentials)) return credentials;
  return E.right(new TlsNetwork(new CredentialSource(credentials.right, { files, ...options }), options));
}

class TlsNetwork implements Network {
  readonly #source: CredentialSource;
  readonly #options: TlsOptions;
  readonly #listeners = new Set<TlsListener>();
  #cancel: Cancel;

  constructor(source: CredentialSource, options: TlsOptions) {
    this.#source = source;
    this.#options = options;
    this.#cancel = this.#refreshLater();
  }

  /** `minVersion` must be passed every time, because `setSecureContext` resets it to TLS 1.2. */
  get #secureContext(): SecureContextOptions {
    const { ca, cert, key } = this.#source.current;
    return { ca, cert, key, minVersion: "TLSv1.3" };
  }

  async dial(address: Address, id: NodeId, signal: AbortSignal): Promise<Socket> {
    this.#refresh();
    const parsed = parseAddress(address);
    if (E.isLeft(parsed)) throw new Error(parsed.left);
    const { hostname: host, port } = parsed.right;
    const socket = connect({ ...this.#secureContext, host, port, servername: certificateName(id) });
    let isThere = false;
    socket.once("connect", () => isThere = true);
    await connected(
      socket,
      "secureConnect",
      signal,
      (error) => isThere && !isLost(error) ? new HandshakeFailure(`TLS: ${error.message}`) : error,
    );
    const checked = checkPeer(socket, this.#source.current.authorities);
    if (E.isRight(checked)) return new TlsSocket(socket);
    socket.on("error", () => {}); // ignore errors from the refused socket
    socket.destroy();
    throw new HandshakeFailure(`TLS: ${checked.left}`);
  }

  async listen(at: HostAndPort): Promise<Either<string, Listener>> {
    // `TlsListener` rejects unauthorized peers itself, so that it can log the reason.
    const server = createServer({ ...this.#secureContext, requestCert: true, rejectUnauthorized: false });
    const address = await listening(server, at);
    if (E.isLeft(address)) return address;
    const listener = new TlsListener(server, address.right, {
      ...this.#options,
      authorities: () => this.#source.current.authorities,
    });
    this.#listeners.add(listener);
    return E.right(listener);
  }

  close(): void {
    this.#cancel();
  }

  #refresh(): void {
    if (!this.#source.refresh()) return;
    for (const { server } of this.#listeners) server.setSecureContext(this.#secureContext);
  }

  #refreshLater(): Cancel {
    return this.#options.clock.after(this.#options.refreshMs, () => {
      this.#refresh();
      this.#cancel = this.#refreshLater();
    });
  }
}
