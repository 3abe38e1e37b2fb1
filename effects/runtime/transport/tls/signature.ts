/**
 * Verifies certificate signatures, including the algorithms that Deno 2.9's `X509Certificate.verify` lacks.
 *
 * @module
 */
import { constants, verify, type X509Certificate } from "node:crypto";
import { children, type Element, elements, hex } from "./der.ts";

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
    const field = (wanted: number): Element | undefined =>
      children(children(parameters).find(({ tag }) => tag === wanted))[0];
    const hash = PSS_HASHES.get(hex(children(field(PSS.hashTag))[0]));
    const salt = field(PSS.saltTag);
    const saltLength = salt === undefined ? PSS.defaultSaltLength : parseInt(hex(salt), 16);
    const padding = constants.RSA_PKCS1_PSS_PADDING;
    return hash !== undefined && verify(hash, signed, { key, padding, saltLength }, signature);
  }
  const hash = ECDSA_HASHES.get(hex(id));
  return hash !== undefined && key.asymmetricKeyType === "ec"
    ? verify(hash, signed, key, signature)
    : certificate.verify(key);
}
