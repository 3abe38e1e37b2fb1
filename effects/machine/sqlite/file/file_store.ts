// A database in a file: how it is opened, read in workers, and replaced by a snapshot. `writer.ts` has all that changes it.
import type { Bytes } from "../../../../core/entry.ts";
import { IS_UNLINKED, watchPath } from "../../../base/disk/unlinked.ts";
import { reasonOf } from "../../../base/reason.ts";
import type { ManagingNode } from "../../managed.ts";
import { type Durability, type Restored, StateCorruption } from "../../state_machine.ts";
import { StoreFailure } from "../../store_failure.ts";
import type { SystemRecord } from "../../system_record.ts";
import type { Migration } from "../database/migrate.ts";
import { openWriter } from "../database/open.ts";
import { type Position, readRecords } from "../database/own_tables.ts";
import type { Connection } from "../sql/connection.ts";
import { localFailure } from "../sql/errors.ts";
import { type SqlRow, toBound } from "../sql/values.ts";
import type { Report, Store } from "../store.ts";
import { DatabaseFiles, removeDatabase } from "./files.ts";
import { Readers } from "./readers.ts";
import { readChunks, writeChunks } from "./snapshot_files.ts";
import { Thread } from "./thread.ts";
import { SharedTransaction } from "./transaction.ts";
import { Writer } from "./writer.ts";

/** Further reports wait, because each takes a thread. */
const MAX_REPORTS = 4;

/** A copy needs this multiple of the database's size, so that it leaves room for commits. */
const COPY_ROOM = 1.25;

interface Opened {
  readonly writer: Writer;
  readonly records: readonly SystemRecord[];
  readonly isUnlinked: () => boolean;
}

export class FileStore implements Store {
  readonly durability: Durability & { [IS_UNLINKED](): boolean };
  readonly #files: DatabaseFiles;
  readonly #readers = new Readers();
  readonly #reports = new Set<Promise<unknown>>();
  #writer: Writer;
  #isUnlinked: () => boolean;
  #closing: Promise<void> | null = null;

  constructor(directory: string) {
    const files = new DatabaseFiles(directory);
    this.#files = files;
    const notices: string[] = [];
    const { isUnlinked, records, writer } = this.#openOrQuarantine(notices);
    const { index } = writer.transaction.position;
    this.#writer = writer;
    this.#isUnlinked = isUnlinked;
    writer.transaction.needsComparison = files.wasTouched;
    this.durability = {
      index,
      records,
      notices,
      wasCorrupt: index === 0 && files.hasReplaced,
      durable: () => this.#writer.durable,
      sync: () => this.#writer.sync(),
      size: () => this.#writer.bytes,
      [IS_UNLINKED]: () => this.#isUnlinked(),
    };
  }

  get connection(): Connection {
    return this.#writer.connection;
  }

  get version(): number {
    return this.#writer.transaction.version;
  }

  get isTight(): boolean {
    return this.#writer.pace.isTight;
  }

  attach(node: ManagingNode): void {
    this.#writer.node = node;
  }

  write<A>(steps: Iterator<void, A>): A | Promise<A> {
    return this.#writer.write(steps);
  }

  applied(position: Position, records: () => readonly SystemRecord[]): void {
    this.#writer.transaction.applied(position, records());
  }

  rehearse<A>(work: (position: Position) => A): A | null {
    return this.#writer.rehearse(() => work(this.#writer.transaction.position));
  }

  migrate(migration: Migration): Promise<void> {
    return this.#writer.migrate(migration);
  }

  wantsComparison(): boolean {
    const { transaction } = this.#writer;
    const { needsComparison } = transaction;
    transaction.needsComparison = false;
    return needsComparison;
  }

  /** Throws after a local failure, which stops the node. A corrupt state is reported by the next command, query or digest. */
  tick(ms: number): void {
    this.#readers.tick(ms);
    try {
      this.#writer.tick(ms);
    } catch (error) {
      if (!(error instanceof StateCorruption)) throw error;
    }
  }

  async *snapshot(): AsyncGenerator<Bytes, void> {
    if (this.#files.freeBytes < COPY_ROOM * this.#writer.bytes) {
      throw new StoreFailure(`The volume of ${this.#files.directory} has no room for a copy of the database.`);
    }
    const copy = this.#files.newTemporary();
    try {
      await this.#writer.read((thread) => thread.run("copy", copy));
      yield* readChunks(copy);
    } finally {
      await removeDatabase(copy);
    }
  }

  digest(): Promise<string> {
    return this.#writer.read((thread) => thread.run("digest"));
  }

  async report(report: Report, signal?: AbortSignal): Promise<SqlRow[]> {
    report.values.forEach(toBound); // A worker could not even receive some of the invalid values.
    while (this.#reports.size >= MAX_REPORTS) await raceWithAbort(Promise.race(this.#reports), signal);
    const result = this.#writer.read(async (thread) => {
      await thread.run("beginReport", report);
      const rows: SqlRow[] = [];
      for (let page = await thread.run("nextRows"); page.length > 0; page = await thread.run("nextRows")) {
        rows.push(...page);
      }
      return rows;
    }, signal);
    const ended: Promise<unknown> = result.catch(() => {}).then(() => this.#reports.delete(ended));
    this.#reports.add(ended);
    return await raceWithAbort(result, signal);
  }

  async restore(chunks: AsyncIterable<Bytes>, { index, isRepair = false, records }: Restored): Promise<void> {
    const incoming = await this.#receive(chunks, { index, records });
    const { node } = this.#writer;
    await this.#writer.close();
    const old = this.#files.replaceWith(incoming, isRepair);
    const { isUnlinked, writer } = this.#open();
    this.#writer = writer;
    this.#isUnlinked = isUnlinked;
    writer.node = node;
    await writer.sync();
    if (!isRepair) await removeDatabase(old);
    else node?.report(`The repair has kept the old database as ${old}. Delete it when you no longer need it`);
    // Until a copy has matched every voter, it cannot help to outvote an edited replica.
    writer.transaction.needsComparison = true;
  }

  close(): Promise<void> {
    return this.#closing ??= Promise.all([this.#readers.close(), this.#writer.close()]).then(() => {
      if (this.#writer.node !== null) this.#files.noteClosed();
      this.#files.unlock();
    });
  }

  /** Returns the path of a checked and synced database. */
  async #receive(chunks: AsyncIterable<Bytes>, at: Restored): Promise<string> {
    const incoming = this.#files.newTemporary();
    const adopter = new Thread();
    try {
      await writeChunks(incoming, chunks);
      await adopter.run("adopt", incoming, at).finally(() => adopter.end());
      return incoming;
    } catch (error) {
      await removeDatabase(incoming);
      // Asking for the same snapshot again would never end.
      throw error instanceof StateCorruption ? new StoreFailure(`Cannot use the snapshot. ${error.message}`) : error;
    }
  }

  #openOrQuarantine(notices: string[]): Opened {
    try {
      try {
        return this.#open();
      } catch (error) {
        if (!(error instanceof StateCorruption)) throw error;
        notices.push(`${error.message} It was renamed to ${this.#files.quarantine()}.`);
        return this.#open();
      }
    } catch (error) {
      this.#files.unlock();
      throw error;
    }
  }

  #open(): Opened {
    const { path } = this.#files;
    let connection: Connection | null = null;
    try {
      connection = openWriter(path);
      const writer = new Writer(new SharedTransaction(connection), this.#files, this.#readers);
      return { writer, records: readRecords(connection.database), isUnlinked: watchPath(path) };
    } catch (error) {
      connection?.database.close();
      const failure = localFailure(error);
      throw failure instanceof StateCorruption ? failure : new StoreFailure(`Cannot open ${path}: ${reasonOf(error)}.`);
    }
  }
}

function raceWithAbort<A>(work: Promise<A>, signal?: AbortSignal): Promise<A> {
  if (signal === undefined) return work;
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(signal.reason);
    if (signal.aborted) abort();
    signal.addEventListener("abort", abort);
    work.then(resolve, reject).finally(() => signal.removeEventListener("abort", abort));
  });
}
