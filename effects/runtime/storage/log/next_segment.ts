// Preallocates the next segment by filling it with zeros. Overwriting zeros changes no file metadata, which halves
// fsync latency. The filling is spread over the log's appends, so that no write has to wait for it.
import type { DiskFile } from "../../../base/disk/disk.ts";
import type { Folder } from "../folder.ts";
import type { StorageHealth } from "../health.ts";
import { segmentName } from "./segment.ts";

/** The maximum bytes per write, to avoid blocking the event loop. */
const ZERO_FILL_BYTES = 1 << 20;

/** The minimum bytes per write, because each write costs an fsync. */
const MIN_SLICE = 1 << 17;

const ZEROS = new Uint8Array(ZERO_FILL_BYTES);

export class NextSegment {
  readonly #health: StorageHealth;
  readonly file: DiskFile;
  #filled = 0;
  #synced = 0;
  #syncing: Promise<void> | null = null;
  /** Counts calls of `release`, which invalidate a sync that is in flight. */
  #releases = 0;

  constructor(folder: Folder, health: StorageHealth, readonly sequence: number, readonly size: number) {
    this.#health = health;
    this.file = createSegment(folder, sequence);
    try {
      folder.sync();
    } catch (error) {
      this.file.close();
      throw error;
    }
  }

  /** Whether the file is fully preallocated and synced. */
  get isReady(): boolean {
    return this.#synced === this.size;
  }

  /** Preallocates up to the fraction `share` of the file, by at most one slice per call. */
  advance(share: number): void {
    const due = Math.min(Math.ceil(share * this.size), this.size) - this.#filled;
    if (due >= MIN_SLICE || (due > 0 && share >= 1)) {
      const slice = Math.min(due, ZERO_FILL_BYTES);
      this.file.write(ZEROS.subarray(0, slice), this.#filled);
      this.#filled += slice;
    }
    if (this.#syncing === null && this.#synced < this.#filled) this.#syncing = this.#sync();
  }

  /** Returns the preallocated space to the volume. */
  release(): void {
    this.file.truncate(0);
    this.#filled = 0;
    this.#synced = 0;
    this.#releases++;
  }

  /** Resolves when no sync is in flight. */
  async settle(): Promise<void> {
    if (this.#syncing !== null) await this.#syncing;
  }

  // Runs in the background. The next storage operation reports a failure.
  async #sync(): Promise<void> {
    const filled = this.#filled;
    const releases = this.#releases;
    try {
      await this.file.sync();
      if (releases === this.#releases) this.#synced = filled;
    } catch (error) {
      this.#health.fail(error);
    }
    this.#syncing = null;
  }
}

/** Numbers must be consecutive, so a stray file with this one has to move. An empty file may be from a failed attempt. */
export function createSegment(folder: Folder, sequence: number): DiskFile {
  const name = segmentName(sequence);
  if (folder.list().includes(name) && folder.head(name, 1).length > 0) folder.vacate(name);
  return folder.create(name);
}
