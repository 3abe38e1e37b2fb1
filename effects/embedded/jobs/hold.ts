// A worker's exclusive use of a job's directory, from its takeover until it releases the directory or loses it.
//
// Every node also checks for a deleted directory (`node/replica/directory_watch.ts`), but that cannot replace this check.
// It asks whether the node's data will be there at the next start, and only refuses writes, because the running node
// may have the last copy. This one asks whether the lock still excludes other workers, and must stop the job if it does
// not. It also has to work while no node runs, as when the holder waits for its cluster.
import * as O from "fp-ts/lib/Option.js";
import type { Standing } from "../../../core/leadership/holder.ts";
import type { Cancel, Clock } from "../../base/clock/clock.ts";
import type { HeldLock } from "../../base/platform/lock_file.ts";
import { holdSpareFiles } from "../../base/platform/spare_files.ts";
import type { HolderNote } from "./holder_note.ts";
import { type HolderSocket, needsSocket, openHolderSocket } from "./holder_socket.ts";
import { fileId } from "./lock_poller.ts";

/** How often the holder checks that it still has its directory. */
export const CHECK_MS = 1_000;

/** What a standby has acquired. */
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

  /** Looks at the directory now, and returns whether it is lost. The storage may notice that first. */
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
    const { id, lock, note, path } = this.#takeover;
    this.#isReleased = true;
    this.#cancelTick();
    // A successor or a new directory has another holder's note.
    O.tryCatch(() => fileId(path) === id && !this.isDisplaced() && note.remove());
    note.close();
    this.#releaseSpares();
    this.#socket?.close();
    lock.release();
  }

  /** An error says nothing about the lock, and the storage reports a failing disk. */
  #isReplaced(): boolean {
    const { id, path } = this.#takeover;
    return O.exists((current) => current !== id)(O.tryCatch(() => fileId(path)));
  }

  #tick(): void {
    if (this.check()) return;
    this.#takeover.note.renew();
    if ((this.#socket?.isDeleted() ?? true) && !this.#isOpeningSocket) void this.#openSocketIfNeeded();
    this.#cancelTick = this.#clock.after(CHECK_MS, () => this.#tick());
  }

  /** The first worker without `flock` may arrive after this one has taken over, and a cleanup may delete the socket. */
  async #openSocketIfNeeded(): Promise<void> {
    const { directory, note, path } = this.#takeover;
    if (!O.getOrElse(() => false)(O.tryCatch(() => needsSocket(path)))) return;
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
