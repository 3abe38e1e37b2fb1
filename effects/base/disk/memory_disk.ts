// A deterministic in-memory disk that can crash, fail and fill up, for tests and simulations.
//
// Writes are durable once a later `sync` resolves, and directory entries once `syncFolder` returns. A crash keeps an
// arbitrary subset of all other changes, and may tear writes by sector or at any byte.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import { decodeOrThrow, type OptionTable } from "../options/decode.ts";
import { FUNCTION, NON_NEGATIVE } from "../options/types.ts";
import type { Random } from "../random/random.ts";
import { type Disk, DiskError, type DiskFile, type DiskSpace } from "./disk.ts";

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

const OPTION_TABLE: OptionTable<MemoryDiskOptions> = {
  capacity: NON_NEGATIVE,
  onOperation: FUNCTION,
  onSync: FUNCTION,
};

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

/**
 * Creates an empty in-memory disk.
 *
 * @category Testing
 */
export function memoryDisk(options: MemoryDiskOptions = {}): MemoryDisk {
  return wrappable(new Memory(new MemoryNames(), decodeOrThrow(options, OPTION_TABLE)));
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

  freeBytes(): number {
    return this.#capacity === Infinity ? Infinity : Math.max(this.#capacity - this.used(), 0);
  }

  /** Throws if a failure was injected for this operation. */
  mayFail(type: DiskOperationType, path: string): void {
    const after = this.#failing.get(type);
    if (after === undefined) return;
    if (after > 0) {
      this.#failing.set(type, after - 1);
      return;
    }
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

// The directory entries of a {@linkcode MemoryDisk}, both visible and durable.

/** An unsynced directory change. It is atomic, so a rename never loses the file. */
interface NameChange {
  readonly folder: string;
  readonly removed: string | null;
  readonly added: { readonly path: string; readonly file: MemoryFile } | null;
}

class MemoryNames {
  /** Visible files by path. */
  readonly files: Map<string, MemoryFile>;
  readonly #durable: Map<string, MemoryFile>;
  #changes: readonly NameChange[] = [];

  /** `files` are the initial, durable entries. */
  constructor(files: ReadonlyMap<string, MemoryFile> = new Map()) {
    this.files = new Map(files);
    this.#durable = new Map(files);
  }

  add(path: string, file: MemoryFile): void {
    this.#change({ folder: folderOf(path), removed: null, added: { path, file } });
  }

  remove(path: string): void {
    this.#change({ folder: folderOf(path), removed: path, added: null });
  }

  /** Both paths must be in the same directory. */
  rename(from: string, to: string, file: MemoryFile): void {
    this.#change({ folder: folderOf(to), removed: from, added: { path: to, file } });
  }

  /** Makes the entries of `folder` durable. */
  settle(folder: string): void {
    for (const change of this.#changes) if (change.folder === folder) applyToNames(this.#durable, change);
    this.#changes = this.#changes.filter((change) => change.folder !== folder);
  }

  list(folder: string): readonly string[] {
    return [...this.files.keys()].filter((path) => folderOf(path) === folder).map(nameOf).sort();
  }

  /** Returns the entries as a crash could leave them: with none, all, a prefix or a subset of the unsynced changes. */
  afterCrash(random: Random): ReadonlyMap<string, MemoryFile> {
    const left = new Map(this.#durable);
    const outcome = Math.floor(random.next() * 4);
    const first = Math.floor(random.next() * (this.#changes.length + 1));
    this.#changes.forEach((change, i) => {
      const survives = [false, true, i < first, random.next() < 0.5][outcome];
      if (survives) applyToNames(left, change);
    });
    return left;
  }

  #change(change: NameChange): void {
    applyToNames(this.files, change);
    this.#changes = [...this.#changes, change];
  }
}

function applyToNames(files: Map<string, MemoryFile>, { removed, added }: NameChange): void {
  if (removed !== null) files.delete(removed);
  if (added !== null) files.set(added.path, added.file);
}

function folderOf(path: string): string {
  return path.slice(0, Math.max(path.lastIndexOf("/"), 0));
}

function nameOf(path: string): string {
  return path.slice(path.lastIndexOf("/") + 1);
}

// A file of a {@linkcode MemoryDisk}: its visible contents, its durable contents and the unsynced changes.

/** The sector size in bytes. */
const SECTOR = 512;

/** A change that is not durable yet. */
type Change =
  | { readonly type: "write"; readonly at: number; readonly bytes: Bytes }
  | { readonly type: "size"; readonly size: number };

/** A file's data, independent of its name, like an inode. */
class MemoryFile {
  readonly content = new Content();
  readonly #durable = new Content();
  #changes: Change[] = [];
  /** The number of changes already removed from the front of `#changes`. */
  #settled = 0;

  /** `bytes` is the initial, durable content. */
  constructor(bytes?: Bytes) {
    if (bytes === undefined) return;
    this.content.write(bytes, 0);
    this.#durable.write(bytes, 0);
  }

  write(bytes: Bytes, at: number): void {
    this.#change({ type: "write", at, bytes: bytes.slice() });
  }

  resize(size: number): void {
    this.#change({ type: "size", size });
  }

  /** Returns a token for `settle` or `lose` that covers all changes so far. */
  mark(): number {
    return this.#settled + this.#changes.length;
  }

  /** Makes the changes before `mark` durable. */
  settle(mark: number): void {
    for (const change of this.#forget(mark)) apply(this.#durable, change);
  }

  /** Models a failed fsync: the changes before `mark` stay visible, but no later sync makes them durable. */
  lose(mark: number): void {
    this.#forget(mark);
  }

  /** Flips a bit of the byte at `at`, as a failing disk does. */
  flip(at: number, bit: number): void {
    this.content.flip(at, bit);
    this.#durable.flip(at, bit);
  }

  /** Returns the file as a crash could leave it, with a random subset of the unsynced changes. */
  afterCrash(random: Random): MemoryFile {
    const survivor = this.#durable.copy();
    const outcome = OUTCOMES[Math.floor(random.next() * OUTCOMES.length)];
    const last = Math.floor(random.next() * (this.#changes.length + 1));
    this.#changes.forEach((change, i) => {
      const survival = survivalOf(outcome, i - last, random);
      if (survival === "whole") apply(survivor, change);
      else if (survival === "torn") tear(survivor, change, random);
    });
    return new MemoryFile(survivor.view());
  }

  #change(change: Change): void {
    apply(this.content, change);
    this.#changes.push(change);
  }

  #forget(mark: number): readonly Change[] {
    const count = Math.max(mark - this.#settled, 0);
    const forgotten = this.#changes.slice(0, count);
    this.#changes = this.#changes.slice(count);
    this.#settled += count;
    return forgotten;
  }
}

/** Which unsynced changes survive a crash: none, all, a prefix followed by a torn write, or a random subset. */
const OUTCOMES = ["none", "all", "first", "first", "some", "some"] as const;

/** Decides whether one change survives. `distance` is its position relative to the end of the surviving prefix. */
function survivalOf(outcome: typeof OUTCOMES[number], distance: number, random: Random): "whole" | "torn" | "lost" {
  switch (outcome) {
    case "none":
      return "lost";
    case "all":
      return "whole";
    case "first":
      if (distance < 0) return "whole";
      return distance === 0 ? "torn" : "lost";
    case "some":
      if (random.next() < 0.5) return "torn";
      return random.next() < 0.5 ? "whole" : "lost";
  }
}

function apply(content: Content, change: Change): void {
  if (change.type === "write") content.write(change.bytes, change.at);
  else content.resize(change.size);
}

// Sectors reach the disk in any order, and power loss can interrupt a sector. The file may also have grown without its
// data being written.
function tear(content: Content, change: Change, random: Random): void {
  if (change.type === "size") return apply(content, change);
  const { at, bytes } = change;
  if (random.next() < 0.3) return content.write(bytes.subarray(0, Math.floor(random.next() * (bytes.length + 1))), at);
  const share = random.next();
  if (random.next() < 0.5) content.resize(Math.max(content.length, at + bytes.length));
  for (let from = 0; from < bytes.length;) {
    const to = Math.min(from + SECTOR - (at + from) % SECTOR, bytes.length);
    if (random.next() < share) content.write(bytes.subarray(from, to), at + from);
    from = to;
  }
}

class Content {
  #bytes = new Uint8Array(0);
  #size = 0;

  get length(): number {
    return this.#size;
  }

  view(): Bytes {
    return this.#bytes.subarray(0, this.#size);
  }

  copy(): Content {
    const copy = new Content();
    copy.write(this.view(), 0);
    return copy;
  }

  write(bytes: Bytes, at: number): void {
    if (bytes.length === 0) return;
    if (at + bytes.length > this.#size) this.resize(at + bytes.length);
    this.#bytes.set(bytes, at);
  }

  resize(size: number): void {
    if (size > this.#bytes.length) {
      const grown = new Uint8Array(Math.max(size, this.#bytes.length * 2));
      grown.set(this.view());
      this.#bytes = grown;
    }
    if (size < this.#size) this.#bytes.fill(0, size, this.#size);
    this.#size = size;
  }

  flip(at: number, bit: number): void {
    if (at < this.#size) this.#bytes[at] ^= 1 << bit;
  }
}
