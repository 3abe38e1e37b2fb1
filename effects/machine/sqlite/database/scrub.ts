// Removes what a database still has of its deleted rows, in spite of `secure_delete`: their terms in full-text indexes, their
// rowids in interior pages, and the bytes that a row leaves behind when SQLite moves it to another page.
//
// `VACUUM` would remove the last two, but it can change rowids, and Deno refuses it to a program without all permissions. So this
// zeroes the unused bytes of a closed copy, by https://sqlite.org/fileformat2.html. It never moves or changes a row.
import { Buffer } from "node:buffer";
import type { DatabaseSync } from "node:sqlite";
import type { Bytes } from "../../../../core/entry.ts";
import { corruption } from "../sql/errors.ts";
import { quoteName } from "../sql/tokens.ts";
import { storeScrubbed } from "./own_tables.ts";
import { tablesOf } from "./tables.ts";

/** The bytes of a database that no connection has open. */
export interface Pages {
  read(into: Bytes, at: number): void;
  write(bytes: Bytes, at: number): void;
}

const FILE_HEADER_BYTES = 100;
const MAX_VARINT_BYTES = 9;

/** The first byte of a b-tree page. */
const INDEX_INTERIOR = 2;
const TABLE_INTERIOR = 5;
const INDEX_LEAF = 10;
const TABLE_LEAF = 13;

/** The first step, on a copy that is open. Returns the first page of each table and index, for `zeroUnusedBytes`. */
export function prepareScrub(database: DatabaseSync, erasure: number): readonly number[] {
  // A delete only adds a marker to an fts5 index. Merging all its segments drops both the marker and the terms.
  for (const { name } of tablesOf(database).filter(({ type }) => type === "virtual")) {
    database.prepare(`INSERT INTO ${quoteName(name)} (${quoteName(name)}) VALUES ('optimize')`).run();
  }
  storeScrubbed(database, erasure);
  const rows = database.prepare("SELECT rootpage FROM sqlite_schema WHERE rootpage > 0").all();
  return [1, ...rows.map(({ rootpage }) => Number(rootpage))]; // Page 1 has the schema.
}

/** Throws a `StateCorruption` if a page is malformed. The pages are then unusable. */
export function zeroUnusedBytes(pages: Pages, roots: readonly number[]): void {
  const scrubber = new PageScrubber(pages);
  scrubber.scrubTrees(roots);
  scrubber.scrubFreePages();
}

/** The pages that hold the part of a row that does not fit into its cell. */
interface Overflow {
  readonly first: number;
  readonly bytes: number;
}

class PageScrubber {
  readonly #pages: Pages;
  readonly #firstFreeTrunk: number;
  /** The bytes of a page that SQLite uses. */
  readonly #usable: number;
  /** The page that was loaded last, and its used bytes alone. */
  readonly #page: Uint8Array;
  readonly #clean: Uint8Array;
  readonly #view: DataView;
  #number = 0;
  /** By page number. A page with two uses would be damaged by the second. */
  readonly #isVisited: Uint8Array;
  /**
   * By page number: the file offset of the *separator* that follows the page's rowids, or 0. A separator is the key of a cell
   * in an interior page of a table.
   */
  readonly #separatorAt: Float64Array;
  /** The offset of the next varint. */
  #at = 0;

  constructor(pages: Pages) {
    const header = new DataView(new ArrayBuffer(FILE_HEADER_BYTES));
    pages.read(new Uint8Array(header.buffer), 0);
    const size = header.getUint16(16) === 1 ? 1 << 16 : header.getUint16(16);
    this.#pages = pages;
    this.#usable = size - header.getUint8(20);
    this.#firstFreeTrunk = header.getUint32(32);
    this.#page = new Uint8Array(size);
    this.#clean = new Uint8Array(size);
    this.#view = new DataView(this.#page.buffer);
    this.#isVisited = new Uint8Array(header.getUint32(28) + 1);
    this.#separatorAt = new Float64Array(this.#isVisited.length);
  }

  /** Reads each level in the order of the file, because random reads are many times slower once it exceeds the page cache. */
  scrubTrees(roots: readonly number[]): void {
    for (let level = roots; level.length > 0;) {
      const next: number[] = [];
      for (const number of Uint32Array.from(level).sort()) {
        for (const overflow of this.#scrubTreePage(number, next)) this.#scrubOverflow(overflow);
      }
      level = next;
    }
  }

  /** A trunk page has the number of the next trunk, and a list of pages without any content. */
  scrubFreePages(): void {
    for (let trunk = this.#firstFreeTrunk; trunk !== 0;) {
      this.#load(trunk);
      trunk = this.#view.getUint32(0);
      const count = this.#view.getUint32(4);
      this.#keep(0, 8 + 4 * count);
      const leaves = Array.from({ length: count }, (_, i) => this.#view.getUint32(8 + 4 * i));
      this.#store();
      for (const leaf of leaves) {
        this.#load(leaf);
        this.#store();
      }
    }
  }

  /** Adds the page's children to `pending`. */
  #scrubTreePage(number: number, pending: number[]): readonly Overflow[] {
    this.#load(number);
    const view = this.#view;
    const header = number === 1 ? FILE_HEADER_BYTES : 0;
    const type = view.getUint8(header);
    const isInterior = type === INDEX_INTERIOR || type === TABLE_INTERIOR;
    this.#require(isInterior || type === INDEX_LEAF || type === TABLE_LEAF);
    const pointers = header + (isInterior ? 12 : 8);
    const pointersEnd = pointers + 2 * view.getUint16(header + 3);
    const contentStart = view.getUint16(header + 5) || 1 << 16;
    this.#keep(0, pointersEnd);
    const addChild = (at: number, separatorAt: number): void => {
      const child = view.getUint32(at);
      pending.push(child);
      if (type === TABLE_INTERIOR) this.#separatorAt[child] = separatorAt;
    };
    if (isInterior) addChild(header + 8, this.#separatorAt[number]);

    const overflows: Overflow[] = [];
    let counted = view.getUint8(header + 7); // free fragments of up to three bytes
    for (let pointer = pointers; pointer < pointersEnd; pointer += 2) {
      const cell = view.getUint16(pointer);
      this.#require(cell >= contentStart && cell + 4 <= this.#usable);
      if (isInterior) addChild(cell, (number - 1) * this.#page.length + cell + 4);
      const size = Math.max(4, this.#endOfCell(type, isInterior ? cell + 4 : cell, overflows) - cell);
      this.#keep(cell, size);
      counted += size;
    }
    for (let block = view.getUint16(header + 1), end = contentStart; block !== 0; block = view.getUint16(block)) {
      this.#require(block >= end);
      this.#keep(block, 4);
      const size = view.getUint16(block + 2);
      this.#require(size >= 4);
      counted += size;
      end = block + size;
    }
    // Every byte is accounted for, so no cell is larger than it was measured.
    this.#require(counted === this.#usable - contentStart);
    this.#store();
    if (type === TABLE_LEAF && pointersEnd > pointers) this.#scrubSeparator(view.getUint16(pointersEnd - 2));
    return overflows;
  }

  /**
   * A separator keeps the rowid that was its leaf's last, even after that row is deleted. It may have any value from the
   * leaf's last rowid up to its own, so this lowers it, and keeps its length.
   */
  #scrubSeparator(lastCell: number): void {
    const at = this.#separatorAt[this.#number];
    if (at === 0) return;
    this.#at = lastCell;
    this.#varint(); // the size of the row
    const rowid = readVarint(this.#page.subarray(this.#at)).value;
    const bytes = new Uint8Array(Math.min(MAX_VARINT_BYTES, this.#page.length - at % this.#page.length));
    this.#pages.read(bytes, at);
    const { length, value } = readVarint(bytes);
    this.#require(rowid <= value);
    // A negative rowid needs all nine bytes.
    if (rowid < value) {
      this.#pages.write(encodeVarint(rowid < 0n && length < MAX_VARINT_BYTES ? 0n : rowid, length), at);
    }
  }

  /** `start` is past the cell's pointer to a child. */
  #endOfCell(type: number, start: number, overflows: Overflow[]): number {
    this.#at = start;
    const payload = type === TABLE_INTERIOR ? 0 : this.#varint();
    if (type === TABLE_INTERIOR || type === TABLE_LEAF) this.#varint(); // the rowid
    const usable = this.#usable;
    const maxLocal = type === TABLE_LEAF ? usable - 35 : Math.floor((usable - 12) * 64 / 255) - 23;
    if (payload <= maxLocal) return this.#at + payload;
    const minLocal = Math.floor((usable - 12) * 32 / 255) - 23;
    const fitting = minLocal + (payload - minLocal) % (usable - 4);
    const local = fitting <= maxLocal ? fitting : minLocal;
    this.#require(this.#at + local + 4 <= usable);
    overflows.push({ first: this.#view.getUint32(this.#at + local), bytes: payload - local });
    return this.#at + local + 4;
  }

  /** Each page begins with the number of the next, and only the last has unused bytes. */
  #scrubOverflow({ bytes, first }: Overflow): void {
    for (let number = first, left = bytes; left > 0; left -= this.#usable - 4) {
      this.#load(number);
      number = this.#view.getUint32(0);
      this.#keep(0, Math.min(this.#usable, 4 + left));
      this.#store();
    }
  }

  /** Faster than `readVarint`, but inexact for a large rowid. */
  #varint(): number {
    let value = 0;
    for (let length = 1;; length++) {
      const byte = this.#page[this.#at++];
      value = 128 * value + (byte & 0x7f);
      if (byte < 0x80 || length === MAX_VARINT_BYTES) return value;
    }
  }

  #load(number: number): void {
    this.#number = number;
    this.#require(number > 0 && this.#isVisited[number] === 0);
    this.#isVisited[number] = 1;
    this.#pages.read(this.#page, (number - 1) * this.#page.length);
    this.#clean.fill(0).set(this.#page.subarray(this.#usable), this.#usable);
  }

  #keep(start: number, length: number): void {
    const clean = this.#clean;
    const page = this.#page;
    this.#require(start + length <= this.#usable);
    for (let at = start; at < start + length; at++) clean[at] = page[at];
  }

  #store(): void {
    if (Buffer.compare(this.#clean, this.#page) === 0) return;
    this.#pages.write(this.#clean, (this.#number - 1) * this.#page.length);
  }

  #require(isWellFormed: boolean): void {
    if (!isWellFormed) throw corruption(`page ${this.#number} is malformed`);
  }
}

/** Each byte has seven bits, and a flag for whether another follows. The ninth has eight bits. */
function readVarint(bytes: Bytes): { readonly value: bigint; readonly length: number } {
  let value = 0n;
  for (let length = 1;; length++) {
    const byte = bytes[length - 1] ?? 0;
    if (length === MAX_VARINT_BYTES) return { value: BigInt.asIntN(64, value << 8n | BigInt(byte)), length };
    value = value << 7n | BigInt(byte & 0x7f);
    if (byte < 0x80) return { value, length };
  }
}

/** Pads `value` with leading zeros to `length` bytes. */
function encodeVarint(value: bigint, length: number): Bytes {
  const bytes = new Uint8Array(length);
  let rest = BigInt.asUintN(64, value);
  for (let at = length - 1; at >= 0; at--) {
    const bits = at === MAX_VARINT_BYTES - 1 ? 8 : 7;
    bytes[at] = Number(BigInt.asUintN(bits, rest)) | (at < length - 1 ? 0x80 : 0);
    rest >>= BigInt(bits);
  }
  return bytes;
}
