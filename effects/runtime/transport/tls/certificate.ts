// Verifies peer certificates: their chain, their signatures, and the node id that they name. The TLS library verifies
// chains too (RFC 5280 §6.1), but Deno 2.9 compares only issuer names for certificates that it cannot parse, such as
// X.509 v1. Anyone who knows the CA's name could forge one, so every connection is verified again here.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { constants, verify, X509Certificate } from "node:crypto";
import type { DetailedPeerCertificate, TLSSocket } from "node:tls";
import type { Bytes, NodeId } from "../../../../core/entry.ts";
import { reasonOf } from "../../../base/problem.ts";
import { children, dnsNames, type Element, elements, hex } from "./der.ts";

/**
 * The DNS subject alternative name that the certificate of node `id` must contain.
 *
 * @category Running a node
 */
export function certificateName(id: NodeId): string {
  return `node-${id}.raftfold`;
}

/** The name in a certificate that all members share, for clusters that assign node ids at run time. */
const SHARED_CERTIFICATE_NAME = "member.raftfold";

/** Whether a DER certificate has the name of node `id` or the shared name. Wildcards and the common name do not count. */
export function certifies(certificate: Bytes, id: NodeId): boolean {
  return dnsNames(certificate).some((name) => name === certificateName(id) || name === SHARED_CERTIFICATE_NAME);
}

// ---- Chains ----

/** Bounds the work that a peer can cause: each signature check takes milliseconds. */
const MAX_CHAIN_LENGTH = 8;

/** Verifies the certificate that the peer presented on this connection. */
export function checkPeer(socket: TLSSocket, authorities: readonly X509Certificate[]): Either<string, void> {
  // A resumed session presents no certificate, so it would keep working after its CA was removed.
  if (socket.isSessionReused()) {
    return E.left("the peer resumed a TLS session instead of presenting a certificate");
  }
  try {
    const chain = certificatesOf(socket.getPeerCertificate(true));
    if (chain.length === 0) return E.left("the peer presented no certificate");
    const [{ validFrom, validTo }] = chain;
    const now = new Date();
    if (!isValid(chain[0], now)) return E.left(`the peer's certificate is only valid from ${validFrom} to ${validTo}`);
    // The TLS library's verdict is required too, because it checks key usage.
    if (socket.authorized && chainsTo(authorities, chain, now)) return E.right(undefined);
    return E.left(
      "the peer's certificate is not signed by a trusted CA, has an expired issuer, " +
        "or lacks the serverAuth and clientAuth usages",
    );
  } catch (error) {
    return E.left(`cannot verify the peer's certificate (${reasonOf(error)})`);
  }
}

/** Whether one of `authorities` signed the first certificate of `chain`, directly or through the other certificates. */
export function chainsTo(
  authorities: readonly X509Certificate[],
  chain: readonly X509Certificate[],
  now: Date,
): boolean {
  if (chain.length === 0) return false;
  const [certificate, ...others] = chain;
  if (!isValid(certificate, now)) return false;
  if (authorities.some((authority) => isSignedBy(certificate, authority))) return true;
  const next = others.findIndex((issuer) => issuer.ca && isSignedBy(certificate, issuer));
  return next >= 0 && chainsTo(authorities, [others[next], ...others.toSpliced(next, 1)], now);
}

function isValid({ validFrom, validTo }: X509Certificate, now: Date): boolean {
  return now >= new Date(validFrom) && now <= new Date(validTo);
}

/** The peer's certificate chain, leaf first. A root refers to itself as its issuer. */
function certificatesOf(presented: DetailedPeerCertificate): readonly X509Certificate[] {
  const certificates: X509Certificate[] = [];
  let next: DetailedPeerCertificate | undefined = presented;
  while (next?.raw !== undefined && certificates.length < MAX_CHAIN_LENGTH) {
    certificates.push(new X509Certificate(next.raw));
    next = next.issuerCertificate === next ? undefined : next.issuerCertificate;
  }
  return certificates;
}

// ---- Signatures, including the algorithms that Deno 2.9's `X509Certificate.verify` lacks ----

/** Object identifiers in this module are DER in hexadecimal. */
const RSA_PSS = "2a864886f70d01010a";

/** RFC 5758 §3.2. */
const ECDSA_HASHES: ReadonlyMap<string, string> = new Map([
  ["2a8648ce3d040302", "sha256"],
  ["2a8648ce3d040303", "sha384"],
  ["2a8648ce3d040304", "sha512"],
]);

/** RFC 4055 §2.1. */
const PSS_HASHES: ReadonlyMap<string, string> = new Map([
  ["608648016503040201", "sha256"],
  ["608648016503040202", "sha384"],
  ["608648016503040203", "sha512"],
]);

/** The tags of RSASSA-PSS-params, and the default salt length (RFC 4055 §3.1). */
const PSS = { hashTag: 0xa0, saltTag: 0xa2, defaultSaltLength: 20 };

export function isSignedBy(certificate: X509Certificate, issuer: X509Certificate): boolean {
  if (!certificate.checkIssued(issuer)) return false;
  const key = issuer.publicKey;
  const [whole] = elements(certificate.raw);
  const [body, algorithm, bitString] = children(whole);
  const [id, parameters] = children(algorithm);
  const signed = whole.content.subarray(0, body.end);
  const signature = bitString.content.subarray(1);
  if (hex(id) === RSA_PSS) {
    const { hash, saltLength } = pssParameters(parameters);
    const padding = constants.RSA_PKCS1_PSS_PADDING;
    return hash !== undefined && verify(hash, signed, { key, padding, saltLength }, signature);
  }
  const hash = ECDSA_HASHES.get(hex(id));
  return hash !== undefined && key.asymmetricKeyType === "ec"
    ? verify(hash, signed, key, signature)
    : certificate.verify(key);
}

/** Reads RSASSA-PSS-params. `hash` is undefined for an unsupported algorithm. */
function pssParameters(parameters: Element | undefined): { readonly hash?: string; readonly saltLength: number } {
  const field = (wanted: number): Element | undefined =>
    children(children(parameters).find(({ tag }) => tag === wanted))[0];
  const [hashId] = children(field(PSS.hashTag));
  const salt = field(PSS.saltTag);
  return {
    hash: PSS_HASHES.get(hex(hashId)),
    saltLength: salt === undefined ? PSS.defaultSaltLength : parseInt(hex(salt), 16),
  };
}
