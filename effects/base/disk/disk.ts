// The file operations that storage needs. Tests substitute a disk that loses unsynced data, tears writes, fills up or
// fails.
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import { Problem, recognizeAcrossCopies } from "../problem.ts";

/**
 * A file system. Paths are relative to the disk's root and use `/` as the separator.
 *
 * @category Custom components
 */
export interface Disk {
  /** Durably creates the directory `folder` and any missing parents. */
  makeFolder(folder: string): void;
  /** Returns the sorted file names in `folder`, or an empty list if it does not exist. */
  list(folder: string): readonly string[];
  /** Opens a file for reading and writing. `create` creates a missing file. Throws {@linkcode DiskError}. */
  open(path: string, options?: { readonly create?: boolean }): DiskFile;
  /** Atomically renames a file, replacing any file at `to`. Durable after `syncFolder`. */
  rename(from: string, to: string): void;
  /** Removes a file. Durable after `syncFolder`. */
  remove(path: string): void;
  /** Fsyncs a directory, which makes file creations, renames and removals in it durable. */
  syncFolder(folder: string): void;
  /** Takes an exclusive lock on `path` and returns the unlock function, or none if the lock is already held. */
  lock(path: string): Option<() => void>;
  /** Measures the volume that holds `folder`. Without a result, a node cannot protect itself from a full disk. */
  space?(folder: string): DiskSpace | null;
}

/** The size of a volume. */
export interface DiskSpace {
  /** The bytes that this process can still write. */
  readonly freeBytes: number;
  /** The capacity in bytes. */
  readonly totalBytes: number;
}

/** An open file. Every operation throws {@linkcode DiskError} on failure. */
export interface DiskFile {
  /** Returns the file size in bytes. */
  size(): number;
  /** Fills `into` from offset `at` and returns the number of bytes read, which is short only at the end of the file. */
  read(into: Bytes, at: number): number;
  /** Writes `bytes` at offset `at`. A crash can lose or tear the write until `sync` has resolved. */
  write(bytes: Bytes, at: number): void;
  /** Resolves when all earlier writes are durable. Other operations may run in the meantime. */
  sync(): Promise<void>;
  /** Truncates or extends the file to `size` bytes. */
  truncate(size: number): void;
  /** Closes the file. */
  close(): void;
}

/**
 * A file operation that failed.
 *
 * @category Custom components
 */
export class DiskError extends Problem {
  /** The name of the error. */
  override name = "DiskError";
  /** Whether the file is missing, the disk is full, or another I/O error occurred. */
  readonly kind: "NotFound" | "Full" | "Failed";
  /** The path of the affected file. */
  readonly path: string;

  /** Creates an error for the file at `path`. */
  constructor(kind: DiskError["kind"], path: string, message: string) {
    super(message);
    this.kind = kind;
    this.path = path;
  }
}
recognizeAcrossCopies(DiskError, "DiskError");

/** A `DiskError` of the kind "Full" that can say what has run out. */
export class NoSpaceError extends DiskError {
  readonly #description: string;

  constructor(path: string, description: string) {
    super("Full", path, `${description} (${path})`);
    this.#description = description;
  }

  get description(): string {
    return this.#description;
  }
}

/** Frees `name` in `folder` without losing a file: an existing one is renamed to `name.kept-N`. */
export function vacate(disk: Disk, folder: string, name: string): void {
  const names = disk.list(folder);
  if (!names.includes(name)) return;
  let number = 1;
  while (names.includes(`${name}.kept-${number}`)) number++;
  const path = folder === "" ? name : `${folder}/${name}`;
  disk.rename(path, `${path}.kept-${number}`);
}
