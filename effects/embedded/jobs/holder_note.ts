// The file `holder.note`, in which the holder of a job's directory records its process, its locks and its socket. It
// exists only on Linux, and backs up file locks that may not work. A standby reads the note to find a holder that the
// lock cannot exclude. The holder checks it to notice a successor. `standby.ts` describes the whole protocol.
import * as O from "fp-ts/lib/Option.js";
import fs from "node:fs";
import process from "node:process";
import {
  type HoldView,
  type RivalSocket,
  type SocketId,
  type Standing,
  standingOf,
  type Successor,
} from "../../../core/leadership/holder.ts";
import type { Clock } from "../../base/clock/clock.ts";
import { spaceLimitOf } from "../../base/input/no_space.ts";
import { descriptorsOf, inspect, usesFallbackLock } from "../../base/platform/fallback_lock.ts";
import type { KernelLock } from "../../base/platform/open_lock.ts";
import { randomName, systemRandom } from "../../base/random/random.ts";
import {
  expiryMs,
  isInThisContainer,
  type Note,
  noteText,
  parseNote,
  readWithSpare,
  tryReadNote,
} from "./note_content.ts";

const IS_LINUX = process.platform === "linux";

/** How far a new holder sets the lock file's time back, in seconds. The minimum exceeds any file system's resolution. */
const BACKDATING = { min: 5, max: 3_600 };

/** This process's note. It stays open, so that no successor's note can get the same inode. */
interface OwnNote {
  readonly file: number;
  readonly inode: number;
  readonly id: string;
  readonly claimedAt: number;
}

/** Whose note is in the directory, and the content of a foreign one, if it is readable. */
interface NoteOnDisk {
  readonly note: HoldView["note"];
  readonly content?: Note;
}

interface PreviousNote {
  /** Whether its writer may still be alive. */
  readonly isValid: boolean;
  readonly content: Note | undefined;
}

export class HolderNote {
  readonly #lockPath: string;
  readonly #path: string;
  readonly #clock: Clock;
  /** The modification time of another holder's note, and since when it has had it. The wall clock may jump. */
  #lastChange: { readonly modifiedAt: number; readonly since: number } | undefined;
  #own: OwnNote | undefined;
  /** The kinds of lock that this holder has taken. */
  #kinds: readonly KernelLock[] = [];
  /** The lock file's modification time after this holder's takeover. */
  #lockModifiedAt: number | undefined;

  constructor(lock: string, clock: Clock) {
    this.#lockPath = lock;
    this.#path = `${lock}.note`;
    this.#clock = clock;
  }

  /** Call with the lock taken. Returns whether there is no note, or its writer counts as gone. */
  isFree(kinds: readonly KernelLock[], rivals: readonly RivalSocket[]): boolean {
    return !IS_LINUX || this.#previousNote(kinds, rivals)?.isValid !== true;
  }

  /** Call with the lock taken. Writes this process's note, unless the previous holder may still be alive. */
  claim(kinds: readonly KernelLock[], rivals: readonly RivalSocket[] = [], socket?: SocketId): boolean {
    if (!IS_LINUX) return true;
    const previous = this.#previousNote(kinds, rivals);
    if (previous?.isValid) return false;
    const replacedAt = previous?.content?.claimedAt ?? 0;
    if (previous !== undefined) fs.unlinkSync(this.#path);
    this.#kinds = kinds;
    try {
      // The directory's owner must be able to read what a worker that ran as root has left.
      const file = fs.openSync(this.#path, "wx", 0o644);
      const claimedAt = Math.max(Date.now(), replacedAt + 1);
      this.#own = { claimedAt, file, id: randomName(systemRandom, 6), inode: inodeOf(file) };
      fs.writeFileSync(file, noteText(this.#own, kinds, socket));
    } catch (error) {
      // On a full disk, the storage may still run on the space that it has reserved.
      if (spaceLimitOf(error) !== null) return true;
      this.close();
      if (Object(error).code === "EEXIST") return false;
      throw error;
    }
    return true;
  }

  /**
   * Call after `claim`, once this process's id is in the lock file. Returns false if another worker has claimed the
   * note meanwhile. It also records the lock file's modification time. A later successor changes that time, which lets
   * `standing` distinguish a takeover from a stale note.
   */
  confirm(): boolean {
    if (!IS_LINUX) return true;
    // Two writes in quick succession can get the same time, unless the first one's is moved.
    const seconds = Date.now() / 1_000 - BACKDATING.min - systemRandom.next() * BACKDATING.max;
    O.tryCatch(() => fs.utimesSync(this.#lockPath, seconds, seconds));
    this.#lockModifiedAt = O.toUndefined(O.tryCatch(() => fs.statSync(this.#lockPath).mtimeMs));
    const onDisk = this.#own && O.toUndefined(O.tryCatch(() => this.#inspectNote()));
    const isLost = onDisk !== undefined && onDisk.note !== "own";
    if (isLost) this.close();
    return !isLost;
  }

  /** Names a socket that was opened after `claim`. If that fails, the holder's death is only noticed later. */
  nameSocket(socket: SocketId): void {
    const own = this.#own;
    if (own === undefined) return;
    O.tryCatch(() => {
      // Writing in place cannot replace a successor's note. Deno ignores the position of a string.
      const bytes = new TextEncoder().encode(noteText(own, this.#kinds, socket));
      fs.writeSync(own.file, bytes, 0, bytes.length, 0);
      fs.ftruncateSync(own.file, bytes.length);
    });
  }

  /** Whether another worker has taken the directory since `claim`. It needs no free descriptor. */
  standing(): Standing {
    if (!IS_LINUX) return "Holder";
    try {
      // A successor writes its note first, so the lock file must be examined first.
      const modifiedAt = fs.statSync(this.#lockPath, { throwIfNoEntry: false })?.mtimeMs;
      const isLockRewritten = this.#lockModifiedAt !== undefined && modifiedAt !== this.#lockModifiedAt;
      const { content, note } = this.#inspectNote();
      return standingOf({
        note,
        hasWrittenNote: this.#own !== undefined,
        usesFallback: usesFallbackLock(this.#lockPath),
        isLockRewritten,
        kinds: this.#kinds,
        successor: content && O.toUndefined(O.tryCatch(() => this.#asSuccessor(content))),
      });
    } catch {
      return "Holder"; // An error says nothing about the note, and the storage reports a failing disk.
    }
  }

  /** Call every second while holding the lock. */
  renew(): void {
    const date = new Date();
    O.tryCatch(() => {
      if (usesFallbackLock(this.#lockPath)) fs.utimesSync(this.#path, date, date);
    });
  }

  /** Call before releasing the lock, unless the note is another holder's. */
  remove(): void {
    O.tryCatch(() => fs.unlinkSync(this.#path));
  }

  close(): void {
    const own = this.#own;
    this.#own = undefined;
    if (own !== undefined) O.tryCatch(() => fs.closeSync(own.file));
  }

  /** A successor creates a new file, so a note that was overwritten in place is still this holder's. */
  #inspectNote(): NoteOnDisk {
    const inode = fs.statSync(this.#path, { throwIfNoEntry: false })?.ino;
    if (inode === undefined) return { note: "missing" };
    if (inode === this.#own?.inode) return { note: "own" };
    // The file may be a copy, and some file systems renumber their inodes.
    const content = tryReadNote(this.#path);
    if (this.#own === undefined) return { note: "foreign", content };
    if (content?.id === this.#own.id) return { note: "own" };
    return (content?.claimedAt ?? Infinity) < this.#own.claimedAt ? { note: "earlier" } : { note: "foreign", content };
  }

  /** Describes the writer of a foreign note, if its process id is also the one in the lock file. */
  #asSuccessor(note: Note): Successor | undefined {
    const { kinds, pid } = note;
    if (Number(readWithSpare(this.#lockPath)) !== pid) return undefined;
    const isVisible = isInThisContainer(note) && inspect(() => fs.readlinkSync(`/proc/${pid}/cwd`)) !== undefined;
    return { kinds, escapesFallback: isVisible && descriptorsOf(pid, fs.realpathSync(this.#lockPath)).length === 0 };
  }

  /** The note that another worker has left, if there is one. */
  #previousNote(kinds: readonly KernelLock[], rivals: readonly RivalSocket[]): PreviousNote | undefined {
    const modifiedAt = fs.statSync(this.#path, { throwIfNoEntry: false })?.mtimeMs;
    if (modifiedAt === undefined) return undefined;
    const now = this.#clock.now();
    if (modifiedAt !== this.#lastChange?.modifiedAt) this.#lastChange = { modifiedAt, since: now };
    if (!usesFallbackLock(this.#lockPath)) return { isValid: false, content: tryReadNote(this.#path) };
    // Here the note decides who holds the lock, so a failure to read it must not be ignored.
    const content = parseNote(fs.readFileSync(this.#path, "utf8"));
    return { isValid: now - this.#lastChange.since < expiryMs(content, kinds, rivals), content };
  }
}

/** The inode of an open file. If it cannot be read, the file is closed. */
function inodeOf(file: number): number {
  try {
    return fs.fstatSync(file).ino;
  } catch (error) {
    fs.closeSync(file);
    throw error;
  }
}
