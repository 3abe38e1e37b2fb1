/** The limits beyond which a measurement counts as a problem, for running nodes and recordings alike. */
export const THRESHOLDS = {
  /** The duration of one fsync. */
  slowSyncMs: 200,
  /** The time from appending an entry to applying it. */
  slowWriteMs: 200,
  /** The one-way delay of a message. */
  slowMessageMs: 125,
  /** A process has stalled if its tick is this late. */
  lateTickMs: 150,
  /** Delays are reported once they add up to this duration, or to an election timeout if that is shorter. */
  totalDelayMs: 1_000,
  /** Delays below `longDelayMs` must also fill this share of the time, so that scattered hiccups are ignored. */
  delayShare: 0.2,
  longDelayMs: 500,
  /** A member lags if it lacks entries that were committed this long ago. */
  lagMs: 10_000,
  /** Smaller clock offsets cannot be measured reliably. */
  clockOffsetMs: 1_000,
  /** The number of lost or slow messages that marks a bad link. A single reconnect affects fewer. */
  badMessages: 10,
  /** The number of unapplied entries that marks an overloaded leader. */
  backlogEntries: 100,
  /** Fewer entries suffice if they are this large in total, because one entry can hold hundreds of merged writes. */
  largeBacklog: { entries: 40, kib: 2_048 },
  /** Restarts, or a series of short outages, within this time of each other form one incident. */
  restartGapMs: 60_000,
  /** The effects of a fault may outlast it by this many election timeouts. */
  recoveryTimeouts: 3,
} as const;
