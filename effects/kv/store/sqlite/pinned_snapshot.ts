// Reads a consistent snapshot of the database while writes continue.
import type { DatabaseSync } from "node:sqlite";
import { SnapshotEncoder } from "../snapshot_encoder.ts";
import { pagesOf } from "./page_reader.ts";
import { connect } from "./schema.ts";
import { free } from "./blob.ts";

/** Holds a read transaction, which in WAL mode does not see later commits. */
export class PinnedSnapshot {
  readonly path: string;
  readonly #database: DatabaseSync;
  readonly #chunks: Iterator<Uint8Array<ArrayBuffer>, void>;

  constructor(path: string) {
    this.path = path;
    this.#database = connect(path, 2 << 10, (database) => {
      database.exec("BEGIN");
      database.prepare("SELECT * FROM facts").all(); // The first read fixes the snapshot.
    });
    this.#chunks = chunksOf(this.#database);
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

function* chunksOf(database: DatabaseSync): Generator<Uint8Array<ArrayBuffer>, void> {
  const encoder = new SnapshotEncoder();
  for (const { family, bytes, lengths } of pagesOf(database)) {
    encoder.addMany(family, bytes, lengths);
    free(bytes);
    yield* encoder.ready.splice(0);
  }
  encoder.end();
  yield* encoder.ready;
}
