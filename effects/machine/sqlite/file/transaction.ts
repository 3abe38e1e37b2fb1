// The transaction that many commands share. The log has made them durable already, so no reply waits for its commit.
import { CheckpointRoom } from "../../sqlite_file/checkpoint_room.ts";
import { StateCorruption } from "../../state_machine.ts";
import type { SystemRecord } from "../../system_record.ts";
import { execute, WRITER_CACHE_KIB } from "../database/open.ts";
import { type Position, readStored, storePosition, storeRecords } from "../database/own_tables.ts";
import type { Connection } from "../sql/connection.ts";
import { isBusy } from "../sql/errors.ts";

/** Fewer free pages stay in the file, so that a queue does not shrink and grow it all the time. */
const MIN_FREE_PAGES = 64;

const DRY_RUN_CACHE_PAGES = 64;

export class SharedTransaction {
  readonly connection: Connection;
  /** Close it after the last connection to the database. */
  readonly room: CheckpointRoom;
  /** Of the last batch, whether or not it is committed. */
  position: Position;
  version: number;
  isOpen = false;
  /** Whether the file has free pages that further commits will return to the volume. */
  isShrinking = false;
  /** Set when another program has committed. */
  wasEdited = false;
  /** SQLite changes this number when another connection commits. */
  #dataVersion: unknown;
  /** The system records that have changed since the last commit. */
  readonly #records = new Map<string, SystemRecord>();

  constructor(connection: Connection, path: string) {
    const { index, time, version } = readStored(connection.database);
    this.connection = connection;
    this.room = new CheckpointRoom(path, connection.database, WRITER_CACHE_KIB << 10);
    this.position = { index, time };
    this.version = version;
    this.acceptCommits();
  }

  /** Call when a worker has committed a migration. */
  migrated(): void {
    this.connection.forgetStatements();
    const { index, time, version } = readStored(this.connection.database);
    this.position = { index, time };
    this.version = version;
    this.isShrinking = true;
    this.room.reserveIfTight();
  }

  /** Call when a worker has committed. */
  acceptCommits(): void {
    this.#dataVersion = this.connection.own("PRAGMA data_version").get()?.data_version;
  }

  /** No worker may be writing. */
  noticeEdits(): void {
    const before = this.#dataVersion;
    try {
      this.acceptCommits();
    } catch (error) {
      if (!isBusy(error)) throw this.connection.fail(error);
    }
    this.wasEdited ||= this.#dataVersion !== before;
  }

  /** Opens the transaction, unless it is open. Returns false if another connection holds the write lock. */
  begin(): boolean {
    const { connection } = this;
    if (connection.failure !== null) throw connection.failure;
    if (this.isOpen) return true;
    try {
      connection.own("BEGIN IMMEDIATE").run();
      this.room.begin();
    } catch (error) {
      if (isBusy(error)) return false;
      throw connection.fail(error);
    }
    this.isOpen = true;
    return true;
  }

  applied(position: Position, records: readonly SystemRecord[]): void {
    this.position = position;
    for (const record of records) this.#records.set(record.key, record);
  }

  /** Call between batches. It also removes up to `maxVacuumPages` free pages from the file, which changes no rowid. */
  commit(maxVacuumPages = 0): void {
    const { connection } = this;
    if (connection.failure !== null) throw connection.failure;
    if (!this.isOpen) return;
    try {
      // Otherwise the position would be stored without the commands.
      if (!connection.database.isTransaction) throw new Error("SQLite has rolled back the transaction");
      storeRecords(connection, this.#records.values());
      storePosition(connection, this.position);
      const freePages = Number(connection.own("PRAGMA freelist_count").get()?.freelist_count);
      const isWasteful = freePages >= MIN_FREE_PAGES;
      if (isWasteful && maxVacuumPages > 0) {
        connection.database.prepare(`PRAGMA incremental_vacuum(${maxVacuumPages})`).all();
      }
      this.isShrinking = isWasteful && freePages > maxVacuumPages;
      this.room.commit();
    } catch (error) {
      throw connection.fail(error);
    }
    this.#records.clear();
    this.isOpen = false;
  }

  /** Blocks on an fsync. It has no effect while another connection uses the WAL. */
  truncateWal(): void {
    if (this.isOpen) return;
    try {
      this.connection.own("PRAGMA wal_checkpoint(TRUNCATE)").get();
      this.acceptCommits();
    } catch (error) {
      this.connection.fail(error);
    }
  }

  /**
   * Runs `work` in a transaction of its own, and rolls that back. It writes nearly all changed pages to the WAL, as a commit
   * would. Returns null if it cannot run, or if it fails, as on a full disk.
   */
  dryRun<A>(work: () => A): A | null {
    const { connection } = this;
    const { database } = connection;
    if (this.isOpen || connection.failure !== null || !this.begin()) return null;
    const cacheSize = database.prepare("PRAGMA cache_size").get()?.cache_size;
    try {
      execute(database, `PRAGMA cache_size = ${DRY_RUN_CACHE_PAGES}`);
      return work();
    } catch (error) {
      if (!(connection.fail(error) instanceof StateCorruption)) connection.failure = null;
      return null;
    } finally {
      this.isOpen = false;
      if (database.isTransaction) connection.own("ROLLBACK").run();
      execute(database, `PRAGMA cache_size = ${cacheSize}`);
    }
  }
}
