// TCP with mutual TLS: each side presents a certificate that names its node and chains to a cluster CA. This file dials
// and binds. `tls_listener.ts` accepts connections, and `credentials.ts` loads and reloads the certificate files.
//
// Uses `node:tls`, because `Deno.listenTls` cannot require client certificates and `Deno.connectTls` cannot set the
// expected server name.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { Socket as RawSocket } from "node:net";
import { connect, createSecureContext, createServer, type SecureContext, type SecureContextOptions } from "node:tls";
import type { NodeId } from "../../../../core/entry.ts";
import type { Cancel } from "../../../base/clock/clock.ts";
import { silentLogger } from "../../../base/logging/logger.ts";
import { reasonOf } from "../../../base/problem.ts";
import type { Address } from "../../storage/storage.ts";
import { isWildcard } from "../address.ts";
import { TLS_FAILURE } from "../refusal.ts";
import { connected, connectTcp } from "../tcp/node_tcp.ts";
import { type Binding, HandshakeFailure, type Listener, type Network, type Socket } from "../tcp/socket.ts";
import type { CertificateValidity } from "../transport.ts";
import { certificateName, certifies, chainsTo, checkPeer } from "./certificate.ts";
import { type CredentialLogs, CredentialSource, readCredentials, type TlsFiles } from "./credentials.ts";
import { isDisconnect, TlsListener, type TlsListenerOptions, TlsSocket, withAdvice } from "./tls_listener.ts";

export interface TlsOptions extends TlsListenerOptions, CredentialLogs {
  /** This node's id, which its certificate must name. */
  readonly id: NodeId;
  /** How often the files are reloaded. They are also reloaded before each outgoing handshake. */
  readonly refreshMs: number;
}

/** Creates a network that uses the certificates in `files`, or explains why they are invalid. */
export function tlsTcp(files: TlsFiles, options: TlsOptions): Either<string, Network> {
  const credentials = readCredentials(files, options.id);
  if (E.isLeft(credentials)) return credentials;
  return E.right(new TlsNetwork(new CredentialSource(credentials.right, { files, ...options }), options));
}

const IS_NODE = !("Deno" in globalThis || "Bun" in globalThis);

const UNTRUSTED_CERTIFICATE =
  "Cannot verify this node's own certificate against its CA file, so peers may refuse it. " +
  "Check its validity period, intermediates and signature algorithm.";

class TlsNetwork implements Network {
  readonly #source: CredentialSource;
  readonly #options: TlsOptions;
  readonly #listeners = new Set<TlsListener>();
  #cancel: Cancel;
  #parsed: SecureContext | undefined;

  constructor(source: CredentialSource, options: TlsOptions) {
    this.#source = source;
    this.#options = options;
    this.#cancel = this.#refreshLater();
  }

  /** `minVersion` must be passed every time, because `setSecureContext` resets it to TLS 1.2. */
  get #secureContext(): SecureContextOptions {
    const { ca, cert, key } = this.#source.current;
    // Without `allowPartialTrustChain`, OpenSSL does not accept an intermediate CA as a trust anchor.
    return { ca, cert, key, minVersion: "TLSv1.3", allowPartialTrustChain: true };
  }

  /** Node takes milliseconds to parse the credentials, which a peer that keeps failing its handshake must not repeat. */
  get #nodeContext(): SecureContext {
    return this.#parsed ??= createSecureContext(this.#secureContext);
  }

  certificate(): CertificateValidity {
    return this.#source.current.validity;
  }

  async dial(address: Address, id: NodeId, signal: AbortSignal): Promise<Socket> {
    // TLS starts only once TCP has connected, so a dead peer costs no work on certificates. Deno 2.9 also never frees a
    // TLS socket that has opened its own connection and failed.
    const tcp = await connectTcp(address, signal);
    try {
      return await this.#secure(tcp.on("error", () => {}), id, signal); // the TLS socket reports the errors
    } catch (error) {
      tcp.destroy();
      throw error;
    }
  }

  async #secure(tcp: RawSocket, id: NodeId, signal: AbortSignal): Promise<Socket> {
    this.#refresh();
    const socket = connect({
      ...this.#secureContext,
      ...IS_NODE && { secureContext: this.#nodeContext },
      socket: tcp,
      servername: certificateName(id),
      checkServerIdentity: (name, { raw }) =>
        certifies(raw, id) ? undefined : new Error(`the peer's certificate must have the name DNS:${name}`),
    });
    await connected(
      socket,
      "secureConnect",
      signal,
      (error) => isDisconnect(error) ? error : new HandshakeFailure(TLS_FAILURE + withAdvice(error)),
    );
    const checked = checkPeer(socket, this.#source.current.authorities);
    if (E.isRight(checked)) return new TlsSocket(socket);
    socket.on("error", () => {}); // ignore errors from the refused socket
    socket.destroy();
    throw new HandshakeFailure(TLS_FAILURE + checked.left);
  }

  async listen(at: Binding): Promise<Either<string, Listener>> {
    const failure = await this.#checkOwnCertificate(at.hostname);
    if (failure !== undefined) {
      return E.left(
        `this runtime cannot use the certificate's key, signature algorithm or extensions (${failure}). ` +
          "Reissue it with an ECDSA P-256 or RSA-2048 key and SHA-256",
      );
    }
    const listener = await this.#bind(at, this.#options);
    if (E.isRight(listener)) this.#listeners.add(listener.right);
    return listener;
  }

  async #bind(at: Binding, options: TlsListenerOptions): Promise<Either<string, TlsListener>> {
    const server = createServer({
      ...this.#secureContext,
      requestCert: true,
      // `TlsListener` rejects unauthorized peers itself, so that it can log the reason.
      rejectUnauthorized: false,
      // `TlsListener` has its own timeout. Deno's would keep each failed socket in memory for two minutes.
      ..."Deno" in globalThis && { handshakeTimeout: -1 },
      // Node's server ignores `allowPartialTrustChain` unless it is given a ready-made context.
      SNICallback: IS_NODE ? (_name, use) => use(null, this.#nodeContext) : undefined,
    });
    return await new TlsListener(server, { ...options, authorities: () => this.#source.current.authorities }).bind(at);
  }

  /**
   * Performs a handshake with itself on a temporary port, and returns the TLS error, if any. Runtimes support different
   * algorithms, and a node with an unsupported one would otherwise start and never connect.
   */
  async #checkOwnCertificate(hostname: string): Promise<string | undefined> {
    const { clock, handshakeMs, id, logger } = this.#options;
    const { authorities, chain } = this.#source.current;
    const trusted = E.tryCatch(() => chainsTo(authorities, chain, new Date()), reasonOf);
    if (E.isLeft(trusted)) return trusted.left;
    if (!trusted.right) {
      // Not fatal: the clock may not be set yet, and peers may trust other CAs.
      logger.log("error", UNTRUSTED_CERTIFICATE, { issuer: chain[0].issuer, validTo: chain[0].validTo });
      return undefined;
    }
    const at = { hostname: isWildcard(hostname) ? "127.0.0.1" : hostname, port: 0 };
    const listener = await this.#bind(at, { ...this.#options, log: silentLogger, refused() {} }).catch(E.left);
    if (E.isLeft(listener)) return undefined; // permissions may allow only the node's own port
    listener.right.start((socket) => socket.close());
    const timeout = new AbortController();
    const cancel = clock.after(handshakeMs, () => timeout.abort());
    try {
      (await this.dial(listener.right.address, id, timeout.signal)).close();
      return undefined;
    } catch (error) {
      return error instanceof HandshakeFailure && !timeout.signal.aborted ? error.message : undefined;
    } finally {
      cancel();
      await listener.right.close();
    }
  }

  close(): void {
    this.#cancel();
  }

  #refresh(): void {
    if (!this.#source.refresh()) return;
    this.#parsed = undefined;
    for (const { server } of this.#listeners) server.setSecureContext(this.#secureContext);
  }

  #refreshLater(): Cancel {
    return this.#options.clock.after(this.#options.refreshMs, () => {
      this.#refresh();
      this.#cancel = this.#refreshLater();
    });
  }
}
