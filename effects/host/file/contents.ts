// Reads the file at a start, and decides what to keep. A whole write is never dropped, because it may be a vote that the
// node has sent. Only what an interrupted append can leave is dropped, and any other damage is refused.
import { Buffer } from "node:buffer";
import type { DiskFile } from "../../base/disk/disk.ts";
import { decodeLine, MAX_LINE_BYTES, NEWLINE, trimLine } from "./lines.ts";
import { containsWrite, isTornAppend, leadingWrite } from "./torn_line.ts";
import type { WriteTrace } from "./write_trace.ts";

const READ_CHUNK_BYTES = 2 ** 20;

export interface Contents {
  readonly writes: readonly unknown[];
  /** The offset after the last line break. Any further bytes are a torn write, on which no message depends. */
  readonly end: number;
  /** The offsets that should have a line break, but do not. */
  readonly missingBreaks: readonly number[];
  readonly warning: string | null;
}

/** Reads all lines, one at a time, so that the file may be longer than a string. Throws if it is damaged. */
export function readContents(file: DiskFile, path: string, trace: WriteTrace): Contents {
  const size = file.size();
  const writes: unknown[] = [];
  let end = 0;
  let lineNumber = 1;
  const damaged = (problem: string, intactBytes: number): Error => {
    // The advice for a sole voter then leaves a blank file, which the next start must accept.
    if (writes.length === 0 && intactBytes > 0 && intactBytes === end) trace.clear();
    return new Error(`${path} is damaged: ${problem}. ${adviceFor(intactBytes, size)}`);
  };

  for (const { line, next } of linesOf(file)) {
    if (line === null) throw damaged(`line ${lineNumber} is too long`, end);
    const trimmed = trimLine(line);
    if (trimmed.length > 0) {
      const decoded = decodeLine(trimmed);
      if ("write" in decoded) writes.push(decoded.write);
      else if (next === size && isTornAppend(line, end)) break;
      else throw damaged(`line ${lineNumber} ${decoded.problem}`, end + (leadingWrite(line)?.length ?? 0));
    }
    end = next;
    lineNumber++;
  }

  const missingBreaks: number[] = [];
  let rest = readRange(file, end, Math.min(size, end + MAX_LINE_BYTES));
  for (let found = leadingWrite(rest); found !== null; found = leadingWrite(rest)) {
    // The line break replaces the next byte, which must not be the first one of another write.
    if (leadingWrite(rest.subarray(found.length)) !== null) {
      throw damaged(`line ${lineNumber} has two writes without a line break between them`, end + found.length);
    }
    writes.push(found.write);
    missingBreaks.push(end + found.length);
    end += found.length + 1;
    rest = rest.subarray(found.length + 1);
  }
  if (containsWrite(rest)) throw damaged(`line ${lineNumber} has other bytes before a write`, end);
  if (end === 0) throw damaged("it has no complete line", 0);
  if (trace.isSet && writes.length === 0 && trimLine(rest).length === 0) throw emptied(path);
  return { writes, end, missingBreaks, warning: rest.includes(0) ? describeZeros(path, lineNumber, size - end) : null };
}

function emptied(path: string): Error {
  return new Error(
    `${path} was emptied after it had stored writes, so this node has forgotten its votes and data. ` +
      "Replace this node by one with a new id. Only a sole voter may instead use a backup of the file, " +
      "or start without its data: delete the file, and pass isNew.",
  );
}

function adviceFor(intactBytes: number, size: number): string {
  const forSoleVoter = intactBytes === 0
    ? "A sole voter needs a backup of the file, because cutting it before the damage would leave nothing."
    : `Only a sole voter may instead save a copy, and cut the file to ${intactBytes} bytes, with truncate -s ` +
      `${intactBytes}. That loses the writes in its last ` +
      `${size - intactBytes} bytes, which may have been acknowledged.`;
  const exception = size === 0
    ? "If this node has never run, just delete the empty file, and pass isNew."
    : "If you have edited the file, try undoing that first.";
  return `Replace this node by one with a new id. ${forSoleVoter} ${exception}`;
}

function describeZeros(path: string, lineNumber: number, droppedBytes: number): string {
  return `Dropped the last ${droppedBytes} bytes of ${path}, at line ${lineNumber}, because they contain zeros. ` +
    "A power failure leaves those in a write that was never acknowledged. If the machine has not crashed, " +
    "the disk has lost data: check it, and replace this node by one with a new id.";
}

/** Yields each line without its line break, or null if it is too long, and the offset of the next line. */
function* linesOf(file: DiskFile): Generator<{ readonly line: Buffer | null; readonly next: number }> {
  const size = file.size();
  const buffer = Buffer.allocUnsafe(Math.min(size, READ_CHUNK_BYTES));
  let start = 0;
  for (let offset = 0; offset < size; offset += buffer.length) {
    const chunk = buffer.subarray(0, file.read(buffer, offset));
    for (let at = chunk.indexOf(NEWLINE); at >= 0; at = chunk.indexOf(NEWLINE, at + 1)) {
      const end = offset + at;
      const next = end + 1;
      if (end - start > MAX_LINE_BYTES) yield { line: null, next };
      else yield { line: start >= offset ? chunk.subarray(start - offset, at) : readRange(file, start, end), next };
      start = next;
    }
  }
}

function readRange(file: DiskFile, from: number, to: number): Buffer {
  const bytes = Buffer.allocUnsafe(to - from);
  return bytes.subarray(0, file.read(bytes, from));
}
