/**
 * The one connection that writes the database of a SQLite store.
 *
 * All of its tables change in one transaction. In WAL mode with `synchronous = NORMAL` a transaction is atomic at once, but
 * durable only after a checkpoint.
 *
 * @module
 */
import type { DatabaseSync } from "node:sqlite";
import type { Bytes } from "../../../../core/entry.ts";
import type { SystemRecord } from "../../../runtime/node/state_machine.ts";
import { STORED_FAMILIES } from "../pair.ts";
import { PairReader, tableOf } from "./pair_reader.ts";
import { checkVersion, connect, createTables, migrate, PAGE, writeFacts, writeRecords } from "./schema.ts";
import { forEachSorted } from "./sorted_records.ts";
import { TableWriter } from "./table_writer.ts";
import type { Commit, DatabaseStatus } from "./worker_messages.ts";

/** When SQLite's log begins again, its file is cut to this size. */
const KEPT_LOG = 64 << 20;

/** The one writing connection to a database. */
export class WritingConnection {
  readonly #database: DatabaseSync;
  readonly #tables: readonly TableWriter[];
  /** Made when it is first asked for. */
  #reader: PairReader | undefined;
  #applied: number;
  #durable: number;

  /** Opens the database at `path`, and creates it if there is none. Throws if it is not a database of RaftKV. */
  constructor(path: string) {
    this.#database = connect(path, 8 << 10, (database) => prepareToWrite(database, path));
    this.#applied = Number(this.#fact("applied") ?? 0);
    this.#tables = STORED_FAMILIES.map((cf) =>
      new TableWriter(this.#database, tableOf(cf), Number(this.#fact(`count ${cf}`) ?? 0))
    );
    this.#durable = 0;
    this.#checkpoint("TRUNCATE"); // What a killed process has written may not be on the disk yet.
  }

  get status(): DatabaseStatus {
    const applied = this.#applied;
    const durable = this.#durable;
    return { applied, durable, counts: this.#tables.map(({ count }) => count), logBytes: this.#logBytes() };
  }

  /** All the system records. */
  records(): readonly SystemRecord[] {
    const rows = this.#database.prepare("SELECT key, value FROM records ORDER BY key").all();
    return rows.map(({ key, value }) => ({ key: String(key), value: value instanceof Uint8Array ? value : null }));
  }

  /** The lengths of the values of `keys`; null where there is none. */
  lengths(family: number, keys: readonly Bytes[]): readonly (number | null)[] {
    this.#reader ??= new PairReader(this.#database);
    const reader = this.#reader;
    return keys.map((key) => reader.lengthOf(STORED_FAMILIES[family], key));
  }

  /** Stores blocks of changes, and what else has changed with them: all or nothing. */
  commit(blocks: readonly Bytes[], { cleared, index, records }: Omit<Commit, "type">): void {
    const database = this.#database;
    const tables = this.#tables;
    database.exec("BEGIN IMMEDIATE");
    for (const family of cleared) tables[family].clear();
    forEachSorted(blocks, (family, key, value) => {
      if (value === null) tables[family].remove(key);
      else tables[family].put(key, value);
    });
    for (const table of tables) table.flush();
    writeRecords(database, records);
    writeFacts(database, index, tables);
    database.exec("COMMIT");
    this.#applied = index;
  }

  /**
   * Makes what is committed durable, without waiting for readers. Where one of them still needs what is in the log, so that
   * not all of it can be taken into the database, `complete` syncs the log instead.
   */
  sync(complete: boolean): void {
    this.#checkpoint("PASSIVE");
    if (complete && this.#durable < this.#applied) this.#syncLog();
  }

  close(): void {
    this.#database.close();
  }

  #checkpoint(mode: "PASSIVE" | "TRUNCATE"): void {
    const row = this.#database.prepare(`PRAGMA wal_checkpoint(${mode})`).get();
    // SQLite syncs the database when it has taken in all of the log, and only then.
    if (row !== undefined && row["busy"] === 0 && row["log"] === row["checkpointed"]) this.#durable = this.#applied;
  }

  #syncLog(): void {
    this.#database.exec("PRAGMA synchronous = FULL; BEGIN IMMEDIATE");
    writeFacts(this.#database, this.#applied, this.#tables); // A transaction that changes nothing would not be synced.
    this.#database.exec("COMMIT; PRAGMA synchronous = NORMAL");
    this.#durable = this.#applied;
  }

  #logBytes(): number {
    const row = this.#database.prepare("PRAGMA wal_checkpoint(NOOP)").get();
    return row === undefined ? 0 : Number(row["log"]) * PAGE;
  }

  #fact(name: string): unknown {
    return factOf(this.#database, name);
  }
}

function prepareToWrite(database: DatabaseSync, path: string): void {
  database.exec("PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; PRAGMA wal_autocheckpoint = 0;");
  database.exec(`PRAGMA journal_size_limit = ${KEPT_LOG}`);
  const schema = database.prepare("SELECT count(*) AS tables FROM sqlite_schema").get();
  if (schema?.["tables"] === 0) createTables(database);
  const version = String(factOf(database, "version"));
  checkVersion(path, version);
  migrate(database, version);
}

function factOf(database: DatabaseSync, name: string): unknown {
  return database.prepare("SELECT value FROM facts WHERE name = ?").get(name)?.["value"];
}
