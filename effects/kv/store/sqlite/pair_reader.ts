// Point reads and scans on one table of a SQLite store. Every row is verified against its checksum. A missing key is
// verified too, by checking its two neighbors, because corruption could otherwise hide a row.
import type { DatabaseSync, StatementSync } from "node:sqlite";
import type { Bytes } from "../../../../core/entry.ts";
import { compareBytes, equalBytes } from "../../../base/bytes.ts";
import type { Pair } from "../pair.ts";
import { blob } from "../../../base/platform/sqlite_blob.ts";
import { corruptTable, tableName, verifiedKey, verifiedValue } from "./row_checksum.ts";

/** A scan prefetches values up to this size and reads larger ones on demand, which bounds its memory. */
const MAX_PREFETCH_BYTES = 2048;
const MAX_PAGE_ROWS = 512;
const MAX_GAPS = 8;

/** Reads one table. Every method throws `StateCorruption` instead of returning corrupt data. */
export class PairReader {
  readonly #table: number;
  readonly #value: StatementSync;
  readonly #length: StatementSync;
  readonly #neighbors: StatementSync;
  readonly #page: StatementSync;
  /** Key ranges that are known to be empty. Verifying a miss is costly, and misses tend to be close together. */
  #gaps: readonly { readonly after?: Bytes; readonly before?: Bytes }[] = [];

  constructor(database: DatabaseSync, table: number) {
    const from = `FROM ${tableName(table)} WHERE`;
    const header = "checksum, length(value) AS length";
    this.#table = table;
    this.#value = database.prepare(`SELECT checksum, value ${from} key = ?`);
    this.#length = database.prepare(`SELECT ${header} ${from} key = ?`);
    this.#neighbors = database.prepare(`
      SELECT * FROM (SELECT key, ${header} ${from} key >= ? ORDER BY key LIMIT 1) UNION ALL
      SELECT * FROM (SELECT key, ${header} ${from} key < ? ORDER BY key DESC LIMIT 1)
    `);
    this.#page = database.prepare(`
      SELECT key, ${header}, iif(length(value) <= ${MAX_PREFETCH_BYTES}, value, NULL) AS value
      ${from} key >= ? ORDER BY key LIMIT ?
    `);
  }

  /** Call when the table may have changed. */
  invalidate(): void {
    this.#gaps = [];
  }

  get(key: Bytes): Bytes | null {
    if (this.#isInGap(key)) return null;
    // For a missing row, Node 22.5 returns a row of nulls.
    const { value = null, checksum } = this.#value.get(blob(key)) ?? {};
    return value === null ? this.#verifyAbsent(key) : verifiedValue(this.#table, key, value, checksum);
  }

  /** Returns the value's length without reading the value. */
  lengthOf(key: Bytes): number | null {
    if (this.#isInGap(key)) return null;
    const { length = null, checksum } = this.#length.get(blob(key)) ?? {};
    if (length === null) return this.#verifyAbsent(key);
    verifiedKey(this.#table, key, length, checksum);
    return Number(length);
  }

  /** Iterates in key order from `start`. `expected` is the number of rows to fetch with the first query. */
  *from(start: Bytes, expected: number = MAX_PAGE_ROWS): Generator<Pair, void> {
    const table = this.#table;
    let last: Bytes | null = null;
    for (let limit = Math.min(expected, MAX_PAGE_ROWS);; limit = Math.min(2 * limit, MAX_PAGE_ROWS)) {
      const next: Bytes = last === null ? blob(start) : successor(last);
      this.#verifiedNeighbors(next);
      const rows = this.#page.all(next, limit);
      for (const row of rows) {
        const key = verifiedKey(table, row.key, row.length, row.checksum);
        if (last !== null && compareBytes(last, key) >= 0) throw corruptTable(table, "keys are out of order");
        yield { key, value: verifiedValue(table, key, row.value ?? this.#value.get(blob(key))?.value, row.checksum) };
        last = key;
      }
      if (rows.length < limit) return;
    }
  }

  #verifyAbsent(key: Bytes): null {
    const neighbors = this.#verifiedNeighbors(key);
    if (neighbors.some((other) => equalBytes(other, key))) throw corruptTable(this.#table);
    const gap = {
      after: neighbors.find((other) => compareBytes(other, key) < 0),
      before: neighbors.find((other) => compareBytes(other, key) > 0),
    };
    this.#gaps = [gap, ...this.#gaps.slice(0, MAX_GAPS - 1)];
    return null;
  }

  #isInGap(key: Bytes): boolean {
    return this.#gaps.some(({ after, before }) =>
      (after === undefined || compareBytes(after, key) < 0) && (before === undefined || compareBytes(key, before) < 0)
    );
  }

  /** A corrupt key can make a B-tree search miss a row. The search then ends right next to the corrupt key. */
  #verifiedNeighbors(key: Bytes): readonly Bytes[] {
    return this.#neighbors.all(blob(key), blob(key)).map((row) =>
      verifiedKey(this.#table, row.key, row.length, row.checksum)
    );
  }
}

/** The smallest key that is greater than `key`. */
export function successor(key: Bytes): Bytes {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
}
