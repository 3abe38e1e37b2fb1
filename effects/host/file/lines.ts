// The format of the file storage. Each write is one line of JSON, which begins with the CRC-32 of its remaining bytes:
//
//   {"lineCrc32":"0123abcd","type":"Persist","hardState":…}
//
// The checksum covers the bytes between its comma and the line break. Lines without one are valid too, because the
// example of 0.12.0 and earlier writes them, and users have copied it. Those copies ignore the field.
//
// The field `storageIds` of the hard state grows with the cluster, so it and the later ones move to the end of the
// line. torn_line.ts needs the other fields near the ends.
//
// A write counts once all of its JSON is stored, which makes it atomic. A new file is one empty line, so that a file without
// any line is known to be damaged.
import { Buffer } from "node:buffer";
import type { Bytes } from "../../../core/entry.ts";
import { parseJson } from "../../base/parse_json.ts";
import { isObject } from "../../json/struct.ts";
import { checksum } from "../../wire/checksum.ts";
import type { HostWrite } from "../storage/storage.ts";

const BYTE_ORDER_MARK = [0xef, 0xbb, 0xbf];
const WHITESPACE = new TextEncoder().encode("\r \t");
export const NEWLINE = 0x0a;
export const LINE_BREAK: Bytes = Uint8Array.of(NEWLINE);

const FIELD = "lineCrc32";
export const BEFORE_DIGITS: string = `{"${FIELD}":"`;
const DIGIT_COUNT = 8;
const AFTER_DIGITS = '",';
const PREFIX_BYTES = BEFORE_DIGITS.length + DIGIT_COUNT + AFTER_DIGITS.length;

/** A line is parsed as one string, and V8 has no longer ones. */
export const MAX_LINE_BYTES: number = 2 ** 29 - 24;

const DECODER = new TextDecoder("utf-8", { fatal: true });

/** The line of a write, with its line break. */
export function encodeLine(write: HostWrite): Bytes {
  const json = JSON.stringify(withIdsLast(write));
  // The prefix replaces the opening brace of the JSON.
  const length = PREFIX_BYTES - 1 + Buffer.byteLength(json);
  if (length > MAX_LINE_BYTES) {
    throw new RangeError(`A write must have at most ${MAX_LINE_BYTES} bytes as JSON, got ${length}. Reduce the state.`);
  }
  const line = Buffer.allocUnsafe(length + 1);
  line.write(json, PREFIX_BYTES - 1);
  line.write(BEFORE_DIGITS + checksumDigits(line, length) + AFTER_DIGITS, 0);
  line[length] = NEWLINE;
  return line;
}

function withIdsLast(write: HostWrite): object {
  if (write.hardState?.storageIds === undefined) return write;
  const { keepsFields, keepsValues, marks, storageIds, ...hardState } = write.hardState;
  return { ...write, hardState, storageIds, keepsValues, keepsFields, marks };
}

function withIdsInHardState(
  { keepsFields, keepsValues, marks, storageIds, ...write }: Readonly<Record<string, unknown>>,
): object {
  if (storageIds === undefined) return write;
  const later = {
    ...keepsValues !== undefined && { keepsValues },
    ...keepsFields !== undefined && { keepsFields },
    ...marks !== undefined && { marks },
  };
  return { ...write, hardState: { ...Object(write.hardState), storageIds, ...later } };
}

/** The length of the byte order mark that an editor has put before a line, or 0. */
export function markLength(line: Bytes): number {
  return BYTE_ORDER_MARK.every((byte, i) => line[i] === byte) ? BYTE_ORDER_MARK.length : 0;
}

/** Removes a byte order mark and trailing whitespace, as of CRLF, which the checksum does not cover. */
export function trimLine(line: Bytes): Bytes {
  return line.subarray(markLength(line), line.findLastIndex((byte) => !WHITESPACE.includes(byte)) + 1);
}

export function decodeLine(line: Bytes): { readonly write: object } | { readonly problem: string } {
  let json: unknown;
  try {
    json = parseJson(DECODER.decode(line));
  } catch {
    return { problem: "is not JSON" }; // the parser's message would quote the stored data
  }
  if (!isObject(json)) return { problem: "is not a write" };
  const { [FIELD]: digits, ...write } = json;
  // Right digits without the field mean that the field's name is damaged. A line without a checksum has neither.
  if ((digits !== undefined) !== hasRightChecksum(line)) return { problem: "has a wrong checksum" };
  return { write: withIdsInHardState(write) };
}

function hasRightChecksum(line: Bytes): boolean {
  if (line.length <= PREFIX_BYTES) return false;
  const digits = line.subarray(BEFORE_DIGITS.length, BEFORE_DIGITS.length + DIGIT_COUNT);
  return String.fromCharCode(...digits) === checksumDigits(line, line.length);
}

function checksumDigits(line: Bytes, end: number): string {
  return checksum(line, PREFIX_BYTES, end).toString(16).padStart(DIGIT_COUNT, "0");
}
