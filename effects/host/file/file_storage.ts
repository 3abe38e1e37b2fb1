// Stores a node's writes in one file. A write is appended to it, unless it has a snapshot and so replaces the file.
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import { isObject } from "../../json/struct.ts";
import { type Disk, DiskError, type DiskFile } from "../../runtime/disk/disk.ts";
import type { HostStorage, HostWrite } from "../storage/storage.ts";
import { refuse } from "../validate.ts";
import { encodeLine, LINE_BREAK, readLines } from "./lines.ts";

/** Copying to the page cache blocks the event loop, so a long line is written in parts, with an fsync after each. */
const MAX_PART_BYTES = 8 * 2 ** 20;

export interface Location {
  /** The file's directory. */
  readonly disk: Pick<Disk, "open" | "rename" | "remove" | "lock"> & { syncFolder(folder: ""): void | Promise<void> };
  readonly name: string;
  /** The file as the user has named it, for errors. */
  readonly path: string;
}

/** Locks the file, and creates it if `isNew` is true. */
export async function openStorage(location: Location, isNew: boolean): Promise<Required<HostStorage>> {
  checkExistence(location, isNew); // so that a mistyped path gets no lock file
  const file = new StorageFile(location, lock(location));
  try {
    checkExistence(location, isNew); // another process may have created the file before this one had the lock
    if (isNew) await file.create();
  } catch (error) {
    file.close();
    throw error;
  }
  // These are own properties, so that a wrapper can spread the storage and replace one of them.
  return { read: () => file.read(), write: (write) => file.write(write), close: () => file.close() };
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
function lock({ disk, name, path }: Location): () => void {
  try {
    const unlock = disk.lock(`${name}.lock`);
    if (O.isSome(unlock)) return unlock.value;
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
  #state: "idle" | keyof typeof REFUSALS = "idle";
  /** The storage's file, or its replacement while that is being written. */
  #file: DiskFile | null = null;
  /** The offset of the next line. It is unknown until the file has been read. */
  #end: number | null = null;

  constructor(location: Location, unlock: () => void) {
    this.#location = location;
    this.#unlock = unlock;
  }

  create(): Promise<void> {
    return this.#perform(() => this.#replace(LINE_BREAK));
  }

  read(): Promise<readonly unknown[]> {
    return this.#perform(async () => (await this.#recover()).writes);
  }

  write(write: HostWrite): Promise<void> {
    return this.#perform(() => {
      if (!isObject(write) || write.snapshot === undefined) refuse("A write", "a HostWrite", write);
      return write.snapshot === null ? this.#append(encodeLine(write)) : this.#replace(encodeLine(write));
    });
  }

  /** Does not wait for a call that is in progress, because its disk may hang. That call then fails. */
  close(): void {
    if (this.#state === "closed") return;
    this.#state = "closed";
    try {
      this.#closeFile();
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
    const { end, hasDamagedLineBreak, writes } = readLines(file, this.#location.path);
    if (hasDamagedLineBreak) file.write(LINE_BREAK, end - 1);
    if (file.size() > end) file.truncate(end);
    // A killed process may have left its last write or rename in the page cache, and the node is about to rely on it.
    await file.sync();
    await this.#disk.syncFolder("");
    this.#end = end;
    return { writes, end };
  }

  async #append(line: Bytes): Promise<void> {
    const end = this.#end ?? (await this.#recover()).end;
    const file = this.#openFile();
    try {
      await writeDurably(file, line, end);
    } catch (error) {
      // After a failed fsync, the next start could read the line from the page cache, although it is not on the disk.
      O.tryCatch(() => file.truncate(end));
      throw error;
    }
    this.#end = end + line.length;
  }

  /** A crash leaves either the old content or the new one. */
  async #replace(content: Bytes): Promise<void> {
    const { name } = this.#location;
    const temporary = `${name}.new`;
    this.#closeFile(); // Windows cannot replace an open file
    const file = this.#file = this.#disk.open(temporary, { create: true });
    try {
      file.truncate(0);
      await writeDurably(file, content, 0);
      this.#closeFile();
      this.#disk.rename(temporary, name);
    } catch (error) {
      O.tryCatch(() => this.#disk.remove(temporary)); // it may have filled the disk
      throw error;
    }
    await this.#disk.syncFolder("");
    this.#end = content.length;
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
    return this.#file ??= this.#disk.open(this.#location.name);
  }

  #closeFile(): void {
    const file = this.#file;
    this.#file = null;
    file?.close();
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
