// Commits a memtable in small transactions, when the disk has no room for the WAL of a single large one. That takes two
// phases, whose format `pending_rows.ts` describes:
// - A compressed *copy* of the rows is stored, in *parts*. The commit takes effect with the last part.
// - The rows are then *pending*, and move from the copy into their tables a few at a time.
//
// The caller checkpoints between the steps, which frees the WAL's space.
import type { DatabaseSync } from "node:sqlite";
import { roomToFlush, roomToRewrite } from "../../../../core/disk/flush.ts";
import type { Bytes } from "../../../../core/entry.ts";
import { PairReader } from "./pair_reader.ts";
import { keepParts, type PendingRow, readPending, storeParts, toParts } from "./pending_rows.ts";
import { PAGE_BYTES } from "./schema.ts";
import { forEachSorted } from "./sorted_records.ts";
import type { Commit } from "./worker_messages.ts";

/** The compressed copy of a commit's rows, while it is being stored. */
interface RowCopy {
  readonly commit: Omit<Commit, "type">;
  readonly parts: readonly Bytes[];
  readonly storedParts: number;
  /** The room that the rest of the commit needs. */
  readonly roomBytes: number;
}

/** What a stepwise commit needs of the connection. A transaction returns false if it lacks space or the write lock. */
interface StepConnection {
  /** Runs a transaction that also stores the commit's index and records. */
  commit(commit: Omit<Commit, "type">, writeRows: () => void): boolean;
  /** Runs a transaction that leaves the applied index as it is. */
  write(write: () => void): boolean;
  /** Writes a row to its table, within a transaction. */
  setRow(row: PendingRow): void;
  /** Whether the last transaction has failed because another connection holds the write lock. */
  isLockedOut(): boolean;
  /** Records how much free space the commit waits for. */
  waitForSpace(bytes: number): false;
  /** The free space of the volume. */
  freeBytes(): number;
  /** The size of the free pages in the database. */
  unusedBytes(): number;
  /** The temporary space that one step may take. */
  scratchBytes(): number;
}

export class StepwiseCommit {
  readonly #database: DatabaseSync;
  readonly #connection: StepConnection;
  /** Set during the first phase. */
  #copy: RowCopy | null = null;
  /** During the second phase, the rows that remain to be written. */
  #pending: PendingRow[] | null = null;

  constructor(database: DatabaseSync, connection: StepConnection) {
    this.#database = database;
    this.#connection = connection;
  }

  get isUnfinished(): boolean {
    return this.#copy !== null || this.#pending !== null;
  }

  /** Loads the rows that a crash has left pending, if there are any. */
  resume(): void {
    this.#pending = readPending(this.#database);
  }

  /** Takes the first step of a commit. Returns false, and changes nothing, if there is no room even for that. */
  begin(blocks: Uint8Array<ArrayBuffer>, commit: Omit<Commit, "type">): boolean {
    const parts = toParts(blocks);
    const copyBytes = sizeOf(parts);
    const { growthBytes, stepBytes } = this.#measure(blocks, commit.cleared);
    const copy = { commit, parts, storedParts: 0, roomBytes: roomToFlush({ copyBytes, growthBytes, stepBytes }) };
    // Free pages of the database can hold the copy and the growth, but not the WAL of a step.
    const neededBytes = Math.max(
      copy.roomBytes - this.#connection.unusedBytes(),
      roomToFlush({ copyBytes: 0, growthBytes: 0, stepBytes }),
    );
    if (neededBytes <= this.#connection.freeBytes()) return this.#storeNextParts(copy);
    // An unfinished copy would only take the last space from the log, but one transaction can do no harm.
    if (copyBytes <= 2 * this.#connection.scratchBytes() && this.#storeParts(copy, parts.length)) return true;
    return this.#connection.waitForSpace(neededBytes);
  }

  /** Takes the next step of the last commit. Returns false if not even the smallest one fits. */
  continue(): boolean {
    if (this.#copy !== null) return this.#storeNextParts(this.#copy);
    const pending = this.#pending ?? [];
    // Even without any pending row, one step is needed to drop the copy.
    const maxRows = Math.min(pending.length + 1, Math.ceil(2 * this.#connection.scratchBytes() / PAGE_BYTES));
    if (this.#tryHalving(maxRows, (count) => this.#writeRows(pending, count))) return true;
    const pendingBytes = sizeOf(pending.flatMap(({ key, value }) => value === null ? [] : [key, value]));
    return this.#connection.waitForSpace(roomToRewrite(pendingBytes));
  }

  /** Returns the size of the largest row in `blocks`, and by how much they enlarge the tables. */
  #measure(blocks: Uint8Array<ArrayBuffer>, cleared: readonly number[]): { stepBytes: number; growthBytes: number } {
    const readers: PairReader[] = [];
    let stepBytes = 0;
    let growthBytes = 0;
    forEachSorted(blocks, (family, key, value) => {
      const reader = readers[family] ??= new PairReader(this.#database, family);
      const storedLength = cleared.includes(family) ? null : reader.lengthOf(key);
      const bytes = value === null ? 0 : key.length + value.length;
      stepBytes = Math.max(stepBytes, bytes);
      growthBytes += bytes - (storedLength === null ? 0 : key.length + storedLength);
    });
    return { stepBytes, growthBytes };
  }

  /** Stores as many further parts of the copy as fit into one step. */
  #storeNextParts(copy: RowCopy): boolean {
    const rest = copy.parts.slice(copy.storedParts);
    const scratchBytes = this.#connection.scratchBytes();
    const maxCount = countFitting(rest, scratchBytes);
    return this.#tryHalving(maxCount, (count) => this.#storeParts(copy, count)) ||
      this.#connection.waitForSpace(copy.roomBytes);
  }

  /** Stores the next `count` parts in one transaction. The one with the last part also advances the applied index. */
  #storeParts(copy: RowCopy, count: number): boolean {
    const { commit, parts, storedParts: from } = copy;
    const store = (): void => storeParts(this.#database, parts, from, from + count);
    if (from + count === parts.length) {
      if (!this.#connection.commit(commit, store)) return false;
      this.#copy = null;
      this.#pending = readPending(this.#database);
      return true;
    }
    if (!this.#connection.write(store)) return false;
    const roomBytes = copy.roomBytes - sizeOf(parts.slice(from, from + count));
    this.#copy = { ...copy, storedParts: from + count, roomBytes };
    return true;
  }

  /** Moves the first `count` pending rows into their tables, and drops the parts that are no longer needed. */
  #writeRows(pending: readonly PendingRow[], count: number): boolean {
    const isWritten = this.#connection.write(() => {
      keepParts(this.#database, pending.at(count)?.part ?? 0); // This comes first, so that the rows can reuse the pages.
      for (const row of pending.slice(0, count)) this.#connection.setRow(row);
    });
    if (isWritten) this.#pending = count >= pending.length ? null : pending.slice(count);
    return isWritten;
  }

  /** Tries ever smaller steps until one succeeds. */
  #tryHalving(maxCount: number, step: (count: number) => boolean): boolean {
    for (let count = maxCount; count > 0; count = Math.floor(count / 2)) {
      if (step(count)) return true;
      if (this.#connection.isLockedOut()) break;
    }
    return false;
  }
}

/** The number of leading parts that fit into `maxBytes`. The first part always counts. */
function countFitting(parts: readonly Bytes[], maxBytes: number): number {
  let bytes = 0;
  for (const [i, { length }] of parts.entries()) {
    bytes += length;
    if (i > 0 && bytes > maxBytes) return i;
  }
  return parts.length;
}

function sizeOf(arrays: readonly Bytes[]): number {
  return arrays.reduce((sum, { length }) => sum + length, 0);
}
