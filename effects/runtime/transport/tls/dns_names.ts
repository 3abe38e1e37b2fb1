/**
 * Extracts the DNS subject alternative names from a DER certificate (RFC 5280).
 *
 * Deno 2.9 has no safe API for this: `checkHost` also accepts the common name, and `subjectAltName` joins names with
 * commas, which a name may contain.
 *
 * @module
 */
import type { Bytes } from "../../../../core/entry.ts";
import { type Element, elements } from "./der.ts";

const LATIN = new TextDecoder("latin1");
const SEQUENCE = 0x30;
const EXTENSIONS = 0xa3;
const OBJECT_IDENTIFIER = 0x06;
const OCTET_STRING = 0x04;
const DNS_NAME = 0x82;

/** The DER encoding of OID 2.5.29.17. */
const SUBJECT_ALT_NAME = [0x55, 0x1d, 0x11];

/** Returns the certificate's DNS names, or an empty list if it is malformed. */
export function dnsNames(certificate: Bytes): readonly string[] {
  const [whole] = elements(certificate);
  if (whole?.tag !== SEQUENCE) return [];
  const [body] = elements(whole.content);
  if (body?.tag !== SEQUENCE) return [];
  return elements(body.content)
    .filter(({ tag }) => tag === EXTENSIONS)
    .flatMap(({ content }) => elements(content))
    .flatMap(({ content }) => elements(content))
    .flatMap(({ content }) => namesOf(elements(content)));
}

function namesOf(extension: readonly Element[]): readonly string[] {
  const [id] = extension;
  const value = extension[extension.length - 1];
  if (id?.tag !== OBJECT_IDENTIFIER || value.tag !== OCTET_STRING) return [];
  if (id.content.length !== 3 || SUBJECT_ALT_NAME.some((byte, i) => byte !== id.content[i])) return [];
  const [names] = elements(value.content);
  if (names?.tag !== SEQUENCE) return [];
  return elements(names.content)
    .filter(({ tag }) => tag === DNS_NAME)
    .map(({ content }) => LATIN.decode(content));
}
