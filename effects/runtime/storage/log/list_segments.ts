// Finds the log's segments among the files of a directory. A name proves nothing, because an operator's copy can have any
// number, so each file's content must agree with its name.
import { contentOf } from "../../../base/disk/content_of.ts";
import { hasMagic } from "../file_header.ts";
import type { Folder } from "../folder.ts";
import { endOfData, intactRecords, readSegmentHeader, SEGMENT_HEADER, segmentName, sequenceOf } from "./segment.ts";

/**
 * What a file with a segment's name holds.
 *
 * - `own`: that segment, intact or not.
 * - `blank`: zeros in place of a header, and no record. A segment is preallocated like that, and a crash may tear its start.
 * - `copy`: a segment with another number.
 * - `foreign`: a segment of another node.
 * - `unknown`: no trace of a segment. It is someone else's file, or corrupt beyond recognition.
 */
export type SegmentKind = "own" | "blank" | "copy" | "foreign" | "unknown";

/** `name` may have a suffix after that of a segment. `owner` is the fingerprint of the log's identity, or 0 if unknown. */
export function segmentKind(folder: Folder, name: string, owner = 0): SegmentKind {
  const head = folder.head(name, SEGMENT_HEADER);
  const found = readSegmentHeader(head);
  if (found.type === "Header") {
    if (!name.startsWith(segmentName(found.header.sequence))) return "copy";
    return owner === 0 || [0, owner].includes(found.header.owner) ? "own" : "foreign";
  }
  if (hasMagic(head, "segment")) return "own";
  const bytes = contentOf(folder.open(name));
  if (!intactRecords(bytes, 0, { start: null, min: 0 }).next().done) return "own";
  const written = head.subarray(0, endOfData(head, 0));
  return written.length === 0 || hasMagic(written, "segment") ? "blank" : "unknown";
}

export interface SegmentList {
  /** The consecutive numbers of the files that recovery must read. */
  readonly sequences: readonly number[];
  /** The names of segments that no longer belong to the log. */
  readonly earlier: readonly string[];
  /** The names of files that only look like segments. */
  readonly strays: readonly string[];
}

/**
 * Sorts the files that are named like segments into the log, its leftovers and strays. `owner` is as in `segmentKind`.
 */
export function findSegments(folder: Folder, owner: number): SegmentList {
  const files = folder.list()
    .filter((name) => sequenceOf(name) > 0)
    .map((name) => ({ name, sequence: sequenceOf(name), kind: segmentKind(folder, name, owner) }));
  const hasOwn = files.some(({ kind }) => kind === "own");
  // Without any segment of our own, recovery must report the other files, or it would start with an empty log.
  const candidates = files.filter(({ kind }) => kind !== "copy" && (kind !== "foreign" || !hasOwn));
  /** Whether candidate `i` has the number after that of the candidate before it. */
  const follows = (i: number): boolean => candidates[i]?.sequence - candidates[i - 1]?.sequence === 1;

  // The log is the run of consecutive numbers around our last segment, plus the preallocated ones after it. A crash can
  // reorder deletions, so segments before a gap in the numbering were already due for deletion.
  let last = hasOwn ? candidates.findLastIndex(({ kind }) => kind === "own") : candidates.length - 1;
  let first = last;
  while (follows(first)) first--;
  while (follows(last + 1) && candidates[last + 1].kind === "blank") last++;
  while (hasOwn && candidates[first].kind !== "own") first++;

  const current = candidates.slice(Math.max(first, 0), last + 1);
  const earlier = candidates.slice(0, Math.max(first, 0))
    .filter(({ kind }, i) => kind === "own" || (kind === "blank" && follows(i) && candidates[i - 1].kind === "own"));
  return {
    sequences: current.map(({ sequence }) => sequence),
    earlier: earlier.map(({ name }) => name),
    strays: files.filter((file) => !current.includes(file) && !earlier.includes(file)).map(({ name }) => name),
  };
}
