// The replicated part of an erasure: when the stored replies are dropped. docs/maintainers/erasure.md describes the whole.

/** Indexes are 0 for none. An *age* is a reading of log time that makes no large jumps. */
export interface ErasureSchedule {
  /** The latest entry that has asked for an erasure. */
  readonly requested: number;
  /** The replies from before this index are dropped once no client can still retry a command of the age `waitingAge`. */
  readonly waiting: number;
  readonly waitingAge: number;
  /** No reply from before this index is left in the state, so the members can erase their files. */
  readonly cleared: number;
}

export const NO_ERASURE: ErasureSchedule = { requested: 0, waiting: 0, waitingAge: 0, cleared: 0 };

/**
 * Begins the wait for the pending requests, at the entry `index`. A wait in progress is never extended, because frequent
 * requests would then keep it from ending. `newestAge` is the age of the latest command that has a stored reply.
 */
export function beginWait(schedule: ErasureSchedule, index: number, newestAge: number): ErasureSchedule {
  const isDue = schedule.waiting === 0 && schedule.requested > schedule.cleared;
  return isDue ? { ...schedule, waiting: index, waitingAge: newestAge } : schedule;
}

/** Call when the replies that have waited are dropped. */
export function endWait({ requested, waiting }: ErasureSchedule): ErasureSchedule {
  return { ...NO_ERASURE, requested, cleared: waiting };
}
