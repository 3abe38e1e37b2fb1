// When a local worker that has taken the lock of a job may lead, although the previous holder's note is still there.

/** As long as a cluster waits for a silent leader. */
const EXPIRY_MS = 30_000;

/** Between two processes without any kernel lock, every restart after a kill waits for the expiry. */
const EXPIRY_WITHOUT_LOCKS_MS = 3_000;

/** What is known about the writer of a note. */
export interface PreviousHolder {
  /** The kinds of kernel lock that it held. */
  readonly kinds: readonly string[];
  /** Whether the lock's fallback would have found its open files, if it still existed. */
  readonly isVisible: boolean;
}

/**
 * How long a note must stay unchanged before its writer counts as gone. It is 0 if taking the locks `own` has proved
 * that. `previous` is null if the note is unreadable, because it may be half written.
 */
export function noteExpiryMs(own: readonly string[], previous: PreviousHolder | null): number {
  if (previous === null) return EXPIRY_WITHOUT_LOCKS_MS;
  if (previous.isVisible || own.some((kind) => previous.kinds.includes(kind))) return 0;
  return own.length + previous.kinds.length === 0 ? EXPIRY_WITHOUT_LOCKS_MS : EXPIRY_MS;
}
