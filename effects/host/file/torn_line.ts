// Examines bytes that are not a valid line: do they hold a whole write, and can a power failure have left them?
//
// A power failure can tear only the last append, which was never acknowledged and may be dropped. It leaves whole sectors of
// zeros. But a failing disk can zero a sector too, and if that sector held a line break, two lines look like one. Dropping
// that line would lose an acknowledged write.
//
// Every line has its fields in the same order, so the position of a field's name shows where a line began or ended:
//
//   one line:  {… "hardState":… "entries":[… 0000000 …],"snapshot"…}
//   two lines: {… "hardState":… "entries":[… 0000000 … "entries":[…],"snapshot"…}
//
// In the second case, `"entries":` stands far from the start, so the zeros hide the start of another line. The names cannot
// occur in a command, because JSON escapes its quotes. These verdicts are part of the file's format, and must not change.
import type { Buffer } from "node:buffer";
import type { Bytes } from "../../../core/entry.ts";
import { BEFORE_DIGITS, decodeLine, markLength } from "./lines.ts";

/** A disk stores each sector completely or not at all. Larger sectors and blocks are multiples of this. */
const SECTOR_BYTES = 512;

/** A line without a snapshot has these strings only among its first bytes. */
const LINE_START = { fields: ['"hardState":', '"entries":'], maxBytes: 256 } as const;
/** Such a line has these strings only among its last bytes, which do not count those from `IDS_FIELD` on. */
const LINE_END = { fields: ['"entries":[]', '],"snapshot"'], maxBytes: 64 } as const;
/** The ids of storages begin the last fields, if the line has them. */
const IDS_FIELD = ',"storageIds":';
/** Only a line with a snapshot has these strings. */
const SNAPSHOT_FIELDS = ['"snapshot":{', '"configuration":'] as const;

const [QUOTE, BACKSLASH, OPENING_BRACE, CLOSING_BRACE] = new TextEncoder().encode('"\\{}');

/** The whole write with which `bytes` begin, whatever follows it. */
export function leadingWrite(bytes: Bytes): { readonly write: object; readonly length: number } | null {
  const start = markLength(bytes);
  const length = endOfObject(bytes, start);
  if (length === null) return null;
  const decoded = decodeLine(bytes.subarray(start, length));
  // Stale bytes of another file may be JSON too.
  return "write" in decoded && "hardState" in decoded.write ? { write: decoded.write, length } : null;
}

/** Whether a line with a right checksum begins anywhere in `bytes`. */
export function containsWrite(bytes: Buffer): boolean {
  for (let start = bytes.indexOf(BEFORE_DIGITS); start >= 0;) {
    const next = bytes.indexOf(BEFORE_DIGITS, start + 1);
    if (leadingWrite(bytes.subarray(start, next < 0 ? bytes.length : next)) !== null) return true;
    start = next;
  }
  return false;
}

/**
 * Whether the last line, at `offset` in its file, looks like one append of which some sectors never reached the disk. The
 * first line and a snapshot cannot be torn, because they are synced before their file gets its name.
 */
export function isTornAppend(line: Buffer, offset: number): boolean {
  const isAppended = offset > 0 && !SNAPSHOT_FIELDS.some((field) => line.includes(field));
  return isAppended && hasZeroedSectors(line, offset) && !maySpanLines(line);
}

/** Whether there are zeros, and they fill the line's part of each sector in which they occur. JSON has no zero byte. */
function hasZeroedSectors(line: Buffer, offset: number): boolean {
  for (let start = line.indexOf(0); start >= 0;) {
    const withinSector = (offset + start) % SECTOR_BYTES;
    const end = start + SECTOR_BYTES - withinSector;
    if (start > 0 && withinSector > 0) return false;
    if (end > line.length || line.subarray(start, end).some((byte) => byte !== 0)) return false;
    start = line.indexOf(0, end);
  }
  return line.includes(0);
}

/** Whether the zeros seem to hide a line break. The line before that was acknowledged, because another one follows it. */
function maySpanLines(line: Buffer): boolean {
  const idsAt = line.indexOf(IDS_FIELD);
  const hasZerosAfterIds = idsAt >= 0 && line.includes(0, idsAt);
  const beforeEnd = line.subarray(0, idsAt < 0 ? line.length : idsAt).subarray(0, -LINE_END.maxBytes);
  return hasZerosAfterIds || leadingWrite(line) !== null || line.includes(BEFORE_DIGITS, 1) ||
    LINE_START.fields.some((field) => line.includes(field, LINE_START.maxBytes)) ||
    LINE_END.fields.some((field) => beforeEnd.includes(field));
}

/** The offset after the JSON object that begins at `start`, or null if there is none. */
function endOfObject(bytes: Bytes, start: number): number | null {
  if (bytes[start] !== OPENING_BRACE) return null;
  let depth = 0;
  let isInString = false;
  for (let at = start; at < bytes.length; at++) {
    const byte = bytes[at];
    if (byte === BACKSLASH) at++;
    else if (byte === QUOTE) isInString = !isInString;
    else if (isInString) continue;
    else if (byte === OPENING_BRACE) depth++;
    else if (byte === CLOSING_BRACE && --depth === 0) return at + 1;
  }
  return null;
}
