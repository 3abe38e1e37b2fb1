// Chooses the one worker of a machine that holds a job's directory. The others stand by until its lock is free.
//
// The storage's own lock would not do, because a member releases that between discovery, its start and each rejoin.
//
// This is the whole protocol. Where every worker has `flock`, and it works, the first row alone excludes the others. A
// worker without `flock` creates `holder.db`. From then on, the directory "uses the fallback", and each worker also uses
// those of the next four rows that it can. Everything below the first row is meant for Linux.
//
//   mechanism       file             a standby waits while     it fails                            module
//   --------------  ---------------  ------------------------  ----------------------------------  -------------
//   flock           holder           it is locked              without `flock`, on some mounts     lock_file
//   /proc           holder           another process has it    across containers, users or mounts  lock_file
//   SQLite lock     holder.db        it is locked              without SQLite, on some mounts      lock_file
//   socket          holder.ID.sock   it listens                without sockets, across kernels     holder_socket
//   note's renewal  holder.note      the note has not expired  if the holder blocks for too long   holder_note
//
// A note expires at once if a mechanism above it covers the note's writer, or if that writer's socket is dead. Since each
// mechanism can fail, a takeover leaves two traces for the previous holder. Released workers rely on this order:
//
//   1. Take the locks, and wait for the sockets and the note as above.
//   2. Listen on a socket, and probe the other sockets again.
//   3. Delete the note, and create a new one.
//   4. Write the process id into `holder`, and check that the note is still this worker's.
//   5. Open the log.
//
// The holder (`hold.ts`) looks for these traces every second, and before each write (`held_disk.ts`):
//
//   the holder finds                                      it stops its job, and
//   ----------------------------------------------------  --------------------------------------------------------
//   `holder` deleted or replaced                          competes for the new directory
//   both traces, of a worker that its lock should stop    never competes again
//   both traces otherwise, also if the note is gone       stands by
//   its note replaced or gone, with the fallback in use   stands by
//
// A note from before the holder's own takeover is no trace, because only a restored backup brings that.
//
// `core/leadership/holder.ts` has the decisions. An error never counts as a free lock (`platform/shortage.ts`).
//
// Besides the failures in the first table, workers must rely on the note in these cases:
// - The holder has been blocked ever since the first worker without `flock` arrived, or ever since its socket was
//   deleted, so it has had no chance to open one.
// - A standby runs in Bun 1.4, and over 500 standbys have started during one block of the holder. The socket's queue is
//   then full, which that version reports like a closed socket.
// - A worker starts only after the holder was killed, and cannot prove that the dead socket was that holder's, because
//   the machine has restarted meanwhile, or because either worker runs in Deno without `-A`.
//
// If a replaced holder is paused between its check and a write, that one write still happens. Holders before 0.11.0 do
// not look for the two traces, and workers before 0.9.0 do not leave them.
//
// The holder renews its note every second. A note that no other mechanism covers expires when it has not changed for
// 30 s, or for 3 s if neither worker has `flock` or SQLite.
//
// When the directory is deleted or replaced, the lock is lost with it. A worker that starts or reloads after that knows
// nothing of the old holder, so its run may overlap with the old one. A standby that was already waiting does know the
// old holder, and waits until that holder has stopped. In the following cases, the standby cannot detect when the old
// holder stops, and waits only two seconds:
// - It runs on Windows, where Deno can delete a locked file.
// - It runs in Node or Bun outside Linux.
// - A worker has lacked `flock`, and the standby can neither see the holder's process nor use its socket.
import * as O from "fp-ts/lib/Option.js";
import { hasLiveRival } from "../../../core/leadership/holder.ts";
import { type Clock, wait } from "../../base/clock/clock.ts";
import { DiskError } from "../../base/disk/disk.ts";
import { diskError } from "../../base/disk/system_disk.ts";
import type { Logger } from "../../base/logging/logger.ts";
import { defaultLogger } from "../../base/logging/writers.ts";
import { acquireLock, type LockProbe, openLockProbe } from "../../base/platform/lock_file.ts";
import type { HeldLock } from "../../base/platform/open_lock.ts";
import { isShortage } from "../../base/platform/shortage.ts";
import { withoutWaitingForFiles } from "../../base/platform/spare_files.ts";
import { createDirectory } from "../replicate/own_directory.ts";
import { CHECK_MS, Hold } from "./hold.ts";
import { HolderNote } from "./holder_note.ts";
import { needsSocket, openHolderSocket } from "./holder_socket.ts";
import { RivalSockets } from "./rival_sockets.ts";
import { fileId, LockPoller } from "./lock_poller.ts";

const LOCK = "holder";

/** After a deletion, this lets a responsive holder end its run, and the deploy finish deleting. */
const SETTLE_MS = 2 * CHECK_MS;

/** The pause after a failed attempt, and between tests of a deleted file's lock. */
const RETRY_MS = 250;

/** An error that lasts this long ends the wait, unless it is a shortage. A deploy's `chown` or `mv` takes less. */
const MAX_FAILING_MS = 10_000;

/** Errors that a race with a deploy or a brief fault of the file system explains, rather than a wrong `dataDir`. */
const TRANSIENT_ERROR = /no such file|no locks available|\b(EBUSY|EINTR|EIO|ENOLCK|ESTALE)\b|input\/output error/i;

/** Waits until this worker holds `directory`. Resolves with null if `signal` aborts first. Rejects after a lasting error. */
export async function holdDirectory(
  directory: string,
  clock: Clock,
  signal: AbortSignal,
  logger: Logger = defaultLogger,
): Promise<Hold | null> {
  const standby = new Standby(directory, clock, logger);
  try {
    while (!signal.aborted) {
      const result = await standby.attempt();
      if (typeof result === "object") return result;
      await (result === "held" ? standby.untilAttemptDue(signal) : wait(RETRY_MS, clock, signal));
    }
    return null;
  } finally {
    standby.close();
  }
}

/** The lock file of the last attempt. */
interface LockFile {
  readonly id: string;
  /** An open descriptor, through which the lock can still be tested after the file was deleted. */
  probe?: LockProbe;
  /** When the standby noticed that the file was deleted or replaced. */
  goneAt?: number;
  /** Whether the probe has since found its lock free. */
  isReleased?: boolean;
}

class Standby {
  readonly #directory: string;
  readonly #path: string;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #note: HolderNote;
  readonly #poller: LockPoller;
  readonly #rivals: RivalSockets;
  #file: LockFile | undefined;
  /** Whether any attempt has ended without an error, which shows that the directory is usable. */
  #hasStoodBy = false;
  /** Since when each attempt has failed, and since when with a lasting kind of error. */
  #failing: { readonly since: number; lastingSince?: number; isLogged?: boolean } | undefined;

  constructor(directory: string, clock: Clock, logger: Logger) {
    this.#directory = directory;
    this.#path = `${directory}/${LOCK}`;
    this.#clock = clock;
    this.#logger = logger;
    this.#note = new HolderNote(this.#path, clock);
    this.#poller = new LockPoller(this.#path);
    this.#rivals = new RivalSockets(directory);
  }

  /** Tries to take the directory. The result is "held" if another worker has it, and "unknown" after an error. */
  async attempt(): Promise<Hold | "held" | "unknown"> {
    try {
      const result = await this.#tryLock();
      this.#failing = undefined;
      this.#hasStoodBy = true;
      return result;
    } catch (error) {
      this.#recordFailure(error);
      return "unknown";
    }
  }

  /** A connection to the holder needs no polling. It also outlasts the deletion of the directory. */
  async untilAttemptDue(signal: AbortSignal): Promise<void> {
    if (!this.#rivals.hasConnected) return await this.#poller.untilAttemptDue(this.#clock, signal);
    await this.#rivals.untilDisconnected(signal);
    await this.#poller.untilReleaseDue(this.#clock, signal);
  }

  close(): void {
    this.#closeProbe();
    this.#rivals.disconnect();
  }

  #closeProbe(): void {
    const { probe } = this.#file ?? {};
    if (this.#file !== undefined) this.#file.probe = undefined;
    O.tryCatch(() => probe?.close());
  }

  /** Step 1 of the protocol. */
  async #tryLock(): Promise<Hold | "held" | "unknown"> {
    this.#rivals.disconnect();
    const path = this.#path;
    const id = this.#lockFileId();
    if (id === undefined) return "unknown";
    if (this.#file !== undefined) this.#file.probe ??= openLockProbe(path);
    const rivals = needsSocket(path) ? await this.#rivals.probe() : [];
    if (hasLiveRival(rivals)) return "held";
    const lock = O.toUndefined(acquireLock(path, 0o600));
    if (lock === undefined) return "held";
    let hold: Hold | undefined;
    try {
      if (this.#note.isFree(lock.kinds, rivals)) hold = await this.#claim(lock, id);
    } finally {
      if (hold === undefined) lock.release();
    }
    return hold ?? "held";
  }

  /** Steps 2 to 4. It listens before it probes the other sockets again, so that two standbys cannot both replace a note. */
  async #claim(lock: HeldLock, id: string): Promise<Hold | undefined> {
    const directory = this.#directory;
    const note = this.#note;
    const path = this.#path;
    const hasSockets = needsSocket(path);
    const socket = hasSockets ? await openHolderSocket(directory) : undefined;
    let hold: Hold | undefined;
    try {
      const rivals = hasSockets ? await this.#rivals.probe(socket) : [];
      if (hasLiveRival(rivals) || fileId(path) !== id) return undefined;
      if (!note.claim(lock.kinds, rivals, socket?.id)) return undefined;
      this.#poller.announce();
      if (!note.confirm()) return undefined;
      this.#rivals.removeDead();
      hold = new Hold({ directory, id, lock, note, path, socket }, this.#clock);
      return hold;
    } finally {
      if (hold === undefined) socket?.close();
    }
  }

  /** The holder of a deleted or replaced directory must end its run before this worker starts one in the new directory. */
  #mustWaitForFormerHolder(former: LockFile, isReplaced: boolean): boolean {
    former.goneAt ??= this.#clock.now();
    if (former.probe !== undefined) {
      if (former.probe.isHeld()) return true;
      this.#closeProbe();
      former.isReleased = true;
    }
    if (former.isReleased && isReplaced) return false;
    return this.#clock.now() < former.goneAt + SETTLE_MS;
  }

  /** The `fileId` of the lock file to attempt, or undefined if none may be attempted yet. */
  #lockFileId(): string | undefined {
    if (this.#file !== undefined) {
      const id = fileId(this.#path);
      if (id === this.#file.id) {
        this.#file = { id, probe: this.#file.probe }; // the directory may have been moved back
        return id;
      }
      if (this.#mustWaitForFormerHolder(this.#file, id !== undefined)) return undefined;
      this.#file = undefined;
    }
    withoutWaitingForFiles(() => createDirectory(this.#directory));
    // An attempt creates the file, because only its creator may choose the fallback if `flock` fails.
    if (fileId(this.#path) === undefined) O.toUndefined(acquireLock(this.#path, 0o600))?.release();
    const id = fileId(this.#path);
    if (id !== undefined) this.#file = { id };
    return id;
  }

  /** Throws if `error` lasts, or shows that a worker which has never reached the lock is misconfigured. */
  #recordFailure(error: unknown): void {
    const now = this.#clock.now();
    const failing = this.#failing ??= { since: now };
    const failure = asDiskError(error, this.#path);
    failing.lastingSince = isShortage(error) ? undefined : failing.lastingSince ?? now;
    const limitMs = this.#hasStoodBy || TRANSIENT_ERROR.test(failure.message) ? MAX_FAILING_MS : 0;
    if (failing.lastingSince !== undefined && now - failing.lastingSince >= limitMs) throw failure;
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
