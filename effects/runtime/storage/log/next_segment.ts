/**
 * Preallocates the next segment by filling it with zeros. Overwriting zeros changes no file metadata, which halves
 * fsync latency. The filling is spread over the log's appends, so that no write has to wait for it.
 *
 * @module
 */
import type { DiskFile } from "../../disk/disk.ts";
import type { Folder } from "../folder.ts";
import type { Health } from "../health.ts";
import { segmentName } from "./segment.ts";

/** The maximum bytes per write, to avoid blocking the event loop. */
const ZERO_FILL_BYTES = 1 << 20;

/** The minimum bytes per write, because each write costs an fsync. */
const MIN_SLICE = 1 << 17;

const ZEROS = new Uint8Array(ZERO_FILL_BYTES);

export class NextSegment {
  readonly #health: Health;
  readonly file: DiskFile;
  #filled = 0;
  #synced = 0;
  #syncing: Promise<void> | null = null;

  constructor(folder: Folder, health: Health, readonly sequence: number, readonly size: number) {
    this.#health = health;
    this.file = folder.create(segmentName(sequence));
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

  /** Resolves when no sync is in flight. */
  async settle(): Promise<void> {
    if (this.#syncing !== null) await this.#syncing;
  }

  // Runs in the background. The next storage operation reports a failure.
  async #sync(): Promise<void> {
    const filled = this.#filled;
    try {
      await this.file.sync();
      this.#synced = filled;
    } catch (error) {
      this.#health.fail(error);
    }
    this.#syncing = null;
  }
}
