// The transaction that many commands share. The log has made them durable already, so no reply waits for its commit.
import type { SystemRecord } from "../../system_record.ts";
import { type Position, storePosition, storeRecords } from "../database/own_tables.ts";
import type { Connection } from "../sql/connection.ts";
import { isBusy } from "../sql/errors.ts";

/** Fewer free pages stay in the file, so that a queue does not shrink and grow it all the time. */
const MIN_FREE_PAGES = 64;

export class SharedTransaction {
  readonly connection: Connection;
  /** Of the last batch, whether or not it is committed. */
  position: Position;
  isOpen = false;
  /** Whether the file has free pages that further commits will return to the volume. */
  isShrinking = false;
  /** Set when another program has committed, or the database is new to this node. */
  needsComparison = false;
  /** SQLite changes this number when another connection commits. */
  #dataVersion: unknown;
  /** The system records that have changed since the last commit. */
  readonly #records = new Map<string, SystemRecord>();

  constructor(connection: Connection, position: Position) {
    this.connection = connection;
    this.position = position;
    this.acceptCommits();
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
    this.needsComparison ||= this.#dataVersion !== before;
  }

  /** Opens the transaction, unless it is open. Returns false if another connection holds the write lock. */
  begin(): boolean {
    const { connection } = this;
    if (connection.failure !== null) throw connection.failure;
    if (this.isOpen) return true;
    try {
      connection.own("BEGIN IMMEDIATE").run();
    } catch (error) {
      if (isBusy(error)) return false;
      throw connection.fail(error);
    }
    return this.isOpen = true;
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
      connection.own("COMMIT").run();
    } catch (error) {
      throw connection.fail(error);
    }
    this.#records.clear();
    this.isOpen = false;
  }

  /** Runs `work` and undoes its writes. It leaves no lock behind. Returns null if it cannot run. */
  rehearse<A>(work: () => A): A | null {
    const { connection, isOpen: wasOpen } = this;
    try {
      if (!this.begin()) return null;
      connection.own("SAVEPOINT rehearsal").run();
      const result = work();
      connection.own("ROLLBACK TO rehearsal").run();
      connection.own(wasOpen ? "RELEASE rehearsal" : "ROLLBACK").run();
      this.isOpen = wasOpen;
      return result;
    } catch (error) {
      connection.fail(error);
      return null;
    }
  }
}
