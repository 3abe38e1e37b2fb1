// Generates test certificates with a minimal X.509 encoder (RFC 5280).
import { Buffer } from "node:buffer";
import { constants, createPublicKey, generateKeyPairSync, type KeyObject, randomBytes, sign } from "node:crypto";

/** A certificate authority. */
export interface Authority {
  /** Its certificate, in PEM form. */
  readonly pem: string;
  readonly name: string;
  readonly key: KeyObject;
}

/** A certificate with its key. */
export interface Certificate {
  /** The certificate, in PEM form. */
  readonly cert: string;
  /** The private key, in PEM form. */
  readonly key: string;
}

export interface CertificateOptions {
  /** The expiry, as an ASN.1 GeneralizedTime. */
  readonly notAfter?: string;
  /** Default: the first DNS name. */
  readonly subject?: string;
  /** Marks the certificate as X.509 v1, which some parsers reject. */
  readonly isVersion1?: boolean;
  readonly isServerOnly?: boolean;
  /** The PSS salt length, if the CA has an RSA key. Default: 32. */
  readonly saltLength?: number;
}

const FROM = "20200101000000Z";
const TO = "20491231235959Z";

/** Creates a root CA, or an intermediate signed by `by`. */
export function makeAuthority(name: string, by?: Authority, curve = "P-256"): Authority {
  const key = newKey(curve);
  const extensions = [
    extension("2.5.29.19", sequence(boolean(true)), true),
    extension("2.5.29.15", bits(0x06, 1), true),
  ];
  return {
    name,
    key,
    pem: signed({
      subject: name,
      issuer: by?.name ?? name,
      to: TO,
      subjectKey: key,
      issuerKey: by?.key ?? key,
      extensions,
    }),
  };
}

/** Creates a leaf certificate for the DNS names. */
export function makeCertificate(
  by: Authority,
  names: readonly string[],
  options: CertificateOptions = {},
): Certificate {
  const key = newKey();
  const alternatives = sequence(...names.map((name) => tlv(0x82, Buffer.from(name))));
  const usages = sequence(oid("1.3.6.1.5.5.7.3.1"), ...options.isServerOnly ? [] : [oid("1.3.6.1.5.5.7.3.2")]);
  const cert = signed({
    subject: options.subject ?? names[0],
    issuer: by.name,
    to: options.notAfter ?? TO,
    subjectKey: key,
    issuerKey: by.key,
    saltLength: options.saltLength,
    isVersion1: options.isVersion1,
    extensions: [extension("2.5.29.17", alternatives), extension("2.5.29.37", usages)],
  });
  return { cert, key: key.export({ type: "pkcs8", format: "pem" }).toString() };
}

interface Content {
  readonly saltLength?: number;
  readonly subject: string;
  readonly issuer: string;
  readonly to: string;
  readonly subjectKey: KeyObject;
  readonly issuerKey: KeyObject;
  readonly extensions: readonly Buffer[];
  readonly isVersion1?: boolean;
}

function signed(
  { subject, issuer, to, subjectKey, issuerKey, extensions, isVersion1 = false, saltLength = 32 }: Content,
): string {
  const isLong = issuerKey.asymmetricKeyDetails?.namedCurve === "secp521r1";
  const [algorithmId, hash] = isLong ? ["1.2.840.10045.4.3.4", "sha512"] : ["1.2.840.10045.4.3.2", "sha256"];
  const isRsa = issuerKey.asymmetricKeyType === "rsa";
  const algorithm = isRsa ? pssAlgorithm(saltLength) : sequence(oid(algorithmId));
  const signer = isRsa ? { key: issuerKey, padding: constants.RSA_PKCS1_PSS_PADDING, saltLength } : issuerKey;
  const body = sequence(
    ...(isVersion1 ? [] : [tlv(0xa0, tlv(0x02, Buffer.from([2])))]),
    tlv(0x02, Buffer.concat([Buffer.from([1]), randomBytes(8)])),
    algorithm,
    commonName(issuer),
    sequence(tlv(0x18, Buffer.from(FROM)), tlv(0x18, Buffer.from(to))),
    commonName(subject),
    createPublicKey(subjectKey).export({ type: "spki", format: "der" }),
    tlv(0xa3, sequence(...extensions)),
  );
  const signature = tlv(0x03, Buffer.concat([Buffer.from([0]), sign(hash, body, signer)]));
  const base64 = sequence(body, algorithm, signature).toString("base64").replace(/.{64}/g, "$&\n");
  return `-----BEGIN CERTIFICATE-----\n${base64}\n-----END CERTIFICATE-----\n`;
}

function pssAlgorithm(saltLength: number): Buffer {
  const sha256 = sequence(oid("2.16.840.1.101.3.4.2.1"), tlv(0x05, Buffer.alloc(0)));
  const mask = sequence(oid("1.2.840.113549.1.1.8"), sha256);
  const salt = tlv(0x02, Buffer.from([saltLength]));
  return sequence(oid("1.2.840.113549.1.1.10"), sequence(tlv(0xa0, sha256), tlv(0xa1, mask), tlv(0xa2, salt)));
}

function newKey(namedCurve = "P-256"): KeyObject {
  if (namedCurve === "RSA") return generateKeyPairSync("rsa", { modulusLength: 2_048 }).privateKey;
  return generateKeyPairSync("ec", { namedCurve }).privateKey;
}

function commonName(name: string): Buffer {
  return sequence(tlv(0x31, sequence(oid("2.5.4.3"), tlv(0x0c, Buffer.from(name)))));
}

function extension(id: string, value: Buffer, critical = false): Buffer {
  return sequence(oid(id), ...(critical ? [boolean(true)] : []), tlv(0x04, value));
}

function boolean(value: boolean): Buffer {
  return tlv(0x01, Buffer.from([value ? 0xff : 0]));
}

function bits(value: number, unused: number): Buffer {
  return tlv(0x03, Buffer.from([unused, value]));
}

function sequence(...parts: readonly Uint8Array[]): Buffer {
  return tlv(0x30, Buffer.concat(parts));
}

function oid(text: string): Buffer {
  const [first, second, ...rest] = text.split(".").map(Number);
  return tlv(0x06, Buffer.from([first * 40 + second, ...rest.flatMap(base128)]));
}

function base128(value: number): number[] {
  const bytes = [value & 127];
  for (let more = value >> 7; more > 0; more >>= 7) bytes.unshift((more & 127) | 128);
  return bytes;
}

function tlv(tag: number, value: Uint8Array): Buffer {
  const { length } = value;
  const size = length < 128 ? [length] : length < 256 ? [0x81, length] : [0x82, length >> 8, length & 255];
  return Buffer.concat([Buffer.from([tag, ...size]), value]);
}
