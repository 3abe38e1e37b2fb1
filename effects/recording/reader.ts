// Reads one node's segments as a stream of records, from any source of bytes.
//
// A run is the time from one start of the node to its stop, and consists of one or more segment files.
//
// A run may lack its end record because the node crashed or is still running. Its last segment may then end in a torn
// record or zeros, which yields a `Cut` record. Any other damage throws a {@linkcode RecordingError} with file and
// offset.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes } from "../../core/entry.ts";
import { Continuity } from "./continuity.ts";
import type { Place, PlacedRecord, SegmentRecord } from "./record.ts";
import { RecordingError } from "../base/input/recording_error.ts";
import { SegmentDecoder } from "./segment_decoder.ts";
import { sequenceOf } from "./segment_name.ts";

/** A segment file. */
export interface RecordingFile {
  /** The name for error messages. If it is a standard segment name, its number must match the content. */
  readonly name: string;
  /** The file's bytes. Chunks must not be reused, because records keep views of them. */
  chunks(): AsyncIterable<Bytes> | Iterable<Bytes>;
}

interface FileEnd {
  /** The position after the last complete record. */
  readonly place: Place;
  /** The number of trailing bytes, which are allowed only in a run's last segment. */
  readonly bytes: number;
  /** The segment number, from its header or else its file name. */
  readonly sequence: Option<number>;
}

/** Decoding in small portions keeps the decoded records short-lived. */
const DECODE_BATCH_BYTES = 1 << 16;

/** The records of `files`, which are the segments of one node in order. Throws {@linkcode RecordingError}. */
export async function* readRecording(
  files: Iterable<RecordingFile> | AsyncIterable<RecordingFile>,
): AsyncGenerator<readonly PlacedRecord[]> {
  const reader = new RecordReader();
  for await (const file of files) {
    reader.begin(file.name);
    for await (const chunk of file.chunks()) {
      for (let at = 0; at < chunk.length; at += DECODE_BATCH_BYTES) {
        const records = reader.push(chunk.subarray(at, at + DECODE_BATCH_BYTES));
        if (records.length > 0) yield records;
      }
    }
    reader.endFile();
  }
  const rest = reader.finish();
  if (rest.length > 0) yield rest;
}

/** A stateful reader that consumes one chunk at a time. */
class RecordReader {
  readonly #continuity = new Continuity();
  #decoder = new SegmentDecoder("");
  #file = "";
  #hasSegmentRecord = false;
  /** The end of the last file that had a segment record. */
  #lastSegmentEnd: FileEnd | null = null;
  /** The files without a segment record since that one, as a crash during a start leaves them. */
  #emptyFiles: FileEnd[] = [];
  /** The end of the last file of either kind. */
  #lastFileEnd: FileEnd | null = null;
  #holdsSteps = false;

  begin(file: string): void {
    this.#file = file;
    this.#hasSegmentRecord = false;
    this.#decoder = new SegmentDecoder(file);
  }

  push(chunk: Bytes): readonly PlacedRecord[] {
    const records: PlacedRecord[] = [];
    for (const decoded of this.#decoder.push(chunk)) {
      const { record, place } = decoded;
      const placed = record.type === "Segment" ? this.#beginSegment(record, place, records) : decoded;
      if (record.type === "Steps") this.#holdsSteps = true;
      this.#continuity.check(placed);
      records.push(placed);
    }
    return records;
  }

  endFile(): void {
    const sequence = this.#hasSegmentRecord ? O.some(this.#continuity.sequence) : sequenceOf(baseName(this.#file));
    this.#lastFileEnd = { bytes: this.#decoder.end(), place: this.#decoder.place, sequence };
    if (this.#hasSegmentRecord) {
      this.#lastSegmentEnd = this.#lastFileEnd;
      return;
    }
    this.#emptyFiles.push(this.#lastFileEnd);
    if (O.isSome(sequence) && sequence.value === this.#continuity.sequence + 1) {
      this.#continuity.skipEmptySegment(sequence.value);
    }
  }

  finish(): readonly PlacedRecord[] {
    if (this.#lastFileEnd === null) throw new RecordingError(NO_PLACE, "no recording segments found");
    if (!this.#holdsSteps) {
      throw new RecordingError(this.#lastFileEnd.place, "the recording is empty: it holds no steps");
    }
    // No later start has recorded the size of the last file, so its end may have been lost.
    return this.#endRun({ isWhole: false });
  }

  /** Adds to `records` the `Cut` records that precede this segment, and returns the segment's own record. */
  #beginSegment(decoded: SegmentRecord, place: Place, records: PlacedRecord[]): PlacedRecord {
    const segment = this.#continuity.withMissing(decoded);
    const number = sequenceOf(baseName(this.#file));
    if (O.isSome(number) && number.value !== segment.sequence) {
      throw new RecordingError(
        place,
        `the file was renamed: it holds segment ${segment.sequence}`,
      );
    }
    this.#hasSegmentRecord = true;
    const isWhole = this.#verifyPreviousSize(segment);
    if (this.#continuity.continuesRun(segment)) this.#requireIntactPredecessors();
    // If segments are missing, the previous run may have continued in them.
    else if (segment.missing === undefined) records.push(...this.#endRun({ isWhole }));
    this.#emptyFiles = [];
    return { record: segment, place };
  }

  /** Verifies the previous file's size against the size recorded at restart. Returns false if none was recorded. */
  #verifyPreviousSize({ found, sequence }: SegmentRecord): boolean {
    const last = this.#lastFileEnd;
    const follows = last !== null && O.isSome(last.sequence) && last.sequence.value + 1 === sequence;
    if (found === undefined || !follows) return false;
    const size = last.place.at + last.bytes;
    if (size === found) return true;
    const when = `when the node restarted, according to ${this.#file}`;
    throw new RecordingError({ ...last.place, at: size }, `the file ends here, but it had ${found} bytes ${when}`);
  }

  /** Only the last segment of a run may be torn or empty. */
  #requireIntactPredecessors(): void {
    const torn = this.#lastSegmentEnd !== null && this.#lastSegmentEnd.bytes > 0
      ? this.#lastSegmentEnd
      : this.#emptyFiles[0];
    if (torn === undefined) return;
    throw new RecordingError(torn.place, `the file is truncated here, although the run continues in ${this.#file}`);
  }

  /**
   * Returns a `Cut` record for the current run if it lacks an end record, and one for each failed start after it.
   * `isWhole` means that the last file still has the size that the node found at its next start, so no data was lost.
   */
  #endRun({ isWhole }: { readonly isWhole: boolean }): PlacedRecord[] {
    const cuts: PlacedRecord[] = [];
    const end = this.#lastSegmentEnd;
    if (end !== null && !this.#continuity.complete) {
      cuts.push(this.#cut(end, { isWhole: isWhole && this.#emptyFiles.length === 0 }));
    } else if (end !== null && end.bytes > 0) {
      throw new RecordingError(end.place, `${end.bytes} unexpected bytes follow the end of the run`);
    }
    return isWhole ? cuts : [...cuts, ...this.#emptyFiles.map((file) => this.#cut(file, { isWhole }))];
  }

  #cut({ place, bytes }: FileEnd, { isWhole }: { readonly isWhole: boolean }): PlacedRecord {
    const placed: PlacedRecord = { record: this.#continuity.cut(bytes, isWhole), place };
    this.#continuity.check(placed);
    return placed;
  }
}

const NO_PLACE: Place = { file: "recording", at: 0, unit: "byte" };

function baseName(path: string): string {
  return path.slice(Math.max(path.lastIndexOf("/"), path.lastIndexOf("\\")) + 1);
}
