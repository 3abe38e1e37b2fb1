// Fsyncs a large file incrementally while it is written. One large fsync at the end would stall the log's fsyncs.
import type { Bytes } from "../../../../core/entry.ts";
import type { DiskFile } from "../../../base/disk/disk.ts";
import type { StorageHealth } from "../health.ts";
import type { StorageFailure } from "../storage.ts";

const MAX_UNSYNCED_BYTES = 1 << 22;
const MAX_BACKLOG_BYTES = 1 << 23;

/** An append-only file that is synced in the background. */
export class BackgroundSync {
  readonly #file: DiskFile;
  readonly #health: StorageHealth;
  #end: number;
  #unsynced = 0;
  #syncing: Promise<void> | null = null;
  #open = true;
  readonly #failed: (error: unknown) => StorageFailure;
  /** A failed fsync loses data even if a later one succeeds. */
  #syncError: unknown = null;

  /** `failed` receives the error of a write or sync, and returns the failure to throw. */
  constructor(file: DiskFile, health: StorageHealth, failed: (error: unknown) => StorageFailure) {
    this.#failed = failed;
    this.#file = file;
    this.#health = health;
    this.#end = file.size();
  }

  get size(): number {
    return this.#end;
  }

  write(bytes: Bytes): void {
    this.#health.check();
    try {
      this.#file.write(bytes, this.#end);
    } catch (error) {
      throw this.#failed(error);
    }
    this.#end += bytes.length;
    this.#unsynced += bytes.length;
    if (this.#unsynced < MAX_UNSYNCED_BYTES || this.#syncing !== null) return;
    this.#unsynced = 0;
    this.#syncing = this.#syncOnce();
  }

  /** The sync in progress, if the writes are far ahead of it. A writer that awaits it keeps every sync short. */
  get backlog(): Promise<void> | null {
    return this.#unsynced >= MAX_BACKLOG_BYTES ? this.#syncing : null;
  }

  /** Resolves when everything is durable. */
  async sync(): Promise<void> {
    if (this.#syncing !== null) await this.#syncing;
    await this.#syncOnce();
    if (this.#syncError !== null) throw this.#failed(this.#syncError);
    this.#health.check();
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
      this.#syncError ??= error;
      if (this.#open) this.#health.failUnlessFull(error);
    }
    this.#syncing = null;
  }
}
