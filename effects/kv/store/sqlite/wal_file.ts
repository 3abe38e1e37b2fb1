// Reads SQLite's write-ahead log (WAL) and database header without SQLite. The formats are described at
// https://sqlite.org/fileformat2.html.
import fs from "node:fs";
import { withSpareFiles } from "../../../base/platform/spare_files.ts";

export const WAL_HEADER_BYTES = 32;
const FRAME_HEADER_BYTES = 24;

/** The part of a database's first page that holds its size and its generation. */
export const DATABASE_HEADER_BYTES = 64;

/** "SQLi" in ASCII. */
const DATABASE_MAGIC = 0x53514c69;

/** The offsets of the fields in the headers of the database, the WAL, and each of its frames. */
const DATABASE_AT = { pageBytes: 16, writeVersion: 18, pageCount: 28, schemaVersion: 40, userVersion: 60 };
const WAL_AT = { pageBytes: 8, salt: 16, checksum: 24 };
const FRAME_AT = { page: 0, pageCount: 4, salt: 8, checksum: 16 };

export interface DatabaseHeader {
  readonly pageBytes: number;
  readonly pageCount: number;
  readonly generation: number;
  /** 1 with a rollback journal, and 2 with a WAL. */
  readonly writeVersion: number;
  readonly isInWalMode: boolean;
}

/** Returns null if the file is missing, too short or not a database. */
export function headerOf(path: string): DatabaseHeader | null {
  const view = withFile(path, (read) => read(0, DATABASE_HEADER_BYTES));
  if (view?.getUint32(0) !== DATABASE_MAGIC) return null;
  const pageBytes = view.getUint16(DATABASE_AT.pageBytes);
  const writeVersion = view.getUint8(DATABASE_AT.writeVersion);
  const pageCount = view.getUint32(DATABASE_AT.pageCount);
  return { pageBytes, pageCount, generation: generationIn(view), writeVersion, isInWalMode: writeVersion === 2 };
}

/**
 * The generation of the database whose first page starts at offset `at`. It rises with every commit: the store counts
 * its own in `user_version`, and SQLite counts the others that can move rows, such as `VACUUM`, in `schema_version`.
 */
export function generationIn(view: DataView, at = 0): number {
  return (view.getInt32(at + DATABASE_AT.userVersion) + view.getInt32(at + DATABASE_AT.schemaVersion)) | 0;
}

/** Compares two generations, which wrap around. */
export function isLater(generation: number, other: number): boolean {
  return ((generation - other) | 0) > 0;
}

/** The committed part of a WAL. */
export class WalContents {
  /** Changes whenever SQLite starts to overwrite the WAL from its beginning. It is 0 without a valid header. */
  salt = 0n;
  /** The offset just past the last commit, or 0 if there is none. */
  bytes = 0;
  pageBytes = 0;
  /** The size of the database after the last commit, in pages. */
  pageCount = 0;
  /** Null if no commit has changed the first page, which is possible up to release 0.9.0. */
  generation: number | null = null;
  /** The offset of the latest version of each page, by page number. */
  readonly pages = new Map<number, number>();
  readonly path: string;

  /** Verifies every frame, as SQLite's recovery does. */
  constructor(path: string) {
    this.path = path;
    this.#scan("verify", null);
  }

  /**
   * Adds the commits that were written since the last scan, without verifying them. Commits after `generation` are left
   * out: a commit that failed after writing its last frame is in the file, although SQLite ignores it.
   */
  update(generation: number | null = null): void {
    if (generation !== null && this.generation !== null && isLater(this.generation, generation)) this.#reset(0n);
    this.#scan("trust", generation);
  }

  #reset(salt: bigint): void {
    this.salt = salt;
    this.bytes = 0;
    this.pageCount = 0;
    this.generation = null;
    this.pages.clear();
  }

  #scan(checksums: "verify" | "trust", maxGeneration: number | null): void {
    const hasHeader = withFile(this.path, (read, size) => {
      const header = read(0, WAL_HEADER_BYTES);
      if (header === null) return false;
      const sum = new WalChecksum(header);
      sum.add(header, 0, WAL_AT.checksum);
      if (!sum.matches(header, WAL_AT.checksum)) return false;
      const salt = header.getBigUint64(WAL_AT.salt);
      if (salt !== this.salt) this.#reset(salt);
      this.pageBytes = header.getUint32(WAL_AT.pageBytes);
      this.#scanFrames(read, size, checksums === "verify" ? sum : null, maxGeneration);
      return true;
    });
    if (!hasHeader) this.#reset(0n);
  }

  #scanFrames(read: Read, size: number, sum: WalChecksum | null, maxGeneration: number | null): void {
    const frameBytes = FRAME_HEADER_BYTES + this.pageBytes;
    const uncommitted = new Map<number, number>();
    let { generation } = this;
    for (let at = Math.max(this.bytes, WAL_HEADER_BYTES); at + frameBytes <= size; at += frameBytes) {
      const frame = read(at, sum === null ? FRAME_HEADER_BYTES + DATABASE_HEADER_BYTES : frameBytes);
      if (frame === null || frame.getBigUint64(FRAME_AT.salt) !== this.salt) return;
      sum?.add(frame, 0, FRAME_AT.salt);
      sum?.add(frame, FRAME_HEADER_BYTES, frameBytes);
      if (sum?.matches(frame, FRAME_AT.checksum) === false) return;

      const page = frame.getUint32(FRAME_AT.page);
      const pageCount = frame.getUint32(FRAME_AT.pageCount);
      uncommitted.set(page, at + FRAME_HEADER_BYTES);
      if (page === 1) generation = generationIn(frame, FRAME_HEADER_BYTES);
      if (pageCount === 0) continue; // Only a commit frame holds the database's size.
      if (generation !== null && maxGeneration !== null && isLater(generation, maxGeneration)) return;
      this.bytes = at + frameBytes;
      this.pageCount = pageCount;
      this.generation = generation;
      for (const [page, offset] of uncommitted) this.pages.set(page, offset);
      uncommitted.clear();
    }
  }
}

/** The running checksum over a WAL's header and frames. */
class WalChecksum {
  readonly #isLittleEndian: boolean;
  #first = 0;
  #second = 0;

  constructor(header: DataView) {
    this.#isLittleEndian = header.getUint32(0) % 2 === 0;
  }

  add(view: DataView, from: number, to: number): void {
    let first = this.#first;
    let second = this.#second;
    for (let at = from; at < to; at += 8) {
      first = (first + view.getInt32(at, this.#isLittleEndian) + second) | 0;
      second = (second + view.getInt32(at + 4, this.#isLittleEndian) + first) | 0;
    }
    this.#first = first;
    this.#second = second;
  }

  matches(view: DataView, at: number): boolean {
    return view.getInt32(at) === this.#first && view.getInt32(at + 4) === this.#second;
  }
}

/** Reads `length` bytes at offset `at`, or returns null if the file ends before. */
export type Read = (at: number, length: number) => DataView | null;

/** Returns null if the file does not exist. */
export function withFile<A>(path: string, work: (read: Read, size: number) => A): A | null {
  let file: number;
  try {
    file = withSpareFiles(() => fs.openSync(path, "r"));
  } catch (error) {
    if (["ENOENT", "ENOTDIR"].includes(Object(error).code)) return null;
    throw error;
  }
  try {
    const read: Read = (at, length) => {
      const bytes = new Uint8Array(length);
      return fs.readSync(file, bytes, 0, length, at) === length ? new DataView(bytes.buffer) : null;
    };
    return work(read, fs.fstatSync(file).size);
  } finally {
    fs.closeSync(file);
  }
}
