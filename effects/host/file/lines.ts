// The format of the file storage. Each write is one line of JSON, which begins with the CRC-32 of its remaining bytes:
//
//   {"lineCrc32":"0123abcd","type":"Persist","hardState":…}
//
// The checksum covers the bytes between its comma and the line break. Lines without one are valid too, because the
// example of 0.12.0 and earlier writes them, and users have copied it. Those copies ignore the field.
//
// A write counts once its line break is stored, which makes it atomic. A new file is one empty line, so that a file without
// any line is known to be damaged.
import { Buffer } from "node:buffer";
import type { Bytes } from "../../../core/entry.ts";
import { isObject } from "../../json/struct.ts";
import type { DiskFile } from "../../runtime/disk/disk.ts";
import { checksum } from "../../runtime/wire/checksum.ts";
import type { HostWrite } from "../storage/storage.ts";

const NEWLINE = 0x0a;
export const LINE_BREAK: Bytes = Uint8Array.of(NEWLINE);

const FIELD = "lineCrc32";
const BEFORE_DIGITS = `{"${FIELD}":"`;
const DIGIT_COUNT = 8;
const AFTER_DIGITS = '",';
const PREFIX_BYTES = BEFORE_DIGITS.length + DIGIT_COUNT + AFTER_DIGITS.length;

/** A line is parsed as one string, and V8 has no longer ones. */
const MAX_LINE_BYTES = 2 ** 29 - 24;
const READ_CHUNK_BYTES = 2 ** 20;

const DECODER = new TextDecoder("utf-8", { fatal: true });

/** The line of a write, with its line break. */
export function encodeLine(write: HostWrite): Bytes {
  const json = JSON.stringify(write);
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

export interface Contents {
  readonly writes: readonly unknown[];
  /** The offset after the last line. Any further bytes are a torn write, on which no message depends. */
  readonly end: number;
  /** Whether the byte before `end` should be a line break, but is not. */
  readonly hasDamagedLineBreak: boolean;
}

/** Reads all lines, one at a time, so that the file may be longer than a string. Throws if it is damaged. */
export function readLines(file: DiskFile, path: string): Contents {
  const writes: unknown[] = [];
  let end = 0;
  let lineNumber = 0;
  const damaged = (problem: string): Error =>
    new Error(`${path} is damaged: ${problem}. Replace this node by one with a new id.`);

  for (const { line, next } of linesOf(file)) {
    lineNumber++;
    end = next;
    if (line?.length === 0) continue;
    const decoded = line === null ? { problem: "is too long" } : decodeLine(line);
    // This includes the last line, because it may be a vote that the node has already sent.
    if ("problem" in decoded) throw damaged(`line ${lineNumber} ${decoded.problem}`);
    writes.push(decoded.write);
  }

  // A torn write is never longer than its line. So a verified write and one more byte may have been acknowledged.
  const size = file.size();
  const rest = size > end ? readRange(file, end, size - 1) : null;
  const last = rest !== null && hasRightChecksum(rest) ? decodeLine(rest) : null;
  if (last !== null && "write" in last) {
    return { writes: [...writes, last.write], end: size, hasDamagedLineBreak: true };
  }
  if (end === 0) throw damaged("it has no complete line");
  return { writes, end, hasDamagedLineBreak: false };
}

/** Yields each line without its line break, or null if it is too long, and the offset of the next line. */
function* linesOf(file: DiskFile): Generator<{ readonly line: Bytes | null; readonly next: number }> {
  const size = file.size();
  const buffer = Buffer.allocUnsafe(Math.min(size, READ_CHUNK_BYTES));
  let start = 0;
  for (let offset = 0; offset < size; offset += buffer.length) {
    const chunk = buffer.subarray(0, file.read(buffer, offset));
    for (let at = chunk.indexOf(NEWLINE); at >= 0; at = chunk.indexOf(NEWLINE, at + 1)) {
      const line = start >= offset ? chunk.subarray(start - offset, at) : readRange(file, start, offset + at);
      start = offset + at + 1;
      yield { line, next: start };
    }
  }
}

/** Returns null if the range is too long for a line. */
function readRange(file: DiskFile, from: number, to: number): Bytes | null {
  if (to - from > MAX_LINE_BYTES) return null;
  const bytes = new Uint8Array(to - from);
  return bytes.subarray(0, file.read(bytes, from));
}

function decodeLine(line: Bytes): { readonly write: unknown } | { readonly problem: string } {
  let json: unknown;
  try {
    json = JSON.parse(DECODER.decode(line));
  } catch {
    return { problem: "is not JSON" }; // the parser's message would quote the stored data
  }
  if (!isObject(json)) return { problem: "is not a write" };
  const { [FIELD]: digits, ...write } = json;
  // Right digits without the field mean that the field's name is damaged. A line without a checksum has neither.
  return (digits !== undefined) === hasRightChecksum(line) ? { write } : { problem: "has a wrong checksum" };
}

function hasRightChecksum(line: Bytes): boolean {
  if (line.length <= PREFIX_BYTES) return false;
  const digits = line.subarray(BEFORE_DIGITS.length, BEFORE_DIGITS.length + DIGIT_COUNT);
  return String.fromCharCode(...digits) === checksumDigits(line, line.length);
}

function checksumDigits(line: Bytes, end: number): string {
  return checksum(line, PREFIX_BYTES, end).toString(16).padStart(DIGIT_COUNT, "0");
}
