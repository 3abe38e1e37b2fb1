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
  return new ContentsReader(file, path, trace).read();
}

class ContentsReader {
  readonly #file: DiskFile;
  readonly #path: string;
  readonly #trace: WriteTrace;
  readonly #size: number;
  readonly #writes: unknown[] = [];
  readonly #missingBreaks: number[] = [];
  /** The offset after the last intact line, and the number of the next line. */
  #end = 0;
  #lineNumber = 1;

  constructor(file: DiskFile, path: string, trace: WriteTrace) {
    this.#file = file;
    this.#path = path;
    this.#trace = trace;
    this.#size = file.size();
  }

  read(): Contents {
    this.#readLines();
    const torn = this.#readUnterminatedWrites();
    const end = this.#end;
    if (containsWrite(torn)) throw this.#damaged(`line ${this.#lineNumber} has other bytes before a write`, end);
    if (end === 0) throw this.#damaged("it has no complete line", 0);
    const isBlank = this.#writes.length === 0 && trimLine(torn).length === 0;
    if (isBlank && this.#trace.isSet) throw emptied(this.#path);
    const warning = torn.includes(0) ? describeZeros(this.#path, this.#lineNumber, this.#size - end) : null;
    return { writes: this.#writes, end, missingBreaks: this.#missingBreaks, warning };
  }

  /** Reads the lines that end with a line break, except for a last one that an interrupted append has torn. */
  #readLines(): void {
    for (const { line, next } of linesOf(this.#file)) {
      if (line === null) throw this.#damaged(`line ${this.#lineNumber} is too long`, this.#end);
      const trimmed = trimLine(line);
      const decoded = trimmed.length === 0 ? null : decodeLine(trimmed);
      if (decoded !== null && "problem" in decoded) {
        if (next === this.#size && isTornAppend(line, this.#end)) return;
        const intactBytes = this.#end + (leadingWrite(line)?.length ?? 0);
        throw this.#damaged(`line ${this.#lineNumber} ${decoded.problem}`, intactBytes);
      }
      if (decoded !== null) this.#writes.push(decoded.write);
      this.#end = next;
      this.#lineNumber++;
    }
  }

  /** Reads whole writes that have lost only their line break. Returns the bytes after them. */
  #readUnterminatedWrites(): Buffer {
    let rest = readRange(this.#file, this.#end, Math.min(this.#size, this.#end + MAX_LINE_BYTES));
    for (let found = leadingWrite(rest); found !== null; found = leadingWrite(rest)) {
      const breakAt = this.#end + found.length;
      // The line break replaces the next byte, which must not be the first one of another write.
      if (leadingWrite(rest.subarray(found.length)) !== null) {
        throw this.#damaged(`line ${this.#lineNumber} has two writes without a line break between them`, breakAt);
      }
      this.#writes.push(found.write);
      this.#missingBreaks.push(breakAt);
      this.#end = breakAt + 1;
      rest = rest.subarray(found.length + 1);
    }
    return rest;
  }

  #damaged(problem: string, intactBytes: number): Error {
    // The advice for a sole voter then leaves a blank file, which the next start must accept.
    const hasOnlyBlankLines = this.#writes.length === 0 && intactBytes > 0 && intactBytes === this.#end;
    if (hasOnlyBlankLines) this.#trace.clear();
    return new Error(`${this.#path} is damaged: ${problem}. ${adviceFor(intactBytes, this.#size)}`);
  }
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
