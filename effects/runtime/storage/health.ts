// Makes a storage fail-stop: after one I/O error, the disk's contents are unknown, so every later operation fails too.
// Also converts disk errors to `StorageError`s.
import { DiskError, NoSpaceError } from "../../base/disk/disk.ts";
import { type StorageError, StorageFailure } from "./storage.ts";

/** The failure state shared by all parts of one storage. */
export class StorageHealth {
  #failure: StorageFailure | null = null;

  get isHealthy(): boolean {
    return this.#failure === null;
  }

  /** Rethrows the first failure, if there was one. */
  check(): void {
    if (this.#failure !== null) throw this.#failure;
  }

  /** Marks the storage as failed and returns its first failure. */
  fail(error: unknown): StorageFailure {
    this.#failure ??= error instanceof StorageFailure ? error : new StorageFailure(storageError(error));
    return this.#failure;
  }

  /** Runs `operation`, marking the storage as failed if it throws. */
  attempt<A>(operation: () => A): A {
    this.check();
    try {
      return operation();
    } catch (error) {
      throw this.fail(error);
    }
  }

  /** Like `attempt`, for a file that can be discarded: a full disk fails only this operation. */
  attemptOnDisposable<A>(operation: () => A): A {
    this.check();
    try {
      return operation();
    } catch (error) {
      throw this.failUnlessFull(error);
    }
  }

  failUnlessFull(error: unknown): StorageFailure {
    return isDiskFull(error) ? new StorageFailure(storageError(error)) : this.fail(error);
  }
}

export function isDiskFull(error: unknown): boolean {
  return storageError(error).type === "DiskFull";
}

/** Converts a thrown value to a `StorageError`. */
export function storageError(error: unknown): StorageError {
  if (error instanceof StorageFailure) return error.reason;
  if (!(error instanceof DiskError)) return { type: "Failed", path: "", message: `Storage failed: ${error}` };
  const { kind, path, message } = error;
  if (kind === "Full") {
    const cause = error instanceof NoSpaceError ? error.description : "the disk is full";
    return { type: "DiskFull", path, message: `Cannot write: ${cause} (${path}).` };
  }
  return { type: "Failed", path, message: `Cannot use the disk: ${message}.` };
}

/** Builds the error for corruption at `offset` in `path`. */
export function damaged(path: string, offset: number, what: string): StorageError {
  return {
    type: "Damaged",
    path,
    offset,
    message: `Cannot open ${path}: at byte ${offset}, ${what.replace(/\.$/, "")}.`,
  };
}

export function isCorruption(error: unknown): error is StorageFailure {
  return error instanceof StorageFailure && error.reason.type === "Damaged";
}
