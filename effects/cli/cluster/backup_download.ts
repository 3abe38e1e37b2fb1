// Writes a downloaded backup to its file. The bytes go to `FILE.part`, which is synced and verified before it is renamed,
// so a file with the final name is always complete. A failure leaves no file behind.
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import type { Snapshot } from "../../../core/snapshot.ts";
import type { Clock } from "../../base/clock/clock.ts";
import type { Disk, DiskFile } from "../../base/disk/disk.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import { attemptNow, Problem } from "../../base/problem.ts";
import { openBackupFile } from "../../runtime/backup/backup_file.ts";
import { verifyChunks } from "../../runtime/storage/snapshots/snapshot_format.ts";
import { Writer } from "../../wire/writer.ts";
import { Failure } from "../exit_code.ts";

/** The download fails after this long without data. */
const IDLE_TIMEOUT_MS = 60_000;

/** The file is synced in steps, because one large fsync would delay those of a node on the same disk. */
const SYNC_BYTES = 16 << 20;

/** The network delivers small chunks, and a write for each would double the file system's work. */
const WRITE_BYTES = 1 << 19;

export interface Download {
  readonly body: ReadableStream<Bytes>;
  /** The announced size in bytes. */
  readonly size: number;
}

/** Called with the number of bytes received so far. */
type ReportProgress = (received: number) => void | Promise<void>;

export class BackupDestination {
  readonly #path: string;
  readonly #partPath: string;
  readonly #directory: string;
  readonly #name: string;
  readonly #disk: Disk;
  readonly #clock: Clock;

  /** Throws `BadInput` unless `path` names a file that does not exist yet. */
  constructor(path: string, disk: Disk, clock: Clock) {
    const slash = path.lastIndexOf("/");
    this.#path = path;
    this.#partPath = `${path}.part`;
    this.#directory = slash === 0 ? "/" : path.slice(0, Math.max(slash, 0));
    this.#name = path.slice(slash + 1);
    this.#disk = disk;
    this.#clock = clock;
    if (path === "-") {
      throw new BadInput("Cannot write a backup to standard output, where it could not be verified. Specify a file.");
    }
    try {
      if (this.#name === "") throw new Problem("it is a directory. Specify a file.");
      if (this.#exists()) throw new Problem("the file already exists. Choose another name.");
    } catch (error) {
      throw error instanceof Problem ? new BadInput(`Cannot write ${path}: ${error.message}`) : error;
    }
  }

  /** Resolves with the backup's position once the file is durable. Throws `Failure`. */
  async receive(download: Download, progress: ReportProgress): Promise<Snapshot> {
    try {
      const unlock = await withWriteErrors(this.#partPath, () => this.#lock());
      return await this.#receiveLocked(download, progress).finally(unlock);
    } finally {
      await download.body.cancel().catch(() => {}); // a no-op if the stream has ended
    }
  }

  async #receiveLocked(download: Download, progress: ReportProgress): Promise<Snapshot> {
    try {
      await withWriteErrors(this.#partPath, () => this.#writePart(download, progress));
      const snapshot = await this.#verifyPart();
      await withWriteErrors(this.#path, () => this.#publish());
      return snapshot;
    } catch (error) {
      attemptNow(() => this.#disk.remove(this.#partPath)); // best effort: the original error is more useful
      throw error;
    }
  }

  #exists(): boolean {
    return this.#disk.list(this.#directory).includes(this.#name);
  }

  #lock(): () => void {
    const unlock = O.toNullable(this.#disk.lock(this.#partPath));
    if (unlock === null) throw new Problem("another process is writing it.");
    return unlock;
  }

  async #writePart(download: Download, progress: ReportProgress): Promise<void> {
    const file = this.#disk.open(this.#partPath, { create: true });
    try {
      file.truncate(0); // discards the remains of an earlier attempt
      await copy(download, file, this.#clock, progress);
      await file.sync();
    } finally {
      file.close();
    }
  }

  async #verifyPart(): Promise<Snapshot> {
    try {
      const backup = openBackupFile(this.#disk, this.#partPath, this.#clock);
      await verifyChunks(backup).finally(() => backup.close());
      return backup.snapshot;
    } catch (error) {
      throw error instanceof Problem ? new Failure(`The download is not a valid backup. ${error.message}`) : error;
    }
  }

  #publish(): void {
    if (this.#exists()) throw new Problem("the file already exists.");
    this.#disk.rename(this.#partPath, this.#path);
    this.#disk.syncFolder(this.#directory);
  }
}

/** Runs `work`, and turns a problem of the disk into a `Failure` that names `path`. */
async function withWriteErrors<A>(path: string, work: () => A | Promise<A>): Promise<A> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof Failure || !(error instanceof Problem)) throw error;
    throw new Failure(`Cannot write ${path}: ${error.message}`);
  }
}

async function copy({ body, size }: Download, file: DiskFile, clock: Clock, progress: ReportProgress): Promise<void> {
  const reader = body.getReader();
  const unwritten = new Writer(2 * WRITE_BYTES);
  let received = 0;
  try {
    while (true) {
      const chunk = await nextChunk(reader, clock);
      if (chunk === "End") break;
      if (chunk === "Silence") {
        throw new Failure(
          `No data arrived for ${IDLE_TIMEOUT_MS / 1_000} seconds, after ${received} of ${size} bytes.`,
        );
      }
      if (chunk === "Broken") throw new Failure(`The connection broke after ${received} of ${size} bytes.`);
      received += chunk.length;
      if (received > size) throw new Failure(`Received more than the announced ${size} bytes.`);
      unwritten.raw(chunk);
      if (unwritten.length >= WRITE_BYTES || received === size) {
        const at = received - unwritten.length;
        file.write(unwritten.view(), at);
        if (at % SYNC_BYTES + unwritten.length >= SYNC_BYTES) await file.sync();
        unwritten.reset();
      }
      await progress(received);
    }
    if (received < size) throw new Failure(`Received only ${received} of ${size} bytes.`);
  } finally {
    reader.releaseLock();
  }
}

/** Reads the next chunk with an idle timeout. */
function nextChunk(
  reader: ReadableStreamDefaultReader<Bytes>,
  clock: Clock,
): Promise<Bytes | "End" | "Broken" | "Silence"> {
  return new Promise((resolve) => {
    const cancel = clock.after(IDLE_TIMEOUT_MS, () => resolve("Silence"));
    reader.read().then(({ done, value }) => resolve(done ? "End" : value), () => resolve("Broken")).finally(cancel);
  });
}
