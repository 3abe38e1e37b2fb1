// The header that segment and snapshot files share.
//
// ```text
// file header  format header (see wire/version.ts) · frame of: the version again (4) · fields
// ```
//
// This layout is the same in every version. The version is repeated under the frame's checksum, so that corruption is
// not mistaken for a newer format.
import * as E from "fp-ts/lib/Either.js";
import type { Bytes } from "../../../core/entry.ts";
import { beginFrame, endFrame, frameAt } from "../../wire/frame.ts";
import { Reader } from "../../wire/reader.ts";
import { FORMAT_HEADER, type FormatName, FORMATS, readFormat, type Version, writeFormat } from "../../wire/version.ts";
import type { Writer } from "../../wire/writer.ts";

const VERSION = 4;

/** The result of parsing a file header. */
type FileHeader =
  | { readonly type: "Header"; readonly version: Version; readonly fields: Bytes; readonly next: number }
  | { readonly type: "UnknownVersion"; readonly message: string }
  | { readonly type: "NoHeader" };

const NO_HEADER: FileHeader = { type: "NoHeader" };

/** Writes a file header to an empty `writer`. The callback writes the format's own fields. */
export function writeFileHeader(writer: Writer, format: FormatName, write: (writer: Writer) => void): void {
  const { newest } = FORMATS[format];
  writeFormat(writer, format);
  const at = beginFrame(writer);
  writer.u32(newest.major * 0x1_0000 + newest.minor);
  write(writer);
  endFrame(writer, at);
}

/** Parses the header at the start of `bytes`. */
export function readFileHeader(bytes: Bytes, format: FormatName): FileHeader {
  const frame = frameAt(bytes, FORMAT_HEADER, bytes.length);
  if (frame.type !== "Frame" || frame.payload.length < VERSION) return NO_HEADER;
  const { payload, next } = frame;
  if (new Reader(bytes, FORMAT_HEADER - VERSION).u32() !== new Reader(payload).u32()) return NO_HEADER;
  const version = readFormat(bytes, format);
  if (E.isRight(version)) return { type: "Header", version: version.right, fields: payload.subarray(VERSION), next };
  const { type, message } = version.left;
  return type === "OtherFormat" ? NO_HEADER : { type: "UnknownVersion", message };
}

/** Whether `bytes` begin like a file of this format, however short or corrupt the rest is. */
export function hasMagic(bytes: Bytes, format: FormatName): boolean {
  const { magic } = FORMATS[format];
  return bytes.length > 0 && bytes.subarray(0, magic.length).every((byte, i) => byte === magic.charCodeAt(i));
}

const CHECKSUM_AT = 5;

/** The checksum of the frame that begins at `at`. */
export function frameChecksum(bytes: Bytes, at: number): number {
  return new Reader(bytes, at + CHECKSUM_AT).u32();
}
