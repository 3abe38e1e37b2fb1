/**
 * Reads the DNS names and extended key usages of a DER certificate (RFC 5280).
 *
 * Deno 2.9 has no safe API for names: `checkHost` also accepts the common name, and `subjectAltName` joins names with
 * commas, which a name may contain.
 *
 * @module
 */
import type { Bytes } from "../../../../core/entry.ts";
import { children, type Element, elements, hex } from "./der.ts";

const LATIN = new TextDecoder("latin1");
const SEQUENCE = 0x30;
const EXTENSIONS = 0xa3;
const OBJECT_IDENTIFIER = 0x06;
const OCTET_STRING = 0x04;
const DNS_NAME = 0x82;

/** Object identifiers, as DER in hexadecimal. */
const SUBJECT_ALT_NAME = "551d11";
const EXTENDED_KEY_USAGE = "551d25";
const REQUIRED_USAGES = { serverAuth: "2b06010505070301", clientAuth: "2b06010505070302" };

/** Returns the certificate's DNS names, or an empty list if it is malformed. */
export function dnsNames(certificate: Bytes): readonly string[] {
  return extensionItems(certificate, SUBJECT_ALT_NAME).filter(({ tag }) => tag === DNS_NAME).map(({ content }) =>
    LATIN.decode(content)
  );
}

/** Returns the usages that mutual TLS needs and the certificate excludes. Without the extension, all are allowed. */
export function missingUsages(certificate: Bytes): readonly string[] {
  const usages = extensionItems(certificate, EXTENDED_KEY_USAGE).map(hex);
  if (usages.length === 0) return [];
  return Object.entries(REQUIRED_USAGES).flatMap(([name, oid]) => usages.includes(oid) ? [] : [name]);
}

/** The items of an extension whose value is a sequence. */
function extensionItems(certificate: Bytes, oid: string): readonly Element[] {
  const [whole] = elements(certificate);
  const [body] = children(whole);
  if (whole?.tag !== SEQUENCE || body?.tag !== SEQUENCE) return [];
  const extensions = children(body).filter(({ tag }) => tag === EXTENSIONS).flatMap(children).flatMap(children);
  return extensions.map(children).flatMap(([id, ...rest]) => {
    const value = rest.at(-1);
    if (id?.tag !== OBJECT_IDENTIFIER || hex(id) !== oid || value?.tag !== OCTET_STRING) return [];
    const [list] = children(value);
    return list?.tag === SEQUENCE ? children(list) : [];
  });
}
