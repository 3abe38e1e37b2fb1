// Stores a node's writes in one file. A write is appended to it, unless it has a snapshot and so replaces the file.
//
// A snapshot is written to `PATH.new`, which is then renamed to `PATH`. A new file cannot inherit a group or an ACL. If the
// old one grants such access, it is kept under a second link, gets the snapshot too, and is renamed back to `PATH`.
import { formatValue } from "../../../core/arguments/format_value.ts";
import type { Bytes } from "../../../core/entry.ts";
import { O } from "../../../core/fp_ts.ts";
import { isObject } from "../../json/struct.ts";
import { DiskError, type DiskFile } from "../../base/disk/disk.ts";
import { describeFileError } from "../../base/input/file_error.ts";
import type { OpenLock } from "../../base/platform/open_lock.ts";
import type { HostStorage, HostWrite } from "../storage/storage.ts";
import { warnOfStorage } from "../storage/warnings.ts";
import { readContents } from "./contents.ts";
import { encodeLine, LINE_BREAK } from "./lines.ts";
import type { Location } from "./location.ts";
import { PathCheck } from "./path_check.ts";
import { WriteTrace } from "./write_trace.ts";

/** Copying to the page cache blocks the event loop, so a long line is written in parts, with an fsync after each. */
const MAX_PART_BYTES = 8 * 2 ** 20;

/** Locks the file, and creates it if `isNew` is true. */
export async function openStorage(location: Location, isNew: boolean): Promise<Required<HostStorage>> {
  checkExistence(location, isNew); // so that a mistyped path gets no lock file
  const read = (): Promise<readonly unknown[]> => file.read();
  const file = new StorageFile(location, lock(location), (message) => warnOfStorage(read, message));
  try {
    checkExistence(location, isNew); // another process may have created the file before this one had the lock
    if (isNew) await file.create();
  } catch (error) {
    file.close();
    throw error;
  }
  // These are own properties, so that a wrapper can spread the storage and replace one of them.
  return { read, write: (write) => file.write(write), close: () => file.close() };
}

function checkExistence({ disk, name, path }: Location, isNew: boolean): void {
  try {
    disk.open(name).close();
  } catch (error) {
    if (!isNotFound(error)) throw error;
    if (isNew) return;
    throw new Error(`${path} is missing. Pass isNew at a node's first start. If its file is lost, it needs a new id.`);
  }
  if (isNew) throw new Error(`${path} exists, so this node is not new. Pass isNew only at its first start.`);
}

/** The lock file is never deleted, because two processes could then lock different files of that name. */
function lock(location: Location): OpenLock {
  const { path } = location;
  try {
    const held = location.lock();
    if (O.isSome(held)) return held.value;
  } catch (cause) {
    throw isNotFound(cause) ? new Error(`The directory of ${path} is missing. Create it first.`, { cause }) : cause;
  }
  throw new Error(`${path} is in use: this or another process holds ${path}.lock. Close that storage first.`);
}

function isNotFound(error: unknown): boolean {
  return error instanceof DiskError && error.kind === "NotFound";
}

/** Why a call is refused in each state. */
const REFUSALS = {
  busy: "is still busy with an earlier call. Await each call before the next",
  // After a failed fsync, the kernel may have dropped the data, and still report success for the next one.
  failed: "has failed in an earlier call. Close it, and open it again",
  closed: "is closed. Open it again",
} as const;

class StorageFile {
  readonly #location: Location;
  readonly #unlock: () => void;
  readonly #warn: (message: string) => void;
  readonly #pathCheck: PathCheck;
  readonly #trace: WriteTrace;
  #state: "idle" | keyof typeof REFUSALS = "idle";
  #file: DiskFile | null = null;
  /** `PATH.new`, while a snapshot is being written. */
  #replacement: DiskFile | null = null;
  /** The offset of the next line. It is unknown until the file has been read. */
  #end: number | null = null;

  constructor(location: Location, lock: OpenLock, warn: (message: string) => void) {
    this.#location = location;
    this.#unlock = lock.release;
    this.#trace = new WriteTrace(lock.file);
    this.#warn = warn;
    this.#pathCheck = new PathCheck(location);
  }

  create(): Promise<void> {
    this.#trace.clear();
    return this.#perform(() => this.#replace(LINE_BREAK));
  }

  read(): Promise<readonly unknown[]> {
    return this.#perform(async () => (await this.#recover()).writes);
  }

  write(write: HostWrite): Promise<void> {
    return this.#perform(async () => {
      if (!isObject(write) || write.snapshot === undefined) {
        throw new TypeError(`A write must be a HostWrite, got ${formatValue(write)}.`);
      }
      await (write.snapshot === null ? this.#append(encodeLine(write)) : this.#replace(encodeLine(write)));
      this.#setTrace();
    });
  }

  /** Does not wait for a call that is in progress, because its disk may hang. That call then fails. */
  close(): void {
    if (this.#state === "closed") return;
    this.#state = "closed";
    try {
      this.#closeFiles();
    } finally {
      this.#unlock();
    }
  }

  async #perform<A>(call: () => Promise<A>): Promise<A> {
    if (this.#state !== "idle") throw this.#refusal(this.#state);
    this.#state = "busy";
    try {
      const result = await call();
      this.#checkOpen();
      this.#state = "idle";
      return result;
    } finally {
      if (this.#state === "busy") this.#state = "failed";
    }
  }

  async #recover(): Promise<{ readonly writes: readonly unknown[]; readonly end: number }> {
    const file = this.#openFile();
    const { end, missingBreaks, warning, writes } = readContents(file, this.#location.path, this.#trace);
    if (warning !== null) this.#warn(warning);
    // Cutting off a torn first write leaves a blank file, which the next start must not take for an emptied one.
    if (writes.length === 0) this.#trace.clear();
    for (const at of missingBreaks) file.write(LINE_BREAK, at);
    if (file.size() > end) file.truncate(end);
    // A killed process may have left its last write or rename in the page cache, and the node is about to rely on it.
    await file.sync();
    await this.#disk.syncFolder("");
    if (writes.length > 0) this.#setTrace();
    this.#end = end;
    return { writes, end };
  }

  #setTrace(): void {
    this.#checkOpen(); // after `close`, the lock's descriptor may belong to another file
    this.#trace.set();
  }

  async #append(line: Bytes): Promise<void> {
    const end = this.#end ?? (await this.#recover()).end;
    const file = this.#openFile();
    this.#pathCheck.checkSize(file, end);
    try {
      await writeDurably(file, line, end);
    } catch (error) {
      // After a failed fsync, the next start could read the line from the page cache, although it is not on the disk.
      O.tryCatch(() => file.truncate(end));
      const remedy =
        "Free some space. The file grows until the next snapshot, so a lower snapshotEvery keeps it smaller.";
      throw withRemedy(error, "Full", remedy);
    }
    this.#end = end + line.length;
    await this.#checkPath();
  }

  /** A crash leaves either the old content or the new one. */
  async #replace(content: Bytes): Promise<void> {
    const temporary = `${this.#location.name}.new`;
    const original = `${temporary}.link`;
    await this.#checkPath();
    let keepsOriginal: boolean;
    try {
      // A leftover may be a symbolic link, or belong to another user.
      for (const name of [temporary, original]) this.#removeQuietly(name);
      await this.#writeReplacement(temporary, content);
      await this.#checkPath(); // the rename must not destroy a file that another program has put there meanwhile
      keepsOriginal = this.#linkIfShared(temporary, original);
      this.#renameReplacement(temporary);
    } catch (error) {
      for (const name of [temporary, original]) this.#removeQuietly(name); // the replacement may have filled the disk
      throw error;
    }
    await this.#adoptReplacement(content);
    if (keepsOriginal) await this.#returnToOriginal(original, content);
  }

  /** Continues with the file that has just been renamed to the storage's path. */
  async #adoptReplacement(content: Bytes): Promise<void> {
    this.#openFile();
    this.#end = content.length;
    await this.#disk.syncFolder("");
    await this.#checkPath();
  }

  /** Writes the snapshot into the inode that has the access rights. The snapshot is already durable in another one. */
  async #returnToOriginal(original: string, content: Bytes): Promise<void> {
    try {
      const file = this.#disk.open(original);
      this.#replacement = file;
      file.truncate(0);
      await writeDurably(file, content, 0);
    } catch (error) {
      this.#closeFiles();
      this.#removeQuietly(original);
      return this.#warnOfAccess(error);
    }
    await this.#checkPath();
    this.#renameReplacement(original);
    await this.#adoptReplacement(content);
  }

  #linkIfShared(replacement: string, link: string): boolean {
    this.#checkOpen();
    try {
      return this.#location.linkIfShared(replacement, link);
    } catch (error) {
      this.#warnOfAccess(error);
      return false;
    }
  }

  /** Some file systems refuse every change of access rights, which must not stop a host. */
  #warnOfAccess(error: unknown): void {
    this.#checkOpen();
    this.#warn(`A snapshot cannot keep the mode of ${this.#location.path}: ${describeFileError(error)}.`);
  }

  #removeQuietly(name: string): void {
    try {
      this.#disk.remove(name);
    } catch {
      // There is usually no such file.
    }
  }

  async #writeReplacement(temporary: string, content: Bytes): Promise<void> {
    const { copyAccess, path } = this.#location;
    try {
      const file = this.#disk.open(temporary, { create: true });
      this.#replacement = file;
      file.truncate(0);
      try {
        copyAccess(temporary);
      } catch (error) {
        this.#warnOfAccess(error);
      }
      await writeDurably(file, content, 0);
    } catch (error) {
      const remedy = `Writing ${path} anew needs ${content.length} bytes of free space beside the old file. ` +
        "Provide at least that much, and start the node again.";
      throw withRemedy(error, "Full", remedy);
    }
  }

  #renameReplacement(temporary: string): void {
    const { name, path } = this.#location;
    this.#closeFiles(); // Windows cannot replace an open file
    try {
      this.#disk.rename(temporary, name);
    } catch (error) {
      const remedy =
        `A snapshot must replace ${path}. If that file is mounted by itself, mount its directory instead. ` +
        "On Windows or an SMB share, close every program that has it open, and start the node again.";
      throw withRemedy(error, "Failed", remedy);
    }
  }

  /** There is nothing to compare until the file has been read or written. */
  async #checkPath(): Promise<void> {
    if (this.#end !== null) await this.#pathCheck.checkPath(this.#openFile(), this.#end);
  }

  /** A call that outlasts `close` must not touch the files, because another process may have locked them since. */
  get #disk(): Location["disk"] {
    this.#checkOpen();
    return this.#location.disk;
  }

  #checkOpen(): void {
    if (this.#state === "closed") throw this.#refusal("closed");
  }

  #openFile(): DiskFile {
    if (this.#file === null) {
      this.#file = this.#disk.open(this.#location.name);
      this.#pathCheck.opened();
    }
    return this.#file;
  }

  #closeFiles(): void {
    const file = this.#file;
    const replacement = this.#replacement;
    this.#file = null;
    this.#replacement = null;
    try {
      file?.close();
    } finally {
      replacement?.close();
    }
  }

  #refusal(state: keyof typeof REFUSALS): Error {
    return new Error(`The storage in ${this.#location.path} ${REFUSALS[state]}.`);
  }
}

async function writeDurably(file: DiskFile, bytes: Bytes, at: number): Promise<void> {
  for (let done = 0; done < bytes.length; done += MAX_PART_BYTES) {
    file.write(bytes.subarray(done, done + MAX_PART_BYTES), at + done);
    await file.sync();
  }
}

/** Keeps the error's class and fields, which programs may examine. */
function withRemedy(error: unknown, kind: DiskError["kind"], remedy: string): unknown {
  const applies = error instanceof DiskError && error.kind === kind;
  return applies ? new DiskError(kind, error.path, `${error.message}. ${remedy}`) : error;
}
