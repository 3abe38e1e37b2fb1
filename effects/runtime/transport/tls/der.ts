// Reads the DNS names and extended key usages of a certificate (RFC 5280), with a minimal parser for DER, its binary
// encoding (X.690 §10).
//
// Deno 2.9 has no safe API for names: `checkHost` also accepts the common name, and `subjectAltName` joins names with
// commas, which a name may contain.
import { Buffer } from "node:buffer";
import type { Bytes } from "../../../../core/entry.ts";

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
  const names = extensionItems(certificate, SUBJECT_ALT_NAME).filter(({ tag }) => tag === DNS_NAME);
  return names.map(({ content }) => LATIN.decode(content));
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

/** A tag-length-value element. */
export interface Element {
  readonly tag: number;
  readonly content: Bytes;
  /** The offset just past the element in the parsed bytes. */
  readonly end: number;
}

/** Parses consecutive elements. Returns an empty list if any is malformed or truncated. */
export function elements(bytes: Bytes): readonly Element[] {
  const found: Element[] = [];
  for (let at = 0; at < bytes.length;) {
    const tag = bytes[at];
    // A length below 128 is this byte itself. Otherwise, its low bits count the bytes of the length, which follow.
    const short = bytes[at + 1];
    const lengthBytes = short > 128 ? short - 128 : 0;
    if (short === undefined || short === 128 || lengthBytes > 3) return [];
    let length = lengthBytes === 0 ? short : 0;
    for (let i = 0; i < lengthBytes; i++) length = length * 256 + (bytes[at + 2 + i] ?? 0);
    const begin = at + 2 + lengthBytes;
    if (begin + length > bytes.length) return [];
    found.push({ tag, content: bytes.subarray(begin, begin + length), end: begin + length });
    at = begin + length;
  }
  return found;
}

export function children(element: Element | undefined): readonly Element[] {
  return element === undefined ? [] : elements(element.content);
}

export function hex(element: Element | undefined): string {
  return Buffer.from(element?.content ?? []).toString("hex");
}
