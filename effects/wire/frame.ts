// Checksummed framing for connections and files.
//
// ```text
// frame   length (4) · check of the length (1) · CRC-32 of the payload (4) · payload
// ```
//
// The length has its own CRC-8, which detects up to three flipped bits. Without it, a corrupt length would look like an
// incomplete frame: a connection would wait forever, and a file would seem torn. An all-zero header is invalid, which
// marks the unwritten part of a preallocated file.
import type { Bytes } from "../../core/entry.ts";
import { checksum } from "./checksum.ts";
import type { Writer } from "./writer.ts";

/** The number of bytes before the payload. */
export const FRAME_HEADER = 9;

const LENGTH_CHECK_OFFSET = 4;
const CRC_AT = 5;
const BLANK_HEADER = new Uint8Array(FRAME_HEADER);

/** Why a frame is invalid. */
export type FrameError =
  | { readonly type: "BadHeader"; readonly message: string }
  | { readonly type: "TooLarge"; readonly length: number; readonly message: string }
  | { readonly type: "BadChecksum"; readonly message: string };

/** The result of parsing at an offset: a frame and the offset after it, an incomplete frame, or an error. */
export type FrameAt =
  | { readonly type: "Frame"; readonly payload: Bytes; readonly next: number }
  | { readonly type: "CutShort" }
  | FrameError;

/**
 * Starts a frame and returns its offset for `endFrame`. Everything written in between is the payload.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { beginFrame, endFrame, frameAt } from "./frame.ts";
 * import { Writer } from "./writer.ts";
 *
 * const writer = new Writer();
 * const at = beginFrame(writer);
 * writer.string("hello");
 * endFrame(writer, at);
 * const frame = frameAt(writer.view(), 0, 100);
 * assertEquals(frame.type === "Frame" && frame.payload.length, 6);
 * ```
 */
export function beginFrame(writer: Writer): number {
  const at = writer.length;
  writer.raw(BLANK_HEADER);
  return at;
}

/** Fills in the length and checksums of the frame that starts at `at`. */
export function endFrame(writer: Writer, at: number): void {
  const begin = at + FRAME_HEADER;
  const length = writer.length - begin;
  writer.setU32(at, length);
  writer.setU8(at + LENGTH_CHECK_OFFSET, lengthCheck(length));
  writer.setU32(at + CRC_AT, writer.checksum(begin));
}

/** Parses the frame at offset `at`, rejecting payloads over `maximum` bytes. The payload is a view of `bytes`. */
export function frameAt(bytes: Bytes, at: number, maximum: number): FrameAt {
  if (bytes.length - at < FRAME_HEADER) return CUT_SHORT;
  const length = u32(bytes, at);
  const error = headerError(length, bytes[at + LENGTH_CHECK_OFFSET], maximum);
  if (error !== null) return error;
  const begin = at + FRAME_HEADER;
  const next = begin + length;
  if (next > bytes.length) return CUT_SHORT;
  if (checksum(bytes, begin, next) !== u32(bytes, at + CRC_AT)) return BAD_CHECKSUM;
  return { type: "Frame", payload: new Uint8Array(bytes.buffer, bytes.byteOffset + begin, length), next };
}

/** Validates a frame header and returns its payload length. */
export function announcedLength(header: Bytes, maximum: number): number | FrameError {
  const length = u32(header, 0);
  return headerError(length, header[LENGTH_CHECK_OFFSET], maximum) ?? length;
}

const CUT_SHORT: FrameAt = { type: "CutShort" };

const BAD_HEADER: FrameError = {
  type: "BadHeader",
  message: "Cannot read a frame: its header is corrupt or missing.",
};

const BAD_CHECKSUM: FrameError = {
  type: "BadChecksum",
  message: "Cannot read a frame: its payload is corrupt.",
};

function headerError(length: number, check: number, maximum: number): FrameError | null {
  if (check !== lengthCheck(length)) return BAD_HEADER;
  if (length <= maximum) return null;
  return { type: "TooLarge", length, message: `Cannot read a frame: ${length} bytes exceed the limit of ${maximum}.` };
}

function u32(bytes: Bytes, at: number): number {
  return (bytes[at] | (bytes[at + 1] << 8) | (bytes[at + 2] << 16) | (bytes[at + 3] << 24)) >>> 0;
}

// CRC-8 of the four bytes of `length`, with the polynomial and the final mask of ITU-T I.432.1.
function lengthCheck(length: number): number {
  let crc = CRC8[length & 255];
  crc = CRC8[crc ^ ((length >>> 8) & 255)];
  crc = CRC8[crc ^ ((length >>> 16) & 255)];
  return CRC8[crc ^ (length >>> 24)] ^ 0x55;
}

const CRC8 = Uint8Array.from({ length: 256 }, (_, byte) => {
  let crc = byte;
  for (let bit = 0; bit < 8; bit++) crc = (crc & 128) === 0 ? crc << 1 : (crc << 1) ^ 0x107;
  return crc;
});
