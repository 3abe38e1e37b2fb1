// Finds the true end of a corrupt log, for `salvage_log.ts`. A *position* is a byte offset in the whole log, across its segments.
// The *sync point* is a file with the position and the metadata as of an earlier fsync.
import * as O from "fp-ts/lib/Option.js";
import { contentOf } from "../../base/disk/content_of.ts";
import { Reader } from "../../wire/reader.ts";
import type { Folder } from "./folder.ts";
import { LogMetadata } from "./log/log_metadata.ts";
import { type FoundRecord, isCompleteButCorrupt } from "./log/record.ts";
import { readParts } from "./log/record_parts.ts";
import {
  endOfData,
  intactRecords,
  readSegmentHeader,
  SEGMENT_HEADER,
  type SegmentHeader,
  segmentName,
} from "./log/segment.ts";
import { readSyncPoint, type SyncPoint } from "./log/sync_point.ts";
import type { SalvagedLog } from "./rebuild_plan.ts";

/** A segment file, with the records in it whose checksums hold. */
interface ScannedSegment {
  readonly bytes: Uint8Array;
  /** Null if the header is corrupt. */
  readonly header: SegmentHeader | null;
  readonly records: readonly FoundRecord[];
}

function scanSegment(folder: Folder, sequence: number): ScannedSegment {
  const bytes = contentOf(folder.open(segmentName(sequence)));
  const found = readSegmentHeader(bytes);
  const header = found.type === "Header" ? found.header : null;
  return { bytes, header, records: [...intactRecords(bytes, 0, { start: header?.start ?? null, min: 0 })] };
}

/**
 * Finds the log's true end. A power failure leaves the sync point stale or invalid, so the records after it are applied
 * to its metadata. Returns null if a corrupt one among them may hold the last entry or the last vote.
 */
export function findEnd(
  folder: Folder,
  sequences: readonly number[],
): Pick<SalvagedLog, "metadata" | "position"> | null {
  const syncPoint = readSyncPoint(folder);
  const segments = sequences.map((sequence) => scanSegment(folder, sequence));
  const hasTruncatedFile = segments.some(({ bytes, header }) => bytes.length < (header?.size ?? 0));
  if (syncPoint === null && hasTruncatedFile) return null;

  const synced = segments.flatMap(({ records }) => records).reduce((max, record) => Math.max(max, record.synced), 0);
  const end = new LogEnd(syncPoint, synced);
  for (const segment of segments) {
    if (!end.advanceThrough(segment) || end.isAtCorruptLastRecord(segment)) return null;
  }
  return end.isKnown ? { metadata: end.metadata, position: end.position } : null;
}

/** The end of the log, as far as its records have been read. */
class LogEnd {
  readonly metadata: LogMetadata;
  position: number;
  /** The checksum of the record before `position`, which the next record repeats. Null until one is known. */
  #chain: number | null;
  /** The highest position that any record says was durable. */
  readonly #synced: number;

  constructor(syncPoint: SyncPoint | null, synced: number) {
    this.metadata = syncPoint?.metadata ?? new LogMetadata();
    this.position = syncPoint?.position ?? 0;
    this.#chain = syncPoint?.chain ?? null;
    this.#synced = synced;
  }

  get isKnown(): boolean {
    const { isCurrent, owner } = this.metadata;
    return this.#chain !== null && this.#synced <= this.position && isCurrent && O.isSome(owner);
  }

  /** Applies the records that continue the log. Returns false if one of them cannot be decoded. */
  advanceThrough({ header, records }: ScannedSegment): boolean {
    for (const record of records) {
      if (!this.#isContinuedBy(record)) {
        // Without a header, a record could be a copy inside user data.
        if (header === null || !this.#followsCorruptRecord(record)) continue;
        this.metadata.skipped();
      }
      if (O.isNone(O.tryCatch(() => readParts(new Reader(record.parts), this.metadata)))) return false;
      this.position = record.position + record.size;
      this.#chain = record.checksum;
    }
    return true;
  }

  /** A corrupt last record has no later one to show that it was synced, so this looks at the bytes themselves. */
  isAtCorruptLastRecord({ bytes, header, records }: ScannedSegment): boolean {
    const { position } = this;
    if (header === null || this.#chain === null || position <= header.start) return false;
    const isLast = position >= this.#synced && records.every((record) => record.position < position);
    return isLast && isCompleteButCorrupt(bytes, position - header.start, { previous: this.#chain, position });
  }

  /** The first record of a segment comes after that segment's header. */
  #isContinuedBy({ position, previous }: FoundRecord): boolean {
    return previous === this.#chain && [this.position, this.position + SEGMENT_HEADER].includes(position);
  }

  /** A gap beyond the synced position may be a torn write instead. */
  #followsCorruptRecord({ parts, position }: FoundRecord): boolean {
    return position > this.position && position <= this.#synced && endOfData(parts, 0) > 0;
  }
}
