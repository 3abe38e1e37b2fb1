// Who holds the directory of a job, where the workers of a machine may share no kernel lock. A worker that has taken
// the locks available to it must still rule out the previous holder, by that holder's socket or by its note.

/** As long as a cluster waits for a silent leader. */
const EXPIRY_MS = 30_000;

/** Between two processes without any kernel lock or socket, every restart after a kill waits for the expiry. */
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
  if (previous.isVisible || own.some((kind) => previous.kinds.includes(kind))) return 0;
  if (sockets.some((socket) => provesDeath(socket, previous))) return 0;
  return own.length + previous.kinds.length === 0 ? EXPIRY_WITHOUT_LOCKS_MS : EXPIRY_MS;
}

function provesDeath({ name, origin, state, wasReached }: RivalSocket, { socket }: PreviousHolder): boolean {
  // Any other dead socket is an earlier holder's, whose successor may live without one.
  if (state !== "refused" || socket === undefined || name !== socket.name) return false;
  // A copy of a socket, or another kernel's, refuses every connection.
  return wasReached || (origin !== undefined && origin === socket.origin);
}

/** What a holder finds when it looks at the note. */
export interface NoteView {
  readonly note: "own" | "foreign" | "missing";
  /** False if the disk had no room for the holder's note. */
  readonly hasWrittenNote: boolean;
  /** Whether any worker has used the lock's fallback. Otherwise the kernel lock excludes every worker. */
  readonly usesFallback: boolean;
}

/** Whether a holder must stop writing. A missing note counts, because a successor removes its own when it closes. */
export function isDisplaced({ hasWrittenNote, note, usesFallback }: NoteView): boolean {
  return usesFallback && (note === "foreign" || (note === "missing" && hasWrittenNote));
}
