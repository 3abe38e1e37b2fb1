// TCP with mutual TLS: each side presents a certificate that names its node and chains to a cluster CA. The TLS
// files are validated, and reloaded when they change.
//
// Uses `node:tls`, because `Deno.listenTls` cannot require client certificates and `Deno.connectTls` cannot set the
// expected server name.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import { Buffer } from "node:buffer";
import { createPrivateKey, type KeyObject, X509Certificate } from "node:crypto";
import type { Socket as RawSocket } from "node:net";
import {
  connect,
  createSecureContext,
  createServer,
  type SecureContext,
  type SecureContextOptions,
  type Server,
  type TLSSocket,
} from "node:tls";
import type { NodeId } from "../../../../core/entry.ts";
import type { Cancel, Clock } from "../../../base/clock/clock.ts";
import { nameOf, readPem } from "../../../base/input/text_file.ts";
import { type Logger, silentLogger } from "../../../base/logging/logger.ts";
import type { OptionTable } from "../../../base/options/decode.ts";
import { optionsOf, type OptionType, secret } from "../../../base/options/types.ts";
import { keepAccepting } from "../../../base/platform/keep_accepting.ts";
import { reasonOf } from "../../../base/problem.ts";
import type { Address } from "../../storage/storage.ts";
import { isWildcard } from "../address.ts";
import { TLS_FAILURE } from "../refusal.ts";
import { connected, connectTcp, listening, StreamSocket } from "../tcp/node_tcp.ts";
import { type Binding, HandshakeFailure, type Listener, type Network, type Socket } from "../tcp/socket.ts";
import type { CertificateValidity } from "../transport.ts";
import { certificateName, certifies, chainsTo, checkPeer, missingUsages } from "./certificate.ts";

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

// ---- TLS listener ----
// Accepts mutual TLS connections.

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

class TlsListener implements Listener {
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

// ---- TLS socket ----
// An established mutual TLS connection.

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
function isDisconnect(error: Error): boolean {
  return "code" in error && (error.code === "ECONNRESET" || error.code === "EPIPE");
}

/** How rustls and OpenSSL report a foreign CA. One with the trusted CA's name shows only as a bad signature. */
const FOREIGN_CA =
  /unknown.?(ca\b|issuer)|decrypt.?error|bad.?signature|signature.failure|unable.to.(get|verify)|self.signed/i;

function withAdvice({ message }: Error): string {
  if (!FOREIGN_CA.test(message)) return message;
  // Deno reports a certificate outside its validity period in the same words.
  return `${message}; check that both nodes have certificates that are valid by their clocks, and from the same CA`;
}

/** The PEM files for mutual TLS between nodes. Each is a path, or the PEM text itself. */
export interface TlsFiles {
  /** One or more CA certificates that peers' certificates must chain to. The system's CAs are not trusted. */
  readonly ca: string;
  /** The node's certificate, followed by any intermediates. It must contain the node's {@linkcode certificateName}. */
  readonly cert: string;
  /** The certificate's private key, without a passphrase. May be the same file as `cert`. */
  readonly key: string;
}

const PEM: OptionType = {
  name: "a path or PEM text",
  // Node's own `tls` takes the Buffer that `readFileSync` returns, so JavaScript programs pass one here too.
  is: (source) => (typeof source === "string" || Buffer.isBuffer(source)) && source.length > 0,
  isRequired: true,
  isSecret: true,
};

export const TLS_FILES: OptionType = secret(
  optionsOf({ ca: PEM, cert: PEM, key: PEM } satisfies OptionTable<TlsFiles>),
);

/** The PEM contents of the TLS files. */
export interface Credentials {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
  /** The certificates in `ca`. */
  readonly authorities: readonly X509Certificate[];
  /** The certificates in `cert`, leaf first. */
  readonly chain: readonly X509Certificate[];
  readonly validity: CertificateValidity;
}

/** Reads and validates the files of node `id`, or of a client port for null. A `Left` is a message for the operator. */
export function readCredentials(sources: TlsFiles, id: NodeId | null): Either<string, Credentials> {
  // Often an environment variable that is not set.
  const unset = (["ca", "cert", "key"] as const).find((name) => !sources[name]);
  if (unset !== undefined) return E.left(`tls.${unset} must be a path or PEM text, but it is missing or empty.`);
  // Errors use only these names, because a source may be the key itself.
  const files = {
    ca: nameOf(sources.ca, "tls.ca"),
    cert: nameOf(sources.cert, "tls.cert"),
    key: nameOf(sources.key, "tls.key"),
  };
  return pipe(
    E.Do,
    E.apSW("ca", readPem(sources.ca, files.ca)),
    E.apSW("cert", readPem(sources.cert, files.cert)),
    E.apSW("key", readPem(sources.key, files.key)),
    E.bindW("authorities", ({ ca }) => parse(files.ca, "certificate", () => certificatesIn(ca))),
    E.bindW("chain", ({ cert }) => parse(files.cert, "certificate", () => certificatesIn(cert))),
    E.bindW(
      "privateKey",
      ({ key }) => parse(files.key, "private key", () => createPrivateKey(neededBlocks("key", key))),
    ),
    E.tap(({ chain, privateKey }) => check(chain[0], privateKey, files, id)),
    E.map(({ authorities, ca, cert, chain, key }) => ({
      chain,
      authorities,
      validity: validityOf(chain, authorities, files),
      ca: neededBlocks("ca", ca),
      cert: neededBlocks("cert", cert),
      key: neededBlocks("key", key),
    })),
    E.tap(({ ca, cert, key }) =>
      E.tryCatch(
        () => createSecureContext({ ca, cert, key }),
        (error) => `Cannot use the certificate in ${files.cert}: unsupported key or algorithm (${reasonOf(error)}).`,
      )
    ),
  );
}

/** The CA file may also list unrelated or outdated CAs, so only the longest-lived issuer counts. */
function validityOf(
  chain: Credentials["chain"],
  authorities: Credentials["chain"],
  files: TlsFiles,
): CertificateValidity {
  const byEnd = (a: CertificateValidity, b: CertificateValidity): number => a.to - b.to;
  const periods = (certificates: Credentials["chain"], path: string): readonly CertificateValidity[] =>
    certificates.map(({ validFrom, validTo }) => ({ path, from: Date.parse(validFrom), to: Date.parse(validTo) }));
  const issuers = periods(authorities.filter((ca) => chain.some((one) => one.issuer === ca.subject)), files.ca);
  return [...periods(chain, files.cert), ...issuers.toSorted(byEnd).slice(-1)].sort(byEnd)[0];
}

/** Checks that node `id` can authenticate with `certificate`. */
function check(certificate: X509Certificate, key: KeyObject, files: TlsFiles, id: NodeId | null): Either<string, void> {
  const cannot = `Cannot use the certificate in ${files.cert}`;
  if (!certificate.checkPrivateKey(key)) return E.left(`${cannot}: it does not match the private key in ${files.key}.`);
  if (id === null) return E.right(undefined);
  const missing = missingUsages(certificate.raw);
  if (missing.length > 0) {
    return E.left(
      `${cannot}: its extended key usage must include ${missing.join(" and ")}, because nodes both dial and accept.`,
    );
  }
  if (certifies(certificate.raw, id)) return E.right(undefined);
  return E.left(`${cannot}: it needs the subject alternative name DNS:${certificateName(id)}.`);
}

export interface CredentialLogs {
  /** Rate-limited, for messages that would repeat on every reload. */
  readonly log: Logger;
  /** For all other messages. */
  readonly logger: Logger;
}

/** Holds the current credentials and reloads them from their files. */
export class CredentialSource {
  /** The credentials for new connections. */
  current: Credentials;
  readonly #files: TlsFiles;
  readonly #id: NodeId | null;
  readonly #logs: CredentialLogs;

  constructor(current: Credentials, { files, id, ...logs }: { files: TlsFiles; id: NodeId | null } & CredentialLogs) {
    this.current = current;
    this.#files = files;
    this.#id = id;
    this.#logs = logs;
  }

  /**
   * Reloads the files and returns whether they changed. Invalid files are ignored, since a rotation may be half done.
   */
  refresh(): boolean {
    if (this.#isCurrent()) return false;
    const read = pipe(
      readCredentials(this.#files, this.#id),
      E.flatMap((found) => found.cert === this.current.cert ? E.right(found) : notExpired(found, this.#files)),
    );
    if (E.isLeft(read)) {
      this.#logs.log.log("warn", "Cannot reload the TLS certificates; keeping the previous ones.", {
        reason: read.left,
      });
      return false;
    }

    this.current = read.right;
    this.#logs.logger.log("info", "Reloaded the TLS certificates.");
    return true;
  }

  /** Compares only text, because every handshake asks, and parsing a key takes milliseconds. */
  #isCurrent(): boolean {
    return (["ca", "cert", "key"] as const).every((name) =>
      E.exists((pem: string) => neededBlocks(name, pem) === this.current[name])(readPem(this.#files[name], name))
    );
  }
}

/** Refuses to rotate to an expired certificate. Startup skips this check, because the clock may not be set yet. */
function notExpired(found: Credentials, { cert }: TlsFiles): Either<string, Credentials> {
  const [{ validTo }] = found.chain;
  return new Date() <= new Date(validTo)
    ? E.right(found)
    : E.left(`Cannot use the certificate in ${nameOf(cert, "tls.cert")}: it expired on ${validTo}.`);
}

/** Parses all certificates in a PEM string. Throws if there is none. */
function certificatesIn(pem: string): readonly X509Certificate[] {
  const blocks = pemBlocks(pem, "CERTIFICATE");
  if (blocks.length === 0) throw new Error("none found");
  return blocks.map((block) => new X509Certificate(block));
}

/** Runtimes differ in which unrelated PEM blocks they skip, so each gets only the blocks that it needs. */
function neededBlocks(file: keyof TlsFiles, pem: string): string {
  return file === "key" ? pemBlocks(pem, "PRIVATE KEY")[0] : pemBlocks(pem, "CERTIFICATE").join("");
}

/** The PEM blocks whose label ends with `label`, each with its final newline. */
function pemBlocks(pem: string, label: string): readonly string[] {
  return pem.match(new RegExp(`-----BEGIN [^-]*${label}-----[^-]*-----END [^-]*${label}-----\n?`, "g")) ?? [];
}

function parse<A>(path: string, kind: string, parser: () => A): Either<string, A> {
  return E.tryCatch(parser, () => `Cannot read ${path}: it must contain a PEM ${kind} of a supported type.`);
}
