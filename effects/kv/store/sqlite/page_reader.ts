// Reads and verifies all pairs of a database, for snapshots. It reads them in pages of many rows, which SQLite
// concatenates into one blob, because a call and an allocation per row would cost more than reading it.
import type { DatabaseSync, SQLOutputValue, StatementSync } from "node:sqlite";
import { type Bytes, NO_BYTES } from "../../../../core/entry.ts";
import { compareBytes } from "../../../base/bytes.ts";
import { isInstance } from "../../../base/realm.ts";
import { blob } from "../../../base/platform/sqlite_blob.ts";
import { successor } from "./pair_reader.ts";
import { corruptTable, tableName, verifiedValue } from "./row_checksum.ts";
import { readFacts } from "./schema.ts";

/** Consecutive pairs of one family. */
export interface Page {
  /** An index into `STORED_FAMILIES`. */
  readonly family: number;
  /** Keys and values, concatenated. */
  readonly bytes: Bytes;
  /** Alternating key and value lengths. */
  readonly lengths: readonly number[];
  /** The greatest key. */
  readonly last: Bytes;
}

const MAX_PAIRS = 1024;
/** Only a page with a single pair may be larger. */
const MAX_BYTES = 1 << 20;

/**
 * Yields all pairs, ordered by family and key. Throws `StateCorruption` if a row is corrupt or missing.
 *
 * SQLite concatenates rows in scan order but does not guarantee it, and requesting an order doubles the cost. A page is
 * therefore read again with an explicit order only if it fails `isSorted`.
 */
export function* pagesOf(database: DatabaseSync, isSorted = isInOrder): Generator<Page, void> {
  const { counts, hasChecksums } = readFacts(database);
  for (const [family, expected] of counts.entries()) {
    if (expected === 0) continue; // Older formats lack some tables.
    const statements = prepare(database, tableName(family), hasChecksums);
    let count = 0;
    for (const page of pagesOfFamily(family, statements, isSorted)) {
      count += pairCount(page);
      yield page;
      if (count > expected) break;
    }
    if (count !== expected) throw corruptTable(family, `expected ${expected} rows but found ${count}`);
  }
}

function* pagesOfFamily(family: number, statements: Statements, isSorted: typeof isInOrder): Generator<Page, void> {
  let start = blob(NO_BYTES);
  let limit = MAX_PAIRS;
  for (;;) {
    limit = fittingLimit(statements, start, limit);
    const row = statements.page.get(start, limit);
    if (row === undefined || row.count === 0) return;
    let page = parsePage(family, row);
    if (!isSorted(page)) {
      page = parsePage(family, statements.sortedPage.get(start, limit) ?? {});
      if (!isInOrder(page)) throw corruptTable(family, "keys are out of order");
    }
    yield page;
    if (pairCount(page) < limit) return;
    start = successor(page.last);
    // Pages grow again after a run of large values.
    limit = Math.min(2 * limit, MAX_PAIRS);
  }
}

/** Halves the number of rows until the page at `start` fits in `MAX_BYTES`, or has a single row. */
function fittingLimit(statements: Statements, start: Bytes, maxRows: number): number {
  let rows = maxRows;
  while (rows > 1 && Number(statements.size.get(start, rows)?.bytes ?? 0) > MAX_BYTES) rows >>= 1;
  return rows;
}

function parsePage(family: number, row: Record<string, SQLOutputValue>): Page {
  const { bytes, last } = row;
  if (!(isInstance(bytes, Uint8Array) && isInstance(last, Uint8Array)) || row.blobs !== row.count) {
    throw corruptTable(family);
  }
  const lengths = String(row.lengths).split(",").map(Number);
  const page: Page = { family, bytes, lengths, last };
  if (row.checksums !== undefined) verifyChecksums(page, String(row.checksums).split(","));
  return page;
}

function verifyChecksums({ bytes, family, lengths }: Page, checksums: readonly string[]): void {
  let keyAt = 0;
  for (let i = 0; i < lengths.length; i += 2) {
    const valueAt = keyAt + lengths[i];
    const end = valueAt + lengths[i + 1];
    verifiedValue(family, bytes.subarray(keyAt, valueAt), bytes.subarray(valueAt, end), Number(checksums[i / 2]));
    keyAt = end;
  }
}

function pairCount({ lengths }: Page): number {
  return lengths.length / 2;
}

/** Whether a page's keys are strictly ascending. */
export function isInOrder({ bytes, lengths }: Page): boolean {
  let before = bytes.subarray(0, 0);
  let at = 0;
  for (let i = 0; i < lengths.length; i += 2) {
    const key = bytes.subarray(at, at + lengths[i]);
    if (i > 0 && compareBytes(before, key) >= 0) return false;
    before = key;
    at += lengths[i] + lengths[i + 1];
  }
  return true;
}

/** Each takes the first key and the number of rows. */
type Statements = Record<"size" | "page" | "sortedPage", StatementSync>;

function prepare(database: DatabaseSync, table: string, hasChecksums: boolean): Statements {
  const rest = `FROM ${table} WHERE key >= ? ORDER BY key LIMIT ?`;
  // SQLite concatenates only text, but converts a blob to text byte for byte, including zeros.
  const page = (order: string): StatementSync =>
    database.prepare(`
      SELECT count(*) AS count, max(key) AS last, sum(typeof(key) = 'blob' AND typeof(value) = 'blob') AS blobs,
        ${hasChecksums ? `group_concat(CAST(checksum AS INTEGER), ',' ${order}) AS checksums,` : ""}
        CAST(group_concat(key || value, '' ${order}) AS BLOB) AS bytes,
        group_concat(length(key) || ',' || length(value), ',' ${order}) AS lengths
      FROM (SELECT * ${rest})
    `);
  return {
    size: database.prepare(`SELECT sum(bytes) AS bytes FROM (SELECT length(key) + length(value) AS bytes ${rest})`),
    page: page(""),
    sortedPage: page("ORDER BY key"),
  };
}
