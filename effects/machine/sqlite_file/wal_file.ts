// Reads SQLite's write-ahead log (WAL) without SQLite. The format is described at https://sqlite.org/fileformat2.html.
//
// A WAL is a header and a series of *frames*, each with a new version of one page of the database. The last frame of a
// transaction is its *commit frame*. SQLite overwrites a WAL from the beginning when it reuses it, and then picks a new
// *salt*, so frames with another salt are left over.
import { type Read, withFile } from "./files.ts";
import { DATABASE_HEADER_BYTES, generationIn, isLater } from "./database_header.ts";

export const WAL_HEADER_BYTES = 32;
const FRAME_HEADER_BYTES = 24;

/** The offsets of the fields in the headers of the WAL, and of each of its frames. */
const WAL_AT = { pageBytes: 8, salt: 16, checksum: 24 };
const FRAME_AT = { page: 0, pageCount: 4, salt: 8, checksum: 16 };

/** The salt of a WAL that has no valid header. */
const NO_SALT = 0n;

/** The committed part of a WAL. */
export class WalContents {
  /** Changes whenever SQLite starts to overwrite the WAL from its beginning. */
  salt = NO_SALT;
  /** The offset just past the last commit, or 0 if there is none. */
  bytes = 0;
  pageBytes = 0;
  /** The size of the database after the last commit, in pages. */
  pageCount = 0;
  /** Null if no commit has changed the first page, as in RaftKV up to 0.9.0, and in a machine up to 0.17.0. */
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
    if (generation !== null && this.generation !== null && isLater(this.generation, generation)) this.#reset(NO_SALT);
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
      if (!sum.acceptsHeader(header)) return false;
      const salt = header.getBigUint64(WAL_AT.salt);
      if (salt !== this.salt) this.#reset(salt);
      this.pageBytes = header.getUint32(WAL_AT.pageBytes);
      this.#scanFrames(read, size, checksums === "verify" ? sum : null, maxGeneration);
      return true;
    });
    if (!hasHeader) this.#reset(NO_SALT);
  }

  /** Stops at the first frame that is invalid, or is left from an earlier use of the WAL. A null `sum` verifies nothing. */
  #scanFrames(read: Read, size: number, sum: WalChecksum | null, maxGeneration: number | null): void {
    const frameBytes = FRAME_HEADER_BYTES + this.pageBytes;
    const uncommitted = new Map<number, number>();
    let { generation } = this;
    for (let at = Math.max(this.bytes, WAL_HEADER_BYTES); at + frameBytes <= size; at += frameBytes) {
      const frame = read(at, sum === null ? FRAME_HEADER_BYTES + DATABASE_HEADER_BYTES : frameBytes);
      if (frame === null || frame.getBigUint64(FRAME_AT.salt) !== this.salt) return;
      if (sum !== null && !sum.acceptsFrame(frame)) return;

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
    // The lowest bit of the magic number gives the byte order of the checksum.
    this.#isLittleEndian = header.getUint32(0) % 2 === 0;
  }

  /** Adds the WAL's header, and returns whether its stored checksum is right. */
  acceptsHeader(header: DataView): boolean {
    this.#add(header, 0, WAL_AT.checksum);
    return this.#matches(header, WAL_AT.checksum);
  }

  /** Adds the next frame, and returns whether its stored checksum is right. That covers all but the salt and itself. */
  acceptsFrame(frame: DataView): boolean {
    this.#add(frame, 0, FRAME_AT.salt);
    this.#add(frame, FRAME_HEADER_BYTES, frame.byteLength);
    return this.#matches(frame, FRAME_AT.checksum);
  }

  #add(view: DataView, from: number, to: number): void {
    let first = this.#first;
    let second = this.#second;
    for (let at = from; at < to; at += 8) {
      first = (first + view.getInt32(at, this.#isLittleEndian) + second) | 0;
      second = (second + view.getInt32(at + 4, this.#isLittleEndian) + first) | 0;
    }
    this.#first = first;
    this.#second = second;
  }

  #matches(view: DataView, at: number): boolean {
    return view.getInt32(at) === this.#first && view.getInt32(at + 4) === this.#second;
  }
}
