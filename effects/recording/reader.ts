// Reads one node's segments as a stream of records, from any source of bytes.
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
  const reading = new RecordReader();
  for await (const file of files) {
    reading.begin(file.name);
    for await (const chunk of file.chunks()) {
      for (let at = 0; at < chunk.length; at += DECODE_BATCH_BYTES) {
        const records = reading.push(chunk.subarray(at, at + DECODE_BATCH_BYTES));
        if (records.length > 0) yield records;
      }
    }
    reading.endFile();
  }
  const rest = reading.finish();
  if (rest.length > 0) yield rest;
}

/** A stateful reader that consumes one chunk at a time. */
class RecordReader {
  readonly #continuity = new Continuity();
  #decoder = new SegmentDecoder("");
  #file = "";
  #begun = false;
  /** The end of the last file that had a segment record. */
  #end: FileEnd | null = null;
  #empty: FileEnd[] = [];
  #last: FileEnd | null = null;
  #holdsSteps = false;

  begin(file: string): void {
    this.#file = file;
    this.#begun = false;
    this.#decoder = new SegmentDecoder(file);
  }

  push(chunk: Bytes): readonly PlacedRecord[] {
    const records: PlacedRecord[] = [];
    for (const decoded of this.#decoder.push(chunk)) {
      const placed = decoded.record.type === "Segment"
        ? { ...decoded, record: this.#continuity.withMissing(decoded.record) }
        : decoded;
      const { record, place } = placed;
      if (record.type === "Segment") this.#beginSegment(record, place, records);
      if (record.type === "Steps") this.#holdsSteps = true;
      this.#continuity.check(placed);
      records.push(placed);
    }
    return records;
  }

  endFile(): void {
    const sequence = this.#begun ? O.some(this.#continuity.sequence) : sequenceOf(baseName(this.#file));
    this.#last = { bytes: this.#decoder.end(), place: this.#decoder.place, sequence };
    if (this.#begun) {
      this.#end = this.#last;
      return;
    }
    this.#empty.push(this.#last);
    if (O.isSome(sequence) && sequence.value === this.#continuity.sequence + 1) {
      this.#continuity.passOver(sequence.value);
    }
  }

  finish(): readonly PlacedRecord[] {
    if (this.#last === null) throw new RecordingError(NO_PLACE, "no recording segments found");
    if (!this.#holdsSteps) throw new RecordingError(this.#last.place, "the recording is empty: it holds no steps");
    const records: PlacedRecord[] = [];
    this.#endRun(false, records);
    return records;
  }

  #beginSegment(segment: SegmentRecord, place: Place, records: PlacedRecord[]): void {
    const number = sequenceOf(baseName(this.#file));
    if (O.isSome(number) && number.value !== segment.sequence) {
      throw new RecordingError(
        place,
        `the file was renamed: it holds segment ${segment.sequence}`,
      );
    }
    this.#begun = true;
    const whole = this.#verifyPreviousSize(segment);
    if (this.#continuity.continuesRun(segment)) this.#continueRun();
    // If segments are missing, the previous run may have continued in them.
    else if (segment.missing === undefined) this.#endRun(whole, records);
    this.#empty = [];
  }

  /** Verifies the previous file's size against the size recorded at restart. Returns false if none was recorded. */
  #verifyPreviousSize({ found, sequence }: SegmentRecord): boolean {
    const last = this.#last;
    const follows = last !== null && O.isSome(last.sequence) && last.sequence.value + 1 === sequence;
    if (found === undefined || !follows) return false;
    const size = last.place.at + last.bytes;
    if (size === found) return true;
    const when = `when the node restarted, according to ${this.#file}`;
    throw new RecordingError({ ...last.place, at: size }, `the file ends here, but it had ${found} bytes ${when}`);
  }

  #continueRun(): void {
    const torn = this.#end !== null && this.#end.bytes > 0 ? this.#end : this.#empty[0];
    if (torn === undefined) return;
    throw new RecordingError(torn.place, `the file is truncated here, although the run continues in ${this.#file}`);
  }

  /** Ends the current run and any failed starts after it. `whole` means that no data was lost. */
  #endRun(whole: boolean, records: PlacedRecord[]): void {
    const empty = this.#empty;
    const end = this.#end;
    if (!this.#continuity.complete && end !== null) {
      records.push(this.#cut(end, whole && empty.length === 0));
    } else if (end !== null && end.bytes > 0) {
      throw new RecordingError(end.place, `${end.bytes} unexpected bytes follow the end of the run`);
    }
    if (!whole) { for (const nothing of empty) records.push(this.#cut(nothing, false)); }
  }

  #cut({ place, bytes }: FileEnd, whole: boolean): PlacedRecord {
    const placed: PlacedRecord = { record: this.#continuity.cut(bytes, whole), place };
    this.#continuity.check(placed);
    return placed;
  }
}

const NO_PLACE: Place = { file: "recording", at: 0, unit: "byte" };

function baseName(path: string): string {
  return path.slice(Math.max(path.lastIndexOf("/"), path.lastIndexOf("\\")) + 1);
}
