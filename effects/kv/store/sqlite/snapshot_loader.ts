// Builds a new database from a snapshot. It is written under a temporary name, so a crash leaves the old one in place.
import type { DatabaseSync } from "node:sqlite";
import type { Bytes } from "../../../../core/entry.ts";
import type { Restored } from "../../../runtime/node/state_machine.ts";
import { SnapshotDecoder } from "../snapshot_decoder.ts";
import { completePart, partPath, removeOthers } from "./database_files.ts";
import { connect, createTables, Tables } from "./schema.ts";
import { free } from "./blob.ts";

export class SnapshotLoader {
  readonly #folder: string;
  readonly #number: number;
  readonly #database: DatabaseSync;
  readonly #tables: Tables;
  readonly #decoder = new SnapshotDecoder((family, key, value) => this.#tables.families[family].set(key, value));

  /** Starts building `pairs-<number>.db` in `folder`. */
  constructor(folder: string, number: number) {
    this.#folder = folder;
    this.#number = number;
    removeOthers(folder, number - 1);
    this.#database = connect(partPath(folder, number), 2 << 10, (database) => {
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

  /** Makes the new database the current one. Throws if the snapshot is truncated. */
  complete({ index, records }: Restored): void {
    this.#decoder.end();
    this.#tables.commit(index, records);
    this.#database.close();
    completePart(this.#folder, this.#number);
  }

  abandon(): void {
    this.#database.close();
    removeOthers(this.#folder, this.#number - 1);
  }
}
