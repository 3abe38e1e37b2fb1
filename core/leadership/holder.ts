// Decides which worker of a local job holds the job's directory, and so may run the job.
//
// A kernel lock normally settles that. But workers in different runtimes or containers may have no kind of lock in common, so
// the holder leaves two more signs of life in the directory: it listens on a Unix socket, and it keeps rewriting a small file,
// its *note*. A worker without any kernel lock uses the lock's *fallback*, which looks for the holder's open files in `/proc`.
//
// Before a worker takes over, it must rule out the previous holder (`noteExpiryMs`). A lock may also succeed without excluding
// anyone, so the holder must in turn notice a successor (`standingOf`).

/** A note that has not changed for this long has expired. A job in a cluster waits as long for a silent leader. */
const EXPIRY_MS = 30_000;

/** This is shorter, because without any kernel lock or socket, every restart after a kill waits for the expiry. */
const EXPIRY_WITHOUT_LOCKS_MS = 3_000;

/** What is known about the writer of a note. */
export interface PreviousHolder {
  /** The kinds of kernel lock that it held. */
  readonly kinds: readonly string[];
  /** Whether the lock's fallback would have found its open files, if it still existed. */
  readonly isVisible: boolean;
  /** The socket on which it listened, if any. */
  readonly socket?: SocketId;
}

export interface SocketId {
  /** The file's name, which is never used twice. */
  readonly name: string;
  /** The file's inode and the kernel, if the worker may read them. */
  readonly origin?: string;
}

/** Another worker's socket in the directory, and the result of connecting to it. */
export interface RivalSocket extends SocketId {
  readonly state: "listening" | "refused" | "unknown";
  /** Whether an earlier connection of this worker has succeeded. */
  readonly wasReached: boolean;
}

/**
 * Whether another worker holds the directory or is about to, however long it has blocked. Each worker listens before its
 * last look at the others, so of two that take over at once, at least one finds the other.
 */
export function hasLiveRival(sockets: readonly RivalSocket[]): boolean {
  return sockets.some(({ state }) => state === "listening");
}

/**
 * How long a note must stay unchanged before its writer counts as gone. It is 0 if the locks `own` or a socket have
 * proved that. `previous` is null if the note is unreadable, because it may be half written.
 */
export function noteExpiryMs(
  own: readonly string[],
  previous: PreviousHolder | null,
  sockets: readonly RivalSocket[] = [],
): number {
  if (hasLiveRival(sockets)) return Infinity;
  if (previous === null) return EXPIRY_WITHOUT_LOCKS_MS;
  if (previous.isVisible || sharesLock(own, previous)) return 0;
  if (sockets.some((socket) => provesDeath(socket, previous))) return 0;
  return own.length + previous.kinds.length === 0 ? EXPIRY_WITHOUT_LOCKS_MS : EXPIRY_MS;
}

/** Whether the socket is that of the previous holder, and its refusal shows that the holder's process has ended. */
function provesDeath({ name, origin, state, wasReached }: RivalSocket, { socket }: PreviousHolder): boolean {
  // Any other dead socket is an earlier holder's, whose successor may live without one.
  if (state !== "refused" || socket === undefined || name !== socket.name) return false;
  // A copy of a socket, or another kernel's, refuses every connection.
  return wasReached || (origin !== undefined && origin === socket.origin);
}

/** What a holder finds when it looks at the note and the lock file. */
export interface HoldView {
  /** A copy of the holder's note counts as its own. An earlier note is from before its takeover, and was restored. */
  readonly note: "own" | "earlier" | "foreign" | "missing";
  /** False if the disk had no room for the holder's note. */
  readonly hasWrittenNote: boolean;
  /** Whether any worker has used the lock's fallback. Only then do other workers rely on the note. */
  readonly usesFallback: boolean;
  /** Whether the lock file has been written to since this holder's takeover, as each later takeover does. */
  readonly isLockRewritten: boolean;
  /** The kinds of kernel lock that this holder has. */
  readonly kinds: readonly string[];
  /** The writer of a foreign note, if the lock file has its process id too. */
  readonly successor?: Successor;
}

export interface Successor {
  /** The kinds of kernel lock that it has taken. */
  readonly kinds: readonly string[];
  /** Whether `/proc` shows its process, but not its open lock file, as with a second mount of the directory. */
  readonly escapesFallback: boolean;
}

export type Standing =
  /** This worker still holds the directory. */
  | "Holder"
  /** Another worker may have written to the directory. This one must stop, and then stands by. */
  | "Displaced"
  /**
   * The same, but the lock has failed to exclude that worker. It would not exclude this one either, so the two would
   * displace each other in turn. This one must not compete again.
   */
  | "Superseded";

/**
 * Whether a holder has been displaced.
 *
 * A note can be replaced or deleted by accident, and a lock file can be touched. A takeover does both, so neither alone
 * stops a holder, unless other workers rely on its note. Restoring a backup does both too, but brings an earlier note.
 */
export function standingOf(view: HoldView): Standing {
  const { hasWrittenNote, isLockRewritten, kinds, note, successor, usesFallback } = view;
  if (note === "earlier") return usesFallback ? "Displaced" : "Holder";
  // A missing note counts, because a successor removes its own when it closes.
  const hasLostNote = note === "foreign" || (note === "missing" && hasWrittenNote);
  if (!hasLostNote || !(isLockRewritten || usesFallback)) return "Holder";
  if (!isLockRewritten || successor === undefined) return "Displaced";
  return successor.escapesFallback || sharesLock(kinds, successor) ? "Superseded" : "Displaced";
}

function sharesLock(own: readonly string[], other: Pick<Successor, "kinds">): boolean {
  return own.some((kind) => other.kinds.includes(kind));
}
