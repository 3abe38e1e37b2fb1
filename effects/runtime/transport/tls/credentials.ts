/**
 * Loads and validates a node's TLS files, and reloads them when they change.
 *
 * @module
 */
import { createPrivateKey, type KeyObject, X509Certificate } from "node:crypto";
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import type { NodeId } from "../../../../core/entry.ts";
import { readPem } from "../../input/text_file.ts";
import type { Logger } from "../../logging/logger.ts";
import { certificateName, certifies } from "./certificate.ts";

/** Paths of the PEM files for mutual TLS between nodes. */
export interface TlsFiles {
  /** One or more CA certificates that peers' certificates must chain to. The system's CAs are not trusted. */
  readonly ca: string;
  /** The node's certificate, followed by any intermediates. It must contain the node's {@linkcode certificateName}. */
  readonly cert: string;
  /** The certificate's private key, without a passphrase. May be the same file as `cert`. */
  readonly key: string;
}

/** The PEM contents of the TLS files. */
export interface Credentials {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
  /** The certificates in `ca`. */
  readonly authorities: readonly X509Certificate[];
}

/** Reads and validates the files. A `Left` is a message for the operator. */
export function readCredentials(files: TlsFiles, id: NodeId): Either<string, Credentials> {
  return pipe(
    E.Do,
    E.apSW("ca", readPem(files.ca)),
    E.apSW("cert", readPem(files.cert)),
    E.apSW("key", readPem(files.key)),
    E.bindW("authorities", ({ ca }) => parse(files.ca, () => certificatesIn(ca))),
    E.chainFirst(({ cert, key }) =>
      pipe(
        E.Do,
        E.bindW("certificate", () => parse(files.cert, () => new X509Certificate(cert))),
        E.bindW("privateKey", () => parse(files.key, () => createPrivateKey(key))),
        E.chain(({ certificate, privateKey }) => check(certificate, privateKey, files, id)),
      )
    ),
  );
}

/** Checks that node `id` can authenticate with `certificate`. */
function check(certificate: X509Certificate, key: KeyObject, files: TlsFiles, id: NodeId): Either<string, void> {
  const cannot = `Cannot use the certificate in ${files.cert}`;
  if (!certificate.checkPrivateKey(key)) return E.left(`${cannot}: it does not match the private key in ${files.key}.`);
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
  readonly #id: NodeId;
  readonly #logs: CredentialLogs;

  constructor(current: Credentials, { files, id, ...logs }: { files: TlsFiles; id: NodeId } & CredentialLogs) {
    this.current = current;
    this.#files = files;
    this.#id = id;
    this.#logs = logs;
  }

  /**
   * Reloads the files and returns whether they changed. Invalid files are ignored, since a rotation may be half done.
   */
  refresh(): boolean {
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
    const { ca, cert, key } = read.right;
    const { current } = this;
    if (ca === current.ca && cert === current.cert && key === current.key) return false;
    this.current = read.right;
    this.#logs.logger.log("info", "Reloaded the TLS certificates.");
    return true;
  }
}

/** Refuses to rotate to an expired certificate. Startup skips this check, because the clock may not be set yet. */
function notExpired(found: Credentials, { cert }: TlsFiles): Either<string, Credentials> {
  const { validTo } = new X509Certificate(found.cert);
  return new Date() <= new Date(validTo)
    ? E.right(found)
    : E.left(`Cannot use the certificate in ${cert}: it expired on ${validTo}.`);
}

/** Parses all certificates in a PEM string. Throws if there is none. */
function certificatesIn(pem: string): readonly X509Certificate[] {
  const blocks = pem.match(/-----BEGIN [^-]*CERTIFICATE-----[^-]*-----END [^-]*CERTIFICATE-----/g) ?? [pem];
  return blocks.map((block) => new X509Certificate(block));
}

function parse<A>(path: string, parser: () => A): Either<string, A> {
  return E.tryCatch(parser, () => `Cannot read ${path}: it does not hold what it should, in PEM form.`);
}
