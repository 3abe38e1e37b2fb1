// A streaming decoder for one segment file of a recording: a format header, and then one checksummed frame for each
// record. Chunks may end anywhere. A file may end in a torn frame or in zeros after a crash, which is left for the
// caller to judge. Also runs in browsers.
import * as E from "fp-ts/lib/Either.js";
import { type Bytes, NO_BYTES } from "../../core/entry.ts";
import { FRAME_HEADER, frameAt } from "../wire/frame.ts";
import { decode } from "../wire/reader.ts";
import { FORMAT_HEADER, readFormat, type Version } from "../wire/version.ts";
import type { Place, PlacedRecord, SegmentRecord, WrittenRecord } from "./record.ts";
import { RecordingError } from "../base/input/recording_error.ts";
import { readRecord } from "./record_codec.ts";

/** The maximum record size. The recorder drops anything larger. */
const MAX_RECORD_BYTES = 1 << 30;

/** Decodes one segment. Methods throw {@linkcode RecordingError} on corrupt input. */
export class SegmentDecoder {
  #version: Version | null = null;
  #segment: SegmentRecord | null = null;
  /** The bytes that are not decoded yet. */
  #rest: Bytes = NO_BYTES;
  #fileOffset = 0;
  /** Whether the zero-filled tail of the file has been reached. */
  #isInZeroTail = false;
  readonly #file: string;

  /** `file` is used in error messages. */
  constructor(file: string) {
    this.#file = file;
  }

  /** Adds bytes and returns the records that they complete. The records keep views of `chunk`. */
  push(chunk: Bytes): readonly PlacedRecord[] {
    this.#rest = concatBytes(this.#rest, chunk);
    const records: PlacedRecord[] = [];
    if (this.#version === null && !this.#readVersion()) return records;
    let at = 0;
    while (at < this.#rest.length && !this.#isInZeroTail) {
      const frame = frameAt(this.#rest, at, MAX_RECORD_BYTES);
      if (frame.type === "CutShort") break;
      if (frame.type === "Frame") {
        this.#read(frame.payload, records);
        this.#fileOffset += frame.next - at;
        at = frame.next;
      } else if (frame.type === "BadHeader" && isZero(this.#rest, at)) {
        this.#isInZeroTail = true; // a crash extended the file before its data reached the disk
      } else {
        throw this.#failure(frame.message);
      }
    }
    this.#rest = this.#rest.subarray(at);
    if (this.#isInZeroTail && !isZero(this.#rest, 0)) throw this.#failure("Cannot read a frame: it is damaged.");
    return records;
  }

  /** Call after the last chunk. Returns the number of trailing bytes that form no complete record. */
  end(): number {
    return this.#rest.length;
  }

  /** The position after the last complete record. */
  get place(): Place {
    return { file: this.#file, at: this.#fileOffset, unit: "byte" };
  }

  #readVersion(): boolean {
    if (this.#rest.length < FORMAT_HEADER) return false;
    const version = readFormat(this.#rest, "recording");
    if (E.isLeft(version)) throw this.#failure(version.left.message);
    this.#version = version.right;
    this.#rest = this.#rest.subarray(FORMAT_HEADER);
    this.#fileOffset = FORMAT_HEADER;
    return true;
  }

  #read(payload: Bytes, records: PlacedRecord[]): void {
    const version = this.#version;
    const segment = this.#segment;
    if (version === null) return;
    const decoded = decode(payload, (reader) => readRecord(reader, version, segment?.payloads ?? "full"));
    if (E.isLeft(decoded)) throw this.#failure(`the record is damaged. ${decoded.left.message}`, FRAME_HEADER);
    const record: WrittenRecord | null = decoded.right;
    if (record === null) return;
    if (record.type === "Segment") {
      if (segment !== null) throw this.#failure("a segment begins within another one");
      this.#segment = record;
    } else if (segment === null) {
      throw this.#failure("the segment record is missing");
    }
    records.push({ record, place: this.place });
  }

  #failure(reason: string, offset = 0): RecordingError {
    return new RecordingError({ ...this.place, at: this.#fileOffset + offset }, reason);
  }
}

function concatBytes(rest: Bytes, chunk: Bytes): Bytes {
  if (rest.length === 0) return chunk;
  const both = new Uint8Array(rest.length + chunk.length);
  both.set(rest);
  both.set(chunk, rest.length);
  return both;
}

function isZero(bytes: Bytes, from: number): boolean {
  for (let i = from; i < bytes.length; i++) if (bytes[i] !== 0) return false;
  return true;
}
