// Versions of the stored and wire formats. Older readers can ignore what a minor version adds, and reject an unknown
// major version.
//
// ```text
// header   magic (4) · minor version (2) · major version (2)
// ```
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { Bytes } from "../../core/entry.ts";
import { Reader } from "./reader.ts";
import type { Writer } from "./writer.ts";

export type FormatName = "segment" | "snapshot" | "archive" | "recording" | "handshake";

/** The version of a file format or of the handshake. */
export interface Version {
  /** Incremented for incompatible changes. */
  readonly major: number;
  /** Incremented for additions that older readers can ignore. */
  readonly minor: number;
}

/** A wrong format or an unsupported version. */
export interface FormatError {
  readonly type: "OtherFormat" | "NewerVersion" | "OlderVersion";
  readonly message: string;
}

/** A format and the range of versions that this build supports. */
export interface Format {
  /** The four bytes that identify the format. */
  readonly magic: string;
  /** The version that this build writes. */
  readonly newest: Version;
  /** The oldest version that this build reads. */
  readonly oldest: Version;
}

/** The supported versions of each format. */
export const FORMATS: { readonly [K in FormatName]: Format } = {
  segment: { magic: "RFsg", newest: { major: 1, minor: 0 }, oldest: { major: 1, minor: 0 } },
  snapshot: { magic: "RFsn", newest: { major: 1, minor: 0 }, oldest: { major: 1, minor: 0 } },
  archive: { magic: "RFar", newest: { major: 1, minor: 0 }, oldest: { major: 1, minor: 0 } },
  // 1.1 adds the checksummed minor version and how the previous file ended. 1.2 adds step times and the stop reason.
  // 1.3 adds the messages, options and state of the optional election rules. 1.4 adds two more of these rules.
  // 1.5 adds the flags of messages, and the state of early elections. 1.6 adds the reasons for moves of leadership.
  // 1.7 adds short promises, and `among` in `Resign`. 1.8 adds `hasLongTimeout`. 1.9 marks nodes that check peers,
  // 1.10 those that check every read, and 1.11 those that answer every stale leader.
  recording: { magic: "RFrc", newest: { major: 1, minor: 11 }, oldest: { major: 1, minor: 0 } },
  // 1.1 adds log timestamps, 1.2 client addresses, and 1.3 profiles and discovery probes.
  handshake: { magic: "RFhs", newest: { major: 1, minor: 3 }, oldest: { major: 1, minor: 0 } },
};

/** The header size, in bytes. */
export const FORMAT_HEADER = 8;

/** Writes the header of the newest version of a format. */
export function writeFormat(writer: Writer, name: FormatName, format: Format = FORMATS[name]): void {
  for (let i = 0; i < format.magic.length; i++) writer.u8(format.magic.charCodeAt(i));
  writeVersion(writer, format.newest);
}

/**
 * Reads a header and returns the version in which the rest of the data is written.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import * as E from "fp-ts/lib/Either.js";
 * import { FORMATS, readFormat, writeFormat } from "./version.ts";
 * import { Writer } from "./writer.ts";
 *
 * const writer = new Writer();
 * writeFormat(writer, "recording");
 * assertEquals(readFormat(writer.view(), "recording"), E.right({ major: 1, minor: 11 }));
 *
 * writer.reset();
 * writeFormat(writer, "recording", { ...FORMATS.recording, newest: { major: 2, minor: 0 } });
 * const refused = readFormat(writer.view(), "recording");
 * const message = "Cannot read: recording format 2.0 is newer than 1.x, which this version reads.";
 * assertEquals(refused, E.left({ type: "NewerVersion", message }));
 * ```
 */
export function readFormat(
  bytes: Bytes,
  name: FormatName,
  format: Format = FORMATS[name],
): Either<FormatError, Version> {
  if (!startsWithMagic(bytes, format.magic, FORMAT_HEADER)) return E.left(wrongFormatError(name));
  const version = readVersion(new Reader(bytes, format.magic.length));
  if (version.major > format.newest.major) return tooNewError(name, version, format.newest);
  return isOlder(version, format.oldest) ? tooOldError(name, version, format.oldest) : E.right(version);
}

export function writeVersion(writer: Writer, { major, minor }: Version): void {
  writer.u32(major * 0x1_0000 + minor);
}

export function readVersion(reader: Reader): Version {
  const version = reader.u32();
  return { major: version >>> 16, minor: version & 0xffff };
}

/** Whether `bytes` has at least `size` bytes and starts with `magic`. */
export function startsWithMagic(bytes: Bytes, magic: string, size: number): boolean {
  if (bytes.length < size) return false;
  for (let i = 0; i < magic.length; i++) if (bytes[i] !== magic.charCodeAt(i)) return false;
  return true;
}

export function isOlder(a: Version, b: Version): boolean {
  return a.major < b.major || (a.major === b.major && a.minor < b.minor);
}

/** The error for data that is not in the format `name`. */
export function wrongFormatError(name: FormatName): FormatError {
  return { type: "OtherFormat", message: `Cannot read: this is not a ${name}.` };
}

function tooNewError(name: FormatName, { major, minor }: Version, newest: Version): Either<FormatError, Version> {
  const message =
    `Cannot read: ${name} format ${major}.${minor} is newer than ${newest.major}.x, which this version reads.`;
  return E.left({ type: "NewerVersion", message });
}

function tooOldError(name: FormatName, { major, minor }: Version, oldest: Version): Either<FormatError, Version> {
  const known = `${oldest.major}.${oldest.minor}`;
  const message =
    `Cannot read: ${name} format ${major}.${minor} is older than ${known}, the oldest that this version reads.`;
  return E.left({ type: "OlderVersion", message });
}

// Version negotiation: each side announces which versions of a format it supports, and both use the newest common one.
//
// ```text
// announcement   header in the newest version (8) · the oldest version (4)
// ```

export const ANNOUNCEMENT_BYTES = 12;

/** Writes which versions of `name` this program supports. */
export function writeAnnouncement(writer: Writer, name: FormatName, format: Format = FORMATS[name]): void {
  writeFormat(writer, name, format);
  writeVersion(writer, format.oldest);
}

/** Reads a peer's announcement and returns the newest version that both sides support. */
export function negotiateVersion(
  bytes: Bytes,
  name: FormatName,
  { magic, newest: ours, oldest }: Format = FORMATS[name],
): Either<FormatError, Version> {
  if (!startsWithMagic(bytes, magic, ANNOUNCEMENT_BYTES)) return E.left(wrongFormatError(name));
  const reader = new Reader(bytes, magic.length);
  const theirs = readVersion(reader);
  const theirOldest = readVersion(reader);
  if (isOlder(ours, theirOldest)) {
    return incompatible("NewerVersion", `the peer supports ${name} ${range(theirOldest, theirs)}`, ours);
  }
  if (isOlder(theirs, oldest)) {
    return incompatible("OlderVersion", `the peer supports ${name} ${range(theirOldest, theirs)}`, oldest);
  }
  return E.right(isOlder(theirs, ours) ? theirs : ours);
}

function incompatible(
  type: FormatError["type"],
  theirs: string,
  { major, minor }: Version,
): Either<FormatError, Version> {
  const ours = type === "NewerVersion"
    ? `nothing newer than ${major}.${minor}`
    : `nothing older than ${major}.${minor}`;
  return E.left({ type, message: `Incompatible versions: ${theirs}, and this node supports ${ours}.` });
}

function range(oldest: Version, newest: Version): string {
  const from = `${oldest.major}.${oldest.minor}`;
  const to = `${newest.major}.${newest.minor}`;
  return from === to ? from : `${from} to ${to}`;
}
