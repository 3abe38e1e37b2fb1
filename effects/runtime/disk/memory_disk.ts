/**
 * A deterministic in-memory disk that can crash, fail and fill up, for tests and simulations.
 *
 * Writes are durable once a later `sync` resolves, and directory entries once `syncFolder` returns. A crash keeps an
 * arbitrary subset of all other changes, and may tear writes by sector or at any byte.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import type { Random } from "../random/random.ts";
import { type Disk, DiskError, type DiskFile, type DiskSpace } from "./disk.ts";
import { MemoryFile } from "./memory_file.ts";
import { MemoryNames } from "./memory_names.ts";

/** The disk operations that can be observed or made to fail. */
export type DiskOperationType =
  | "makeFolder"
  | "create"
  | "write"
  | "sync"
  | "truncate"
  | "rename"
  | "remove"
  | "syncFolder";

/** An operation reported to `onOperation`. */
export interface DiskOperation {
  /** The kind of operation. */
  readonly type: DiskOperationType;
  /** The affected file or directory. */
  readonly path: string;
}

/** Options for {@linkcode memoryDisk}. */
export interface MemoryDiskOptions {
  /** The disk size in bytes. Default: unlimited. */
  readonly capacity?: number;
  /** Called during each operation, at a point where its effect may or may not survive a crash. */
  readonly onOperation?: (operation: DiskOperation) => void;
  /** Delays each sync until the returned promise resolves. Default: no delay. */
  readonly onSync?: (path: string) => Promise<void>;
}

/** An in-memory disk with fault injection. */
export interface MemoryDisk extends Disk {
  /** Returns a copy of the disk as a power failure could leave it, with all files closed and unlocked. */
  crash(random: Random, options?: MemoryDiskOptions): MemoryDisk;
  /** Makes one operation of `type` fail, after `after` successful ones (default 0). */
  fail(type: DiskOperationType, after?: number): void;
  /** Flips a bit of the byte at `offset`. */
  flip(path: string, offset: number, bit?: number): void;
  /** Returns the total size of all files in bytes. */
  used(): number;
  /** Sets the disk size in bytes. */
  resize(capacity: number): void;
}

/** Creates an empty in-memory disk. */
export function memoryDisk(options: MemoryDiskOptions = {}): MemoryDisk {
  return wrappable(new Memory(new MemoryNames(), options));
}

/** Exposes the methods as own properties, so that tests can spread the disk and override one. */
function wrappable(memory: Memory): MemoryDisk {
  return {
    makeFolder: (folder) => memory.makeFolder(folder),
    list: (folder) => memory.list(folder),
    open: (path, options) => memory.open(path, options),
    rename: (from, to) => memory.rename(from, to),
    remove: (path) => memory.remove(path),
    syncFolder: (folder) => memory.syncFolder(folder),
    lock: (path) => memory.lock(path),
    space: () => memory.space(),
    crash: (random, options) => memory.crash(random, options),
    fail: (type, after) => memory.fail(type, after),
    flip: (path, offset, bit) => memory.flip(path, offset, bit),
    used: () => memory.used(),
    resize: (capacity) => memory.resize(capacity),
  };
}

class Memory implements MemoryDisk {
  readonly #names: MemoryNames;
  readonly #options: MemoryDiskOptions;
  readonly #locked = new Set<string>();
  readonly #failing = new Map<DiskOperationType, number>();

  #capacity: number;

  constructor(names: MemoryNames, options: MemoryDiskOptions) {
    this.#names = names;
    this.#options = options;
    this.#capacity = options.capacity ?? Infinity;
  }

  makeFolder(folder: string): void {
    this.#begin("makeFolder", folder);
  }

  list(folder: string): readonly string[] {
    return this.#names.list(folder);
  }

  open(path: string, options?: { readonly create?: boolean }): DiskFile {
    const found = this.#names.files.get(path);
    if (found !== undefined) return new OpenFile(this, path, found);
    if (options?.create !== true) throw new DiskError("NotFound", path, `There is no such file (${path})`);
    const file = new MemoryFile();
    this.mayFail("create", path);
    this.#names.add(path, file);
    this.notify("create", path);
    return new OpenFile(this, path, file);
  }

  rename(from: string, to: string): void {
    const file = this.#existing(from);
    this.mayFail("rename", from);
    this.#names.rename(from, to, file);
    this.notify("rename", from);
  }

  remove(path: string): void {
    this.#existing(path);
    this.mayFail("remove", path);
    this.#names.remove(path);
    this.notify("remove", path);
  }

  syncFolder(folder: string): void {
    this.#begin("syncFolder", folder);
    this.#names.settle(folder);
  }

  lock(path: string): Option<() => void> {
    if (this.#locked.has(path)) return O.none;
    this.open(path, { create: true });
    this.#locked.add(path);
    return O.some(() => void this.#locked.delete(path));
  }

  crash(random: Random, options: MemoryDiskOptions = {}): MemoryDisk {
    const left = new Map<string, MemoryFile>();
    for (const [path, file] of this.#names.afterCrash(random)) left.set(path, file.afterCrash(random));
    return wrappable(new Memory(new MemoryNames(left), options));
  }

  fail(type: DiskOperationType, after = 0): void {
    this.#failing.set(type, after);
  }

  flip(path: string, offset: number, bit = 0): void {
    this.#existing(path).flip(offset, bit);
  }

  used(): number {
    let used = 0;
    for (const file of this.#names.files.values()) used += file.content.length;
    return used;
  }

  resize(capacity: number): void {
    this.#capacity = capacity;
  }

  space(): DiskSpace | null {
    return this.#capacity === Infinity ? null : { freeBytes: this.freeBytes(), totalBytes: this.#capacity };
  }

  /** Free space in bytes. */
  freeBytes(): number {
    return this.#capacity === Infinity ? Infinity : Math.max(this.#capacity - this.used(), 0);
  }

  /** Throws if a failure was injected for this operation. */
  mayFail(type: DiskOperationType, path: string): void {
    const after = this.#failing.get(type);
    if (after === undefined) return;
    if (after > 0) return void this.#failing.set(type, after - 1);
    this.#failing.delete(type);
    throw new DiskError("Failed", path, `Input/output error (${path})`);
  }

  notify(type: DiskOperationType, path: string): void {
    this.#options.onOperation?.({ type, path });
  }

  /** Waits for the injected sync delay, if any. */
  async syncing(path: string): Promise<void> {
    if (this.#options.onSync !== undefined) await this.#options.onSync(path);
  }

  #begin(type: DiskOperationType, path: string): void {
    this.mayFail(type, path);
    this.notify(type, path);
  }

  #existing(path: string): MemoryFile {
    const file = this.#names.files.get(path);
    if (file === undefined) throw new DiskError("NotFound", path, `There is no such file (${path})`);
    return file;
  }
}

class OpenFile implements DiskFile {
  readonly #disk: Memory;
  readonly #path: string;
  readonly #file: MemoryFile;
  #open = true;

  constructor(disk: Memory, path: string, file: MemoryFile) {
    this.#disk = disk;
    this.#path = path;
    this.#file = file;
  }

  size(): number {
    return this.#usable().content.length;
  }

  read(into: Bytes, at: number): number {
    const bytes = this.#usable().content.view().subarray(at, at + into.length);
    into.set(bytes);
    return bytes.length;
  }

  // Like a real disk, a full one may still write a prefix of the data.
  write(bytes: Bytes, at: number): void {
    const file = this.#usable();
    this.#disk.mayFail("write", this.#path);
    const grows = at + bytes.length - file.content.length;
    const missing = grows > 0 ? grows - this.#disk.freeBytes() : 0;
    file.write(missing > 0 ? bytes.subarray(0, Math.max(bytes.length - missing, 0)) : bytes, at);
    this.#disk.notify("write", this.#path);
    if (missing > 0) throw new DiskError("Full", this.#path, `No space left on device (${this.#path})`);
  }

  async sync(): Promise<void> {
    const file = this.#usable();
    const mark = file.mark();
    this.#disk.notify("sync", this.#path);
    await this.#disk.syncing(this.#path);
    try {
      this.#disk.mayFail("sync", this.#path);
    } catch (error) {
      file.lose(mark);
      throw error;
    }
    file.settle(mark);
  }

  truncate(size: number): void {
    const file = this.#usable();
    this.#disk.mayFail("truncate", this.#path);
    file.resize(size);
    this.#disk.notify("truncate", this.#path);
  }

  close(): void {
    this.#usable();
    this.#open = false;
  }

  #usable(): MemoryFile {
    if (!this.#open) throw new DiskError("Failed", this.#path, `The file is closed (${this.#path})`);
    return this.#file;
  }
}
