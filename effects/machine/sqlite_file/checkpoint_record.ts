// The *checkpoint record*: the small file `NAME-mark` beside a database, in which its writer announces each checkpoint of
// SQLite's write-ahead log (WAL). `recover_files.ts` uses it to detect a damaged WAL.
//
// It has 512 bytes. The first 32 hold a checksum, the WAL's salt and size at the last checkpoint, whether that checkpoint
// has ended, and the durable index. Until it has ended, the rest holds its expected result: the database's generation, and
// the checksums of up to 59 pages.
import { checksum } from "../../wire/checksum.ts";
import type { WalContents } from "./wal_file.ts";
import { overwrite, withFile } from "./files.ts";

/** Describes the last checkpoint that was begun. */
export interface CheckpointRecord {
  /** The salt and the committed size of the WAL at its start. */
  readonly salt: bigint;
  readonly bytes: number;
  /** Whether the writer has seen it end. */
  readonly isComplete: boolean;
  /** The highest applied index that was reported as durable. */
  readonly durable: number;
  /** Absent once it is complete, and in the records of releases up to 0.9.0. */
  readonly result?: CheckpointResult;
}

/** What the database file holds after a checkpoint. */
export interface CheckpointResult {
  readonly generation: number;
  /** Some of the pages that the checkpoint writes. */
  readonly pages: readonly (readonly [page: number, checksum: number])[];
}

/** Earlier releases read and overwrite only this part. The result follows it, under a checksum that covers both. */
const HEAD_BYTES = 32;
const SALT_AT = 4;
const WAL_BYTES_AT = 12;
const DURABLE_AT = 20;
const IS_COMPLETE_AT = 28;
const RESULT_GENERATION_AT = HEAD_BYTES;
const RESULT_PAGES_AT = HEAD_BYTES + 4;
/** One sector, so that a power failure cannot tear the record. */
const RECORD_BYTES = 512;
const RESULT_CHECKSUM_AT = RECORD_BYTES - 4;
const MAX_RESULT_PAGES = (RESULT_CHECKSUM_AT - RESULT_PAGES_AT) / 8;

/**
 * Describes the result of checkpointing `wal`. SQLite writes pages in ascending order, so the last one shows whether a
 * kill or a full disk has stopped it. The others are spread evenly, because a power failure can lose any of them.
 */
export function resultOf(wal: WalContents, generation: number): CheckpointResult {
  // The pages are sampled from the highest down.
  const all = [...wal.pages].filter(([page]) => page <= wal.pageCount).sort(([a], [b]) => b - a);
  const step = Math.ceil(all.length / MAX_RESULT_PAGES);
  const pages = withFile(wal.path, (read) =>
    all.filter((_, i) => i % step === 0).flatMap(([page, at]) => {
      const content = read(at, wal.pageBytes); // It is gone if another connection has just checkpointed.
      return content === null ? [] : [[page, checksumOf(content)] as const];
    }));
  return { generation, pages: pages ?? [] };
}

/** Durably replaces the record of the database at `database`. */
export function writeRecord(database: string, record: CheckpointRecord): void {
  const bytes = new Uint8Array(RECORD_BYTES);
  const view = new DataView(bytes.buffer);
  view.setBigUint64(SALT_AT, record.salt);
  view.setFloat64(WAL_BYTES_AT, record.bytes);
  view.setFloat64(DURABLE_AT, record.durable);
  view.setUint32(IS_COMPLETE_AT, Number(record.isComplete));
  view.setUint32(0, checksum(bytes, 4, HEAD_BYTES));
  if (record.result !== undefined) {
    view.setInt32(RESULT_GENERATION_AT, record.result.generation);
    record.result.pages.flat().forEach((number, i) => view.setUint32(RESULT_PAGES_AT + 4 * i, number));
    view.setUint32(RESULT_CHECKSUM_AT, checksum(bytes, 4, RESULT_CHECKSUM_AT));
  }
  overwrite(`${database}-mark`, bytes);
}

/** Returns null if the record is missing or corrupt. The next checkpoint writes it again. */
export function readRecord(database: string): CheckpointRecord | null {
  const view = withFile(`${database}-mark`, (read) => read(0, RECORD_BYTES) ?? read(0, HEAD_BYTES));
  if (view === null) return null;
  const bytes = new Uint8Array(view.buffer);
  if (view.getUint32(0) !== checksum(bytes, 4, HEAD_BYTES)) return null;
  const head = {
    salt: view.getBigUint64(SALT_AT),
    bytes: view.getFloat64(WAL_BYTES_AT),
    durable: view.getFloat64(DURABLE_AT),
    isComplete: view.getUint32(IS_COMPLETE_AT) === 1,
  };
  if (bytes.length < RECORD_BYTES || view.getUint32(RESULT_CHECKSUM_AT) !== checksum(bytes, 4, RESULT_CHECKSUM_AT)) {
    return head;
  }
  const pages = Array.from({ length: MAX_RESULT_PAGES }, (_, i) => RESULT_PAGES_AT + 8 * i)
    .map((at) => [view.getUint32(at), view.getUint32(at + 4)] as const)
    .filter(([page]) => page > 0);
  return { ...head, result: { generation: view.getInt32(RESULT_GENERATION_AT), pages } };
}

export function checksumOf({ buffer }: DataView): number {
  return checksum(new Uint8Array(buffer));
}
