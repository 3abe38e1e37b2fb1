// Chooses the one worker of a machine that holds a job's directory. The others stand by until its lock is free.
//
// The storage's own lock would not do, because a member releases that between discovery, its start and each rejoin.
import * as O from "fp-ts/lib/Option.js";
import { type Clock, wait } from "../clock/clock.ts";
import { DiskError } from "../disk/disk.ts";
import { diskError } from "../disk/system_disk.ts";
import type { Logger } from "../logging/logger.ts";
import { errorLogger } from "../logging/writers.ts";
import { HolderNote } from "../platform/holder_note.ts";
import {
  acquireLock,
  FlockFailure,
  type HeldLock,
  type LockProbe,
  openLockProbe,
  usesFallbackLock,
} from "../platform/lock_file.ts";
import { fileId, LockPoller } from "../platform/lock_poller.ts";
import { holdSpareFiles, withoutWaitingForFiles } from "../platform/spare_files.ts";
import { reasonOf } from "../problem.ts";
import { createDirectory } from "./own_directory.ts";

const LOCK = "holder";

/** How often the holder checks that its directory still exists. */
const CHECK_MS = 1_000;

/** After a deletion, this lets a responsive holder end its run, and the deploy finish deleting. */
const SETTLE_MS = 2 * CHECK_MS;

/** The pause after a failed attempt, and between tests of a deleted file's lock. */
const RETRY_MS = 250;

/** An error that lasts this long ends the wait, unless it is a shortage. A deploy's `chown` or `mv` takes less. */
const MAX_FAILING_MS = 10_000;

/** How the runtimes and `describeFileError` report a lack of descriptors or memory. A failed start has no error code. */
const SHORTAGE = /too many (files open|open files)|\b(EMFILE|ENFILE|ENOMEM|EAGAIN)\b|cannot allocate memory/i;

/** Errors that a race with a deploy or a brief fault of the file system explains, rather than a wrong `dataDir`. */
const PASSING = /no such file|no locks available|\b(EBUSY|EINTR|EIO|ENOLCK|ESTALE)\b|input\/output error/i;

/** Whether the process lacked a resource that its load may free again. */
export function isShortage(error: unknown): boolean {
  return error instanceof FlockFailure || SHORTAGE.test(reasonOf(error));
}

/** The exclusive use of a directory. */
export interface Hold {
  /** Aborts if the directory is deleted or replaced, as by `git clean` or a build. Its lock then excludes no new worker. */
  readonly lost: AbortSignal;
  /** Looks at the directory now, and returns whether it is lost. The storage may notice a deletion first. */
  check(): boolean;
  release(): void;
}

/** Waits until this worker holds `directory`. Resolves with null if `signal` aborts first. Rejects after a lasting error. */
export async function holdDirectory(
  directory: string,
  clock: Clock,
  signal: AbortSignal,
  logger: Logger = errorLogger,
): Promise<Hold | null> {
  const standby = new Standby(directory, clock, logger);
  try {
    while (!signal.aborted) {
      const result = standby.attempt();
      if (typeof result === "object") return result;
      await (result === "held" ? standby.poller.untilAttemptDue(clock, signal) : wait(RETRY_MS, clock, signal));
    }
    return null;
  } finally {
    standby.closeProbe();
  }
}

/** The lock file of the last attempt. */
interface LockFile {
  readonly id: string;
  probe?: LockProbe;
  /** When the standby noticed that the file was deleted or replaced. */
  goneAt?: number;
  /** Whether the probe has since found its lock free. */
  isReleased?: boolean;
}

class Standby {
  readonly poller: LockPoller;
  readonly #directory: string;
  readonly #path: string;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #note: HolderNote;
  #file: LockFile | undefined;
  #hasStoodBy = false;
  /** Since when each attempt has failed, and since when with a lasting kind of error. */
  #failing: { readonly since: number; lastingSince?: number; isLogged?: boolean } | undefined;

  constructor(directory: string, clock: Clock, logger: Logger) {
    this.#directory = directory;
    this.#path = `${directory}/${LOCK}`;
    this.#clock = clock;
    this.#logger = logger;
    this.#note = new HolderNote(this.#path, clock);
    this.poller = new LockPoller(this.#path);
  }

  /** After a failure, the lock counts as held. */
  attempt(): Hold | "held" | "unknown" {
    try {
      const result = this.#lock();
      this.#failing = undefined;
      this.#hasStoodBy = true;
      return result;
    } catch (error) {
      this.#tolerate(error);
      return "unknown";
    }
  }

  closeProbe(): void {
    const { probe } = this.#file ?? {};
    if (this.#file !== undefined) this.#file.probe = undefined;
    O.tryCatch(() => probe?.close());
  }

  #lock(): Hold | "held" | "unknown" {
    const path = this.#path;
    const id = this.#lockFileId();
    if (id === undefined) return "unknown";
    // The fallback of release 0.8.0 takes any open descriptor for a holder.
    if (usesFallbackLock(path)) this.closeProbe();
    else if (this.#file !== undefined) this.#file.probe ??= openLockProbe(path);
    const lock = O.toUndefined(acquireLock(path, 0o600));
    if (lock === undefined) return "held";
    let hold: Hold | undefined;
    try {
      if (fileId(path) === id && this.#note.claim(lock.kinds)) hold = this.#watch(lock, id);
    } finally {
      if (hold === undefined) lock.release();
    }
    return hold ?? "held";
  }

  /** The holder of a deleted or replaced directory must end its run before this worker starts one in the new directory. */
  #awaitsFormerHolder(former: LockFile, isReplaced: boolean): boolean {
    former.goneAt ??= this.#clock.now();
    if (former.probe !== undefined) {
      if (former.probe.isHeld()) return true;
      this.closeProbe();
      former.isReleased = true;
    }
    return !(former.isReleased && isReplaced) && this.#clock.now() < former.goneAt + SETTLE_MS;
  }

  /** The `fileId` of the lock file to attempt, or undefined if none may be attempted yet. */
  #lockFileId(): string | undefined {
    if (this.#file !== undefined) {
      const id = fileId(this.#path);
      if (id === this.#file.id) {
        this.#file = { id, probe: this.#file.probe }; // the directory may have been moved back
        return id;
      }
      if (this.#awaitsFormerHolder(this.#file, id !== undefined)) return undefined;
      this.#file = undefined;
    }
    withoutWaitingForFiles(() => createDirectory(this.#directory));
    // An attempt creates the file, because only its creator may choose the fallback if `flock` fails.
    if (fileId(this.#path) === undefined) O.toUndefined(acquireLock(this.#path, 0o600))?.release();
    const id = fileId(this.#path);
    if (id !== undefined) this.#file = { id };
    return id;
  }

  #watch(lock: HeldLock, id: string): Hold {
    const lost = new AbortController();
    const releaseSpares = holdSpareFiles(this.#directory);
    const check = (): boolean => {
      // Other errors say nothing about the lock, and the storage reports a failing disk.
      if (O.exists((current) => current !== id)(O.tryCatch(() => fileId(this.#path)))) lost.abort();
      return lost.signal.aborted;
    };
    const tick = (): void => {
      if (check()) return;
      this.#note.renew();
      cancel = this.#clock.after(CHECK_MS, tick);
    };
    let cancel = this.#clock.after(CHECK_MS, tick);
    this.poller.announce();
    return {
      lost: lost.signal,
      check,
      release: (): void => {
        cancel();
        // A new directory may have another holder's note.
        O.tryCatch(() => fileId(this.#path) === id && this.#note.remove());
        releaseSpares();
        lock.release();
      },
    };
  }

  /** Throws if `error` lasts, or shows that a worker which has never reached the lock is misconfigured. */
  #tolerate(error: unknown): void {
    const now = this.#clock.now();
    const failing = this.#failing ??= { since: now };
    const failure = asDiskError(error, this.#path);
    failing.lastingSince = isShortage(error) ? undefined : failing.lastingSince ?? now;
    const limitMs = this.#hasStoodBy || PASSING.test(failure.message) ? MAX_FAILING_MS : 0;
    if (now - (failing.lastingSince ?? Infinity) >= limitMs) throw failure;
    if (failing.isLogged || now - failing.since < CHECK_MS) return;
    failing.isLogged = true;
    this.#logger.log("error", CANNOT_CHECK, { dataDir: this.#directory, reason: failure.message });
  }
}

function asDiskError(error: unknown, path: string): DiskError {
  return error instanceof DiskError ? error : diskError(path, error);
}

const CANNOT_CHECK =
  "This worker cannot check the job's lock, and keeps trying. It cannot take the job over meanwhile.";
