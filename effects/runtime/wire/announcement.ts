// Version negotiation: each side announces which versions of a format it supports, and both use the newest common one.
//
// ```text
// announcement   header in the newest version (8) · the oldest version (4)
// ```
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import type { Bytes } from "../../../core/entry.ts";
import { Reader } from "./reader.ts";
import {
  type Format,
  type FormatError,
  type FormatName,
  FORMATS,
  isOlder,
  readVersion,
  startsWithMagic,
  type Version,
  writeFormat,
  writeVersion,
  wrongFormatError,
} from "./version.ts";
import type { Writer } from "./writer.ts";

/** The announcement size, in bytes. */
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
  const [from, to] = [`${oldest.major}.${oldest.minor}`, `${newest.major}.${newest.minor}`];
  return from === to ? from : `${from} to ${to}`;
}
