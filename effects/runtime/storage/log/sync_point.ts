// The sync point is a small file that is overwritten after each fsync of the log, before the write is acknowledged. It
// holds the synced position, the first index of recent terms, and a copy of the log's metadata.
//
// Without it, a corrupt last record would look like a torn write. With it, recovery also knows which entries and which
// vote were lost, as in protocol-aware recovery.
//
// The sync point is fsynced only on close, so it adds no disk latency. A power failure can leave it stale or invalid, but
// never ahead of the log.
import type { Bytes } from "../../../../core/entry.ts";
import { contentOf } from "../../../base/disk/content_of.ts";
import type { DiskFile } from "../../../base/disk/disk.ts";
import { readEntryId, writeEntryId } from "../../../wire/entry.ts";
import { Reader } from "../../../wire/reader.ts";
import { Writer } from "../../../wire/writer.ts";
import type { Folder } from "../folder.ts";
import { isDiskFull } from "../health.ts";
import { LogMetadata } from "./log_metadata.ts";
import { beginRecord, recordAt, sealRecord } from "./record.ts";
import { readParts } from "./record_parts.ts";

export const SYNC_POINT = "synced";
const VERSION = 1;

export interface SyncPoint {
  /** The log position up to which all records were durable. */
  readonly position: number;
  /** The checksum of the record that ends there. */
  readonly chain: number;
  readonly metadata: LogMetadata;
}

/** Returns null if the sync point is missing, torn or corrupt. */
export function readSyncPoint(folder: Folder, name: string = SYNC_POINT): SyncPoint | null {
  const record = folder.list().includes(name) ? recordAt(contentOf(folder.open(name)), 0) : null;
  if (record === null || record.parts[0] !== VERSION) return null;
  const reader = new Reader(record.parts, 1);
  const metadata = new LogMetadata();
  metadata.termStarts = Array.from({ length: reader.count() }, () => readEntryId(reader));
  readParts(reader, metadata);
  return { position: record.position, chain: record.previous, metadata };
}

export class SyncPointWriter {
  readonly #folder: Folder;
  readonly #writer = new Writer();
  #file: DiskFile | null = null;
  #position = 0;
  #prepared: Bytes | null = null;

  constructor(folder: Folder) {
    this.#folder = folder;
  }

  /** Captures the sync point when an fsync starts, because writes continue while it runs. */
  prepare({ position, chain, metadata }: SyncPoint): void {
    if (position === this.#position) return;
    this.#position = position;
    const writer = this.#writer;
    beginRecord(writer);
    writer.u8(VERSION);
    writer.varint(metadata.termStarts.length);
    for (const start of metadata.termStarts) writeEntryId(writer, start);
    metadata.write(writer);
    this.#prepared = sealRecord(writer, { previous: chain, position, synced: position });
  }

  /** Writes the prepared mark. Call only after the fsync has succeeded. */
  write(): void {
    if (this.#prepared === null) return;
    if (this.#file === null) {
      this.#file = this.#folder.create(SYNC_POINT);
      this.#folder.sync();
    }
    try {
      this.#file.write(this.#prepared, 0);
      this.#prepared = null;
    } catch (error) {
      // On btrfs, overwriting so small a file always needs space. Recovery accepts a stale sync point.
      if (!isDiskFull(error)) throw error;
    }
  }

  async sync(): Promise<void> {
    await this.#file?.sync();
  }

  close(): void {
    this.#file?.close();
  }
}
