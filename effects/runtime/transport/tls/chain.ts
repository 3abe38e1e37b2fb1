/**
 * Verifies that a peer's certificate chains to one of the cluster's CAs (RFC 5280 §6.1).
 *
 * The TLS library does so too, but Deno 2.9 compares only issuer names for certificates that it cannot parse, such as
 * X.509 v1. Anyone who knows the CA's name could forge one, so every connection is verified again here.
 *
 * @module
 */
import { X509Certificate } from "node:crypto";
import type { DetailedPeerCertificate, TLSSocket } from "node:tls";
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { reasonOf } from "../../problem.ts";
import { isSignedBy } from "./signature.ts";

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
      "the peer's certificate is not signed by a trusted CA, or lacks the serverAuth and clientAuth usages",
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
