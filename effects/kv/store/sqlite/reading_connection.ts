// The connection through which the main thread reads a store's database. The worker thread does all writing.
import type { DatabaseSync } from "node:sqlite";
import { watchPath } from "../../../base/disk/unlinked.ts";
import { PairReader } from "./pair_reader.ts";
import { connect } from "./schema.ts";

/**
 * The main thread's read-only connection. It keeps a read transaction open, because starting one costs more than
 * reading a value. Call `refresh` to see later commits.
 */
export class ReadingConnection {
  readonly #database: DatabaseSync;
  readonly #readers: PairReader[] = [];
  #inTransaction = false;
  #isClosed = false;
  readonly #isGone: () => boolean;
  readonly path: string;

  constructor(path: string, cacheBytes: number) {
    this.path = path;
    this.#database = connect(path, cacheBytes >> 10, (database) => database.exec("PRAGMA query_only = ON"));
    this.#isGone = watchPath(path);
  }

  /** Whether the file was deleted or replaced by someone else. The store closes its reader before it removes a database. */
  get isUnlinked(): boolean {
    return !this.#isClosed && this.#isGone();
  }

  /** Returns the reader for a family, starting a transaction if none is open. */
  table(family: number): PairReader {
    if (!this.#inTransaction) this.#database.exec("BEGIN");
    this.#inTransaction = true;
    return this.#readers[family] ??= new PairReader(this.#database, family);
  }

  /** Ends the read transaction, which also allows SQLite to reset its WAL. */
  refresh(): void {
    this.#readers.forEach((reader) => reader.invalidate());
    if (this.#inTransaction) this.#database.exec("ROLLBACK");
    this.#inTransaction = false;
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#inTransaction = false;
    this.#database.close();
  }
}
