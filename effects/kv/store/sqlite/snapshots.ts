// Snapshots in the SQLite worker: `PinnedSnapshot` streams one out of the database, and `SnapshotLoader` builds a new
// database from one.
import type { DatabaseSync } from "node:sqlite";
import type { Bytes } from "../../../../core/entry.ts";
import type { Restored } from "../../../machine/state_machine.ts";
import { SnapshotDecoder, SnapshotEncoder } from "../snapshot_format.ts";
import { free } from "./blob.ts";
import type { DatabaseFiles } from "./database_files.ts";
import { type Page, pagesOf } from "./page_reader.ts";
import { connect, createTables, Tables } from "./schema.ts";

/** Holds a read transaction, which in WAL mode does not see later commits. */
export class PinnedSnapshot {
  readonly path: string;
  readonly #database: DatabaseSync;
  readonly #chunks: Iterator<Uint8Array<ArrayBuffer>, void>;

  constructor(path: string) {
    this.path = path;
    this.#database = connect(path, 2 << 10, (database) => {
      database.exec("BEGIN");
      database.prepare("SELECT count(*) FROM facts").all(); // The first read fixes the snapshot.
    });
    this.#chunks = chunksOf(pagesOf(this.#database));
  }

  /** Returns the next encoded chunk, or null at the end. */
  next(): Uint8Array<ArrayBuffer> | null {
    return this.#chunks.next().value ?? null;
  }

  close(): void {
    this.#chunks.return?.();
    this.#database.close();
  }
}

export function* chunksOf(pages: Iterable<Page>): Generator<Uint8Array<ArrayBuffer>, void> {
  const encoder = new SnapshotEncoder();
  for (const { family, bytes, lengths } of pages) {
    encoder.addMany(family, bytes, lengths);
    free(bytes);
    yield* encoder.ready.splice(0);
  }
  encoder.end();
  yield* encoder.ready;
}

/** Builds a new database from a snapshot under a temporary name, so a crash leaves the old one in place. */
export class SnapshotLoader {
  /** Whether the new database replaces a state that is deleted to make room. */
  isDiscarded = false;
  readonly #files: DatabaseFiles;
  readonly #database: DatabaseSync;
  readonly #tables: Tables;
  readonly #decoder = new SnapshotDecoder((family, key, value) => this.#tables.families[family].set(key, value));

  constructor(files: DatabaseFiles) {
    this.#files = files;
    this.#database = connect(files.beginNext(), 2 << 10, (database) => {
      // A partial database is never read, so one fsync at the end is enough.
      database.exec("PRAGMA journal_mode = MEMORY; PRAGMA synchronous = OFF;");
      createTables(database);
      database.exec("BEGIN");
    });
    this.#tables = new Tables(this.#database);
  }

  load(chunk: Bytes): void {
    this.#decoder.push(chunk);
    for (const table of this.#tables.families) table.flush(); // Buffered rows are views into the chunk.
    free(chunk);
  }

  /** Throws if the snapshot is truncated. */
  commit({ index, records }: Restored): void {
    this.#decoder.end();
    this.#tables.commit(index, records);
  }

  /** Makes the committed database the current one. */
  complete(): void {
    this.#database.close();
    this.#files.completeNext({ isDiscarded: this.isDiscarded });
  }

  abandon(): void {
    this.#database.close();
    this.#files.abandonNext();
  }
}
