// A database in a file: how it is opened, read in workers, and replaced by a snapshot. `writer.ts` has all that changes it.
import { setImmediate as nextTurn } from "node:timers/promises";
import type { Bytes } from "../../../../core/entry.ts";
import { ABILITIES } from "../../../base/abilities.ts";
import { watchPath } from "../../../base/disk/unlinked.ts";
import { atExit } from "../../../base/platform/at_exit.ts";
import { reasonOf } from "../../../base/reason.ts";
import type { StateAbilities } from "../../abilities.ts";
import type { ManagingNode } from "../../managed.ts";
import { generationOf } from "../../sqlite_file/database_header.ts";
import { Wal } from "../../sqlite_file/wal.ts";
import { type Durability, type Restored, StateCorruption } from "../../state_machine.ts";
import { StoreFailure } from "../../store_failure.ts";
import type { SystemRecord } from "../../system_record.ts";
import type { Migration } from "../database/migrate.ts";
import { openWriter } from "../database/open.ts";
import { type Position, readRecords, readScrubbed } from "../database/own_tables.ts";
import type { Connection } from "../sql/connection.ts";
import { localFailure } from "../sql/errors.ts";
import type { SqlRow } from "../sql/values.ts";
import { digestSchemeOf, type Report, type Store } from "../store.ts";
import { DatabaseFiles, removeDatabase } from "./files.ts";
import { Readers } from "./readers.ts";
import { Reports } from "./reports.ts";
import type { RunningNote } from "./running_note.ts";
import { CHUNK_BYTES, readChunks, writeChunks } from "./snapshot_files.ts";
import { Thread } from "./thread.ts";
import { SharedTransaction } from "./transaction.ts";
import { Workers } from "./workers.ts";
import { Writer } from "./writer.ts";

/** How long the thread of a snapshot or a digest waits for the next one. */
const IDLE_MS = 5_000;

/** A copy needs this multiple of the database's size, so that it leaves room for commits. */
const COPY_ROOM = 1.25;

interface Opened {
  readonly writer: Writer;
  readonly records: readonly SystemRecord[];
  readonly isUnlinked: () => boolean;
  readonly scrubbed: number;
}

export class FileStore implements Store {
  readonly durability: Durability & { readonly [ABILITIES]: StateAbilities };
  readonly #files: DatabaseFiles;
  readonly #readers = new Readers();
  readonly #threads = new Workers(IDLE_MS);
  readonly #reports = new Reports(() => this.#writer, this.#readers);
  /** The snapshots that read the database file itself, so that it must stay open. */
  readonly #inPlaceReads = new Set<Promise<void>>();
  /** Those of the last digest, as they were logged. */
  #mismatches = "";
  #writer: Writer;
  #isUnlinked: () => boolean;
  #scrubbed: number;
  /** Resolves when the database that a scrub has replaced is closed and deleted. */
  #retiring: Promise<unknown> = Promise.resolve();
  /** Whether a snapshot has replaced the database, since the last call of `wasReplaced`. */
  #isNew = false;
  #closing: Promise<void> | null = null;
  readonly #cancelExitNote: () => void;

  constructor(directory: string) {
    const files = new DatabaseFiles(directory);
    this.#files = files;
    const notices: string[] = [];
    const { isUnlinked, records, scrubbed, writer } = this.#openOrQuarantine(notices);
    const { index } = writer.transaction.position;
    this.#writer = writer;
    this.#isUnlinked = isUnlinked;
    this.#scrubbed = scrubbed;
    writer.transaction.wasEdited = index > 0 && files.wasTouched;
    this.#cancelExitNote = atExit(() => {
      if (!this.#writer.transaction.wasEdited) files.noteExit();
    });
    this.durability = {
      index,
      records,
      notices,
      wasCorrupt: index === 0 && files.hasReplaced,
      durable: () => this.#writer.durable,
      sync: () => this.#writer.sync(),
      size: () => this.#writer.bytes,
      [ABILITIES]: {
        of: "state",
        isReplaceable: true,
        isUnlinked: () => this.#isUnlinked(),
        obstacle: () => this.#writer.obstacle,
        borrowedBytes: () => 0,
        onStart: () => {},
        discard: null,
      },
    };
  }

  get connection(): Connection {
    return this.#writer.connection;
  }

  get version(): number {
    return this.#writer.transaction.version;
  }

  get note(): RunningNote {
    return this.#files.running;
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

  dryRun<A>(work: (position: Position) => A): A | null {
    return this.#writer.dryRun(() => work(this.#writer.transaction.position));
  }

  migrate(migration: Migration): Promise<void> {
    return this.#writer.migrate(migration);
  }

  wasReplaced(): boolean {
    const isNew = this.#isNew;
    this.#isNew = false;
    return isNew;
  }

  wasEdited(): boolean {
    const { transaction } = this.#writer;
    const { wasEdited } = transaction;
    transaction.wasEdited = false;
    return wasEdited;
  }

  /** Throws after a local failure, which stops the node. A corrupt state is reported by the next command, query or digest. */
  tick(ms: number): void {
    this.#threads.tick(ms);
    this.#reports.tick(ms);
    try {
      this.#writer.tick(ms);
    } catch (error) {
      if (!(error instanceof StateCorruption)) throw error;
    }
  }

  /** No peer or backup must get damaged pages, so each path checks them first. */
  snapshot(isPrompt = false): AsyncIterable<Bytes> {
    return isPrompt && !this.#isUnlinked() ? this.#inPlace() : this.#copied();
  }

  /** Reads the database file itself, unless another reader keeps a part of the state in the WAL. */
  async *#inPlace(): AsyncGenerator<Bytes, void> {
    const writer = this.#writer;
    const copy = this.#files.newTemporary();
    const measured = Promise.withResolvers<number>();
    const done = Promise.withResolvers<void>();
    const { result } = this.#threads.lend((thread) =>
      writer.readFile(thread, async (isInFile) => {
        if (!isInFile) return await this.#copyChecked(thread, copy);
        measured.resolve(await thread.run("size"));
        await thread.run("verifyPinned");
        await done.promise;
      })
    );
    let isAborted = false;
    result.catch(() => isAborted = true);
    this.#inPlaceReads.add(done.promise);
    try {
      const size = await Promise.race([measured.promise, result]);
      if (size === undefined) return yield* readChunks(copy);
      const buffer = new Uint8Array(Math.min(CHUNK_BYTES, size));
      for (let at = 0; at < size; at += CHUNK_BYTES) {
        await nextTurn();
        if (isAborted) await result;
        const chunk = buffer.subarray(0, size - at);
        writer.readBytes(chunk, at);
        yield chunk;
      }
      // The pages are checked meanwhile, and a snapshot that fails before its end is discarded.
      done.resolve();
      await result;
    } finally {
      done.resolve();
      this.#inPlaceReads.delete(done.promise);
      await removeDatabase(copy);
    }
  }

  async *#copied(): AsyncGenerator<Bytes, void> {
    const isLost = this.#isUnlinked();
    const copy = isLost ? this.#files.newTemporaryElsewhere() : this.#files.newTemporary();
    try {
      if (isLost) {
        await this.#writer.copyTo(copy);
        await this.#threads.lend((thread) => thread.run("verify", copy).finally(() => thread.run("close"))).result;
      } else {
        await this.#read((thread) => this.#copyChecked(thread, copy));
      }
      yield* readChunks(copy);
    } finally {
      await removeDatabase(copy);
    }
  }

  async #copyChecked(thread: Thread, copy: string): Promise<void> {
    this.#requireRoom();
    await thread.run("copy", copy);
    await thread.run("verify", copy);
  }

  async digest(checksIndexes = true): Promise<string> {
    const { node } = this.#writer;
    const scheme = digestSchemeOf(node);
    const { digest, mismatches } = await this.#read((thread) => thread.run("digest", scheme, checksIndexes));
    const names = mismatches.join(", ");
    if (names !== "" && names !== this.#mismatches) {
      node?.warn(
        `An index does not match its rows, in ${names}. If only this node has that, it is repaired. ` +
          "Otherwise, rebuild the index in a migration",
      );
    }
    this.#mismatches = names;
    return digest;
  }

  report(report: Report, signal?: AbortSignal): Promise<SqlRow[]> {
    return this.#reports.run(report, signal);
  }

  async restore(chunks: AsyncIterable<Bytes>, { index, isRepair = false, records }: Restored): Promise<void> {
    const incoming = await this.#receive(chunks, { index, records });
    const { node } = this.#writer;
    await this.#writer.close();
    const old = this.#files.replaceWith(incoming, isRepair);
    await this.#reopen().sync();
    if (!isRepair) await this.#files.removeReplaced(old);
    else node?.report(`The repair has kept the old database as ${old}. Delete it when you no longer need it`);
    this.#isNew = true;
  }

  scrubbed(): number {
    return this.#scrubbed;
  }

  /** Only a copy is changed, so a failure or a kill leaves the database as it was. Queries and reports continue. */
  async scrub(erasure: number): Promise<void> {
    this.#requireRoom();
    const copy = this.#files.newTemporary();
    const release = this.#writer.node?.holdBatches();
    let retiring: Promise<void>;
    try {
      await this.#read(async (thread) => {
        await thread.run("copy", copy);
        // Commands can break a full-text index on every node, which no repair would fix.
        await thread.run("scrub", copy, erasure).catch((error) => {
          throw new StoreFailure(`Cannot rewrite a copy of the database. ${reasonOf(error)}`);
        });
      });
      if (this.#closing !== null) throw new StoreFailure("The database is closed.");
      retiring = this.#continueWith(copy);
      this.#retiring = retiring.catch(() => {});
    } finally {
      release?.();
      await removeDatabase(copy);
    }
    await retiring;
  }

  /** Switches to a copy of the present state, before it returns. */
  async #continueWith(copy: string): Promise<void> {
    const old = this.#writer;
    try {
      this.#files.replaceWith(copy, false);
      const { connection, transaction } = this.#reopen();
      connection.onWarning = old.connection.onWarning;
      transaction.wasEdited = old.transaction.wasEdited;
    } catch (error) {
      throw old.connection.fail(error); // The next start may open the copy, so the old file must take no further command.
    }
    await old.drained();
    await Promise.all(this.#inPlaceReads);
    await old.close();
    await this.#writer.sync();
    await this.#files.removeReplaced(old.path);
  }

  keptFiles(): readonly string[] {
    return this.#files.kept;
  }

  close(): Promise<void> {
    this.#readers.abortAll("the node has stopped");
    return this.#closing ??= Promise.all([
      this.#threads.close(),
      this.#reports.close(),
      this.#writer.close(),
      this.#retiring,
    ]).then(
      () => {
        this.#cancelExitNote();
        // The note would hide an edit that no node has learned of.
        if (!this.#writer.transaction.wasEdited) this.#files.noteClosed();
        this.#files.unlock();
      },
    );
  }

  #requireRoom(): void {
    if (this.#files.freeBytes >= COPY_ROOM * this.#writer.bytes) return;
    throw new StoreFailure(`The volume of ${this.#files.directory} has no room for a copy of the database.`);
  }

  /** Opens the database that has replaced the writer's. */
  #reopen(): Writer {
    const { isUnlinked, scrubbed, writer } = this.#open();
    writer.node = this.#writer.node;
    this.#writer = writer;
    this.#isUnlinked = isUnlinked;
    this.#scrubbed = scrubbed;
    return writer;
  }

  #read<A>(work: (thread: Thread) => Promise<A>): Promise<A> {
    return this.#threads.lend((thread) => this.#writer.read(thread, () => work(thread))).result;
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
        return this.#open(notices);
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

  #open(notices: string[] = []): Opened {
    const { path } = this.#files;
    let connection: Connection | null = null;
    try {
      const wal = Wal.recover(path);
      if (wal.notice !== null) notices.push(wal.notice);
      connection = openWriter(path);
      wal.opened(generationOf(connection.database));
      const writer = new Writer(new SharedTransaction(connection, path), this.#files, this.#readers);
      const { database } = connection;
      return { writer, records: readRecords(database), scrubbed: readScrubbed(database), isUnlinked: watchPath(path) };
    } catch (error) {
      connection?.database.close();
      const failure = localFailure(error);
      throw failure instanceof StateCorruption ? failure : new StoreFailure(`Cannot open ${path}: ${reasonOf(error)}.`);
    }
  }
}
