// Loads and validates a node's TLS files, and reloads them when they change.
import { createPrivateKey, type KeyObject, X509Certificate } from "node:crypto";
import { createSecureContext } from "node:tls";
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import type { NodeId } from "../../../../core/entry.ts";
import { nameOf, readPem } from "../../input/text_file.ts";
import type { Logger } from "../../logging/logger.ts";
import type { CertificateValidity } from "../transport.ts";
import { certificateName, certifies, missingUsages } from "./certificate.ts";
import { reasonOf } from "../../problem.ts";

/** The PEM files for mutual TLS between nodes. Each is a path, or the PEM text itself. */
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
  /** The certificates in `cert`, leaf first. */
  readonly chain: readonly X509Certificate[];
  readonly validity: CertificateValidity;
}

/** Reads and validates the files of node `id`, or of a client port for null. A `Left` is a message for the operator. */
export function readCredentials(sources: TlsFiles, id: NodeId | null): Either<string, Credentials> {
  // Often an environment variable that is not set. JavaScript callers may also pass null for `sources`.
  const unset = (["ca", "cert", "key"] as const).find((name) => !sources?.[name]);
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
      ({ key }) => parse(files.key, "private key", () => createPrivateKey(pemBlocks(key, "PRIVATE KEY")[0])),
    ),
    E.tap(({ chain, privateKey }) => check(chain[0], privateKey, files, id)),
    // Runtimes differ in which unrelated PEM blocks they skip, so each gets only the blocks that it needs.
    E.map(({ authorities, ca, cert, chain, key }) => ({
      chain,
      authorities,
      validity: validityOf(chain, authorities, files),
      ca: pemBlocks(ca, "CERTIFICATE").join(""),
      cert: pemBlocks(cert, "CERTIFICATE").join(""),
      key: pemBlocks(key, "PRIVATE KEY")[0],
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

/** The PEM blocks whose label ends with `label`, each with its final newline. */
function pemBlocks(pem: string, label: string): readonly string[] {
  return pem.match(new RegExp(`-----BEGIN [^-]*${label}-----[^-]*-----END [^-]*${label}-----\n?`, "g")) ?? [];
}

function parse<A>(path: string, kind: string, parser: () => A): Either<string, A> {
  return E.tryCatch(parser, () => `Cannot read ${path}: it must contain a PEM ${kind} of a supported type.`);
}
