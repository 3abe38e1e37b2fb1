// Reads, validates and reloads the PEM files of a node's certificate, for the peer transport and the client ports.
// Mistakes are found here, with a message that names the file, instead of later in a failed handshake.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import { Buffer } from "node:buffer";
import { createPrivateKey, type KeyObject, X509Certificate } from "node:crypto";
import { createSecureContext } from "node:tls";
import type { NodeId } from "../../../../core/entry.ts";
import { nameOf, readPem } from "../../../base/input/text_file.ts";
import type { Logger } from "../../../base/logging/logger.ts";
import type { OptionTable } from "../../../base/options/decode.ts";
import { optionsOf, type OptionType, secret } from "../../../base/options/types.ts";
import { reasonOf } from "../../../base/problem.ts";
import type { CertificateValidity } from "../transport.ts";
import { certificateName, certifies } from "./certificate.ts";
import { missingUsages } from "./der.ts";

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
  const ca = readPem(sources.ca, files.ca);
  const cert = readPem(sources.cert, files.cert);
  const key = readPem(sources.key, files.key);
  if (E.isLeft(ca)) return ca;
  if (E.isLeft(cert)) return cert;
  if (E.isLeft(key)) return key;
  return parseCredentials({ ca: ca.right, cert: cert.right, key: key.right }, files, id);
}

/** `pem` has the contents of the files, and `files` their names for errors. */
function parseCredentials(pem: TlsFiles, files: TlsFiles, id: NodeId | null): Either<string, Credentials> {
  const authorities = parse(files.ca, "certificate", () => certificatesIn(pem.ca));
  if (E.isLeft(authorities)) return authorities;
  const chain = parse(files.cert, "certificate", () => certificatesIn(pem.cert));
  if (E.isLeft(chain)) return chain;
  const privateKey = parse(files.key, "private key", () => createPrivateKey(neededBlocks("key", pem.key)));
  if (E.isLeft(privateKey)) return privateKey;
  const usable = check(chain.right[0], privateKey.right, files, id);
  if (E.isLeft(usable)) return usable;

  const validity = validityOf(chain.right, authorities.right, files);
  const blocks = {
    ca: neededBlocks("ca", pem.ca),
    cert: neededBlocks("cert", pem.cert),
    key: neededBlocks("key", pem.key),
  };
  try {
    createSecureContext(blocks);
  } catch (error) {
    return E.left(`Cannot use the certificate in ${files.cert}: unsupported key or algorithm (${reasonOf(error)}).`);
  }
  return E.right({ chain: chain.right, authorities: authorities.right, validity, ...blocks });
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
  const issuers = authorities.filter((ca) => chain.some(({ issuer }) => issuer === ca.subject));
  const longestLivedIssuer = periods(issuers, files.ca).toSorted(byEnd).slice(-1);
  return [...periods(chain, files.cert), ...longestLivedIssuer].sort(byEnd)[0];
}

/** Checks that node `id` can authenticate with `certificate`. */
function check(
  certificate: X509Certificate,
  key: KeyObject,
  files: TlsFiles,
  id: NodeId | null,
): Either<string, void> {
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
    const read = E.flatMap(
      readCredentials(this.#files, this.#id),
      (found) => found.cert === this.current.cert ? E.right(found) : notExpired(found, this.#files),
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
    return (["ca", "cert", "key"] as const).every((name) => {
      const pem = readPem(this.#files[name], name);
      return E.isRight(pem) && neededBlocks(name, pem.right) === this.current[name];
    });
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
