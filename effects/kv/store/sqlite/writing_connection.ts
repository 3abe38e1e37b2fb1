/**
 * The only connection that writes to a store's database.
 *
 * Each flush is one transaction. In WAL mode with `synchronous = NORMAL`, a transaction is atomic at once but durable
 * only after a checkpoint.
 *
 * @module
 */
import type { DatabaseSync } from "node:sqlite";
import type { SystemRecord } from "../../../runtime/node/state_machine.ts";
import { PairReader } from "./pair_reader.ts";
import { BUSY_TIMEOUT_MS, connect, createTables, PAGE_BYTES, readFacts, readRecords, Tables } from "./schema.ts";
import { forEachSorted } from "./sorted_records.ts";
import type { Commit, DatabaseStatus } from "./worker_messages.ts";

/** The size to which the WAL file is truncated when SQLite resets it. */
const MAX_IDLE_WAL_BYTES = 64 << 20;

/** Pages to release per vacuum step. Flushes run between the steps. */
const VACUUM_PAGES = 2048;

export class WritingConnection {
  /** False for a version 1 database, which must be converted before it is written to. */
  readonly hasChecksums: boolean;
  readonly #database: DatabaseSync;
  readonly #tables: Tables;
  #applied: number;
  #durable = 0;

  /** Opens or creates the database at `path`. Throws if it is not a RaftKV database. */
  constructor(path: string, cacheBytes: number) {
    this.#database = connect(path, cacheBytes >> 10, prepareToWrite);
    ({ applied: this.#applied, hasChecksums: this.hasChecksums } = readFacts(this.#database));
    this.#tables = new Tables(this.#database);
    this.#checkpoint("TRUNCATE"); // A killed process may have left commits that are not synced yet.
  }

  get status(): DatabaseStatus {
    const bytes = (pragma: string, column = pragma): number =>
      Number(this.#database.prepare(`PRAGMA ${pragma}`).get()?.[column] ?? 0) * PAGE_BYTES;
    return {
      applied: this.#applied,
      durable: this.#durable,
      counts: this.#tables.families.map(({ count }) => count),
      logBytes: bytes("wal_checkpoint(NOOP)", "log"),
      fileBytes: bytes("page_count"),
      freeBytes: bytes("freelist_count"),
    };
  }

  records(): readonly SystemRecord[] {
    return readRecords(this.#database);
  }

  /** Returns the number of keys that a family would have after committing `blocks`. */
  countWith(blocks: Uint8Array<ArrayBuffer>, family: number, isCleared: boolean): number {
    let count = isCleared ? 0 : this.#tables.families[family].count;
    const stored = new PairReader(this.#database, family);
    const isEmpty = count === 0;
    this.#database.exec("BEGIN");
    forEachSorted(blocks, (other, key, value) => {
      if (other === family) count += Number(value !== null) - Number(!isEmpty && stored.lengthOf(key) !== null);
    });
    this.#database.exec("COMMIT");
    return count;
  }

  /** Atomically writes a memtable's blocks and metadata. */
  commit(blocks: Uint8Array<ArrayBuffer>, { cleared, index, records }: Omit<Commit, "type">): void {
    const { families } = this.#tables;
    this.#database.exec("BEGIN IMMEDIATE");
    for (const family of cleared) families[family].clear();
    forEachSorted(blocks, (family, key, value) => families[family].set(key, value));
    this.#tables.commit(index, records);
    this.#applied = index;
  }

  /** Checkpoints without waiting for readers. If a reader blocks the checkpoint, `complete` fsyncs the WAL instead. */
  sync(complete: boolean): void {
    this.#checkpoint("PASSIVE");
    if (!complete || this.#durable >= this.#applied) return;
    this.#database.exec("PRAGMA synchronous = FULL; BEGIN IMMEDIATE");
    this.#tables.commit(this.#applied, []); // Rewrites the facts, because an empty transaction would not be synced.
    this.#database.exec("PRAGMA synchronous = NORMAL");
    this.#durable = this.#applied;
  }

  /** Releases some free pages. The file shrinks at the next checkpoint. */
  vacuum(): void {
    // Each step of the statement releases one page, and Deno's `exec` would take only the first step.
    this.#database.prepare(`PRAGMA incremental_vacuum(${VACUUM_PAGES})`).all();
  }

  /** Empties the WAL file, unless a reader is using it. */
  truncateWal(): void {
    this.#database.exec("PRAGMA busy_timeout = 0");
    this.#checkpoint("TRUNCATE");
    this.#database.exec(`PRAGMA busy_timeout = ${BUSY_TIMEOUT_MS}`);
  }

  close(): void {
    this.#database.close();
  }

  #checkpoint(mode: "PASSIVE" | "TRUNCATE"): void {
    const row = this.#database.prepare(`PRAGMA wal_checkpoint(${mode})`).get();
    // SQLite fsyncs the database only after a checkpoint that covers the whole WAL.
    if (row !== undefined && row["busy"] === 0 && row["log"] === row["checkpointed"]) this.#durable = this.#applied;
  }
}

function prepareToWrite(database: DatabaseSync): void {
  if (database.prepare("SELECT count(*) AS tables FROM sqlite_schema").get()?.tables === 0) createTables(database);
  readFacts(database); // Reject an unusable database before changing it.
  database.exec("PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; PRAGMA wal_autocheckpoint = 0;");
  database.exec(`PRAGMA journal_size_limit = ${MAX_IDLE_WAL_BYTES}`);
}
