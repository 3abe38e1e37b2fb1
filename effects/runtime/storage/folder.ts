// File operations relative to a storage's data directory.
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import { contentOf } from "../../base/disk/content_of.ts";
import { type Disk, DiskError, type DiskFile, type DiskSpace, vacate } from "../../base/disk/disk.ts";

export class Folder {
  readonly #disk: Disk;
  readonly #path: string;
  readonly #shown: string;
  /** `shown` is the directory's path in messages. */
  constructor(disk: Disk, path: string, shown: string = path) {
    this.#disk = disk;
    this.#path = path;
    this.#shown = shown;
  }

  /** Creates the directory unless it exists. */
  make(): void {
    this.#disk.makeFolder(this.#path);
  }

  /** Returns the sorted file names. */
  list(): readonly string[] {
    return this.#disk.list(this.#path);
  }

  /** Returns null if the directory cannot be read now, as in a process that has run out of file descriptors. */
  tryToList(): readonly string[] | null {
    try {
      return this.list();
    } catch (error) {
      if (error instanceof DiskError) return null;
      throw error;
    }
  }

  open(name: string): DiskFile {
    return this.#disk.open(this.#at(name));
  }

  /** Returns null if the file is missing. */
  openIfPresent(name: string): DiskFile | null {
    try {
      return this.open(name);
    } catch (error) {
      if (isNotFound(error)) return null;
      throw error;
    }
  }

  /** Opens a file, creating it if necessary. Existing content is kept. */
  create(name: string): DiskFile {
    return this.#disk.open(this.#at(name), { create: true });
  }

  rename(from: string, to: string): void {
    this.#disk.rename(this.#at(from), this.#at(to));
  }

  /** Frees a name without deleting anything. */
  vacate(name: string): void {
    vacate(this.#disk, this.#path, name);
  }

  /** Returns up to `length` bytes from the start of a file. */
  head(name: string, length: number): Bytes {
    return contentOf(this.open(name), length);
  }

  /** Does nothing if another program has already deleted the file. */
  remove(name: string): void {
    try {
      this.#disk.remove(this.#at(name));
    } catch (error) {
      if (!isNotFound(error)) throw error;
    }
  }

  /** Fsyncs the directory. */
  sync(): void {
    this.#disk.syncFolder(this.#path);
  }

  lock(name: string): Option<() => void> {
    return this.#disk.lock(this.#at(name));
  }

  space(): DiskSpace | null {
    return this.#disk.space?.(this.#path) ?? null;
  }

  /** Returns a file's path for use in messages. */
  show(name: string): string {
    return this.#shown === "" ? name : `${this.#shown}/${name}`;
  }

  #at(name: string): string {
    return this.#path === "" ? name : `${this.#path}/${name}`;
  }
}

function isNotFound(error: unknown): boolean {
  return error instanceof DiskError && error.kind === "NotFound";
}
