// A worker's exclusive hold on a job's directory, from its takeover until it releases the directory or loses it.
// `standby.ts` describes the protocol, and creates the `Hold`.
//
// Once a second, the hold checks that the lock still excludes other workers, and aborts `lost` if it does not. Every
// node also checks for a deleted directory (`node/replica/directory_watch.ts`), but that check only refuses writes, and
// works only while a node runs.
import type { Standing } from "../../../core/leadership/holder.ts";
import type { Cancel, Clock } from "../../base/clock/clock.ts";
import type { HeldLock } from "../../base/platform/open_lock.ts";
import { holdSpareFiles } from "../../base/platform/spare_files.ts";
import type { HolderNote } from "./holder_note.ts";
import { type HolderSocket, needsSocket, openHolderSocket } from "./holder_socket.ts";
import { fileId } from "./lock_poller.ts";

/** How often the holder checks that it still has its directory. */
export const CHECK_MS = 1_000;

/** What a standby has acquired when it takes the directory over. */
interface Takeover {
  readonly directory: string;
  /** The lock file. */
  readonly path: string;
  /** Its `fileId`. */
  readonly id: string;
  readonly lock: HeldLock;
  readonly note: HolderNote;
  readonly socket: HolderSocket | undefined;
}

export class Hold {
  readonly #takeover: Takeover;
  readonly #clock: Clock;
  readonly #lost = new AbortController();
  readonly #releaseSpares: () => void;
  #cancelTick: Cancel;
  #socket: HolderSocket | undefined;
  #isOpeningSocket = false;
  #standing: Standing = "Holder";
  #isReleased = false;

  constructor(takeover: Takeover, clock: Clock) {
    this.#takeover = takeover;
    this.#clock = clock;
    this.#socket = takeover.socket;
    this.#releaseSpares = holdSpareFiles(takeover.directory);
    this.#cancelTick = clock.after(CHECK_MS, () => this.#tick());
  }

  /**
   * Aborts if another worker displaces this one, or if the directory is deleted or replaced, as by `git clean` or a
   * build. Its lock then excludes no new worker.
   */
  get lost(): AbortSignal {
    return this.#lost.signal;
  }

  /**
   * Checks the directory at once, and returns whether it is lost. Call after a storage error, which may be the first
   * sign.
   */
  check(): boolean {
    if (this.isDisplaced() || this.#isReplaced()) this.#lost.abort();
    return this.lost.aborted;
  }

  /** Whether another worker may have written to this directory. It calls no listener, so it is safe within a write. */
  isDisplaced(): boolean {
    if (this.#standing !== "Holder") return true;
    const standing = this.#takeover.note.standing();
    // The note in a new directory says nothing about the files that this worker has open.
    if (standing !== "Holder" && !this.#isReplaced()) this.#standing = standing;
    return this.#standing !== "Holder";
  }

  /** Whether the lock has failed to exclude the worker that has displaced this one. */
  get isSuperseded(): boolean {
    return this.#standing === "Superseded";
  }

  release(): void {
    const { lock, note } = this.#takeover;
    this.#isReleased = true;
    this.#cancelTick();
    this.#removeOwnNote();
    note.close();
    this.#releaseSpares();
    this.#socket?.close();
    lock.release();
  }

  /** After a takeover, or in a replaced directory, the note belongs to another holder and must stay. */
  #removeOwnNote(): void {
    const { id, note, path } = this.#takeover;
    try {
      if (fileId(path) === id && !this.isDisplaced()) note.remove();
    } catch {
      // A note that stays behind expires.
    }
  }

  /** Whether the lock file was deleted or replaced. */
  #isReplaced(): boolean {
    const { id, path } = this.#takeover;
    try {
      return fileId(path) !== id;
    } catch {
      return false; // An error says nothing about the lock, and the storage reports a failing disk.
    }
  }

  #tick(): void {
    if (this.check()) return;
    this.#takeover.note.renew();
    const lacksSocket = this.#socket === undefined || this.#socket.isDeleted();
    if (lacksSocket && !this.#isOpeningSocket) void this.#openSocketIfNeeded();
    this.#cancelTick = this.#clock.after(CHECK_MS, () => this.#tick());
  }

  /** The first worker without `flock` may arrive after this one has taken over, and a cleanup may delete the socket. */
  async #openSocketIfNeeded(): Promise<void> {
    const { directory, note, path } = this.#takeover;
    try {
      if (!needsSocket(path)) return;
    } catch {
      return; // The next tick tries again.
    }
    this.#isOpeningSocket = true;
    const socket = await openHolderSocket(directory);
    this.#isOpeningSocket = false;
    if (socket === undefined) return;
    if (this.#isReleased) return socket.close();
    note.nameSocket(socket.id);
    this.#socket?.close();
    this.#socket = socket;
  }
}
