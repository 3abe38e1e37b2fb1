/**
 * Fsyncs a large file incrementally while it is written. One large fsync at the end would stall the log's fsyncs.
 *
 * @module
 */
import type { Bytes } from "../../../../core/entry.ts";
import type { DiskFile } from "../../disk/disk.ts";
import type { Health } from "../health.ts";

const MAX_UNSYNCED_BYTES = 1 << 22;

/** An append-only file that is synced in the background. */
export class BackgroundSync {
  readonly #file: DiskFile;
  readonly #health: Health;
  #end: number;
  #unsynced = 0;
  #syncing: Promise<void> | null = null;
  #open = true;

  constructor(file: DiskFile, health: Health) {
    this.#file = file;
    this.#health = health;
    this.#end = file.size();
  }

  get size(): number {
    return this.#end;
  }

  write(bytes: Bytes): void {
    this.#health.attempt(() => this.#file.write(bytes, this.#end));
    this.#end += bytes.length;
    this.#unsynced += bytes.length;
    if (this.#unsynced < MAX_UNSYNCED_BYTES || this.#syncing !== null) return;
    this.#unsynced = 0;
    this.#syncing = this.#syncOnce();
  }

  /** Resolves when everything is durable. */
  async sync(): Promise<void> {
    if (this.#syncing !== null) await this.#syncing;
    await this.#health.settled(this.#file.sync());
  }

  /** Closes the file without syncing it. */
  close(): void {
    if (!this.#open) return;
    this.#open = false;
    this.#file.close();
  }

  // Runs in the background. The next storage operation reports a failure.
  async #syncOnce(): Promise<void> {
    try {
      await this.#file.sync();
    } catch (error) {
      if (this.#open) this.#health.fail(error);
    }
    this.#syncing = null;
  }
}
