// When a node hashes its state. Peers can compare only hashes of the same index, so every occasion is one that all nodes
// meet at the same index without coordination.

/** There are this many marks in one period of the replica check. */
const MARKS_PER_CHECK = 12;

/** Hashing may take at most this share of the time. */
export const MAX_DUTY = 0.01;

/** One mark stretches the period at most by this power of two, because its process may merely have been paused. */
const MAX_GROWTH = 4;

/** Replaying a long log crosses many periods at once, so marks are also this many periods apart on the local clock. */
const MIN_GAP_PERIODS = 0.25;

/** A node is idle once it has applied nothing for this many unstretched periods. */
const IDLE_PERIODS = 0.2;

export interface Schedule {
  /** The period for a state that is cheap to hash. */
  readonly baseMs: number;
  /** The current period: `baseMs` times a power of two. */
  readonly periodMs: number;
  /** The index of the last attempt to hash, and when it ended on the local clock. */
  readonly last: { readonly index: number; readonly at: number };
}

export type Occasion =
  /** The next entry moves log time. */
  | { readonly type: "TimeAdvancing"; readonly from: number; readonly to: number }
  /** Nothing was applied for `quietMs`. Log time does not advance in an idle cluster, but all nodes are at the same index. */
  | { readonly type: "Quiet"; readonly quietMs: number }
  /** A configuration change was applied, at which a new member can be compared with the others. */
  | { readonly type: "Reconfigured" };

export function initialSchedule(integrityCheckMs: number): Schedule {
  const baseMs = integrityCheckMs / MARKS_PER_CHECK;
  return { baseMs, periodMs: baseMs, last: { index: 0, at: -Infinity } };
}

/** Whether to mark the state at `index`. */
export function isMarkDue(
  { baseMs, last, periodMs }: Schedule,
  occasion: Occasion,
  index: number,
  now: number,
): boolean {
  if (index === last.index) return false;
  switch (occasion.type) {
    case "TimeAdvancing":
      return crossesPeriod(occasion.from, occasion.to, periodMs) && now - last.at >= MIN_GAP_PERIODS * periodMs;
    case "Quiet":
      return occasion.quietMs >= IDLE_PERIODS * baseMs && now - last.at >= periodMs;
    case "Reconfigured": // always for a state that is cheap to hash
      return now - last.at >= MIN_GAP_PERIODS * (periodMs - baseMs);
  }
}

/** The schedule after hashing the state at `last.index` has taken `durationMs`. */
export function afterHashing({ baseMs, periodMs }: Schedule, last: Schedule["last"], durationMs: number): Schedule {
  return { baseMs, periodMs: Math.min(checkPeriodMs(baseMs, durationMs), MAX_GROWTH * periodMs), last };
}

/** Whether hashing takes so long that the period is stretched. */
export function isSlowToHash({ baseMs, periodMs }: Schedule): boolean {
  return periodMs > baseMs;
}

/** The schedule while nodes wait for a vote. All voters then meet at the next mark, however slow their hashes are. */
export function unstretched(schedule: Schedule): Schedule {
  return { ...schedule, periodMs: schedule.baseMs };
}

/** Writes have waited for the switch, so a state that is slow to hash gets its next mark as late as after a hash. */
export function afterSwitch(schedule: Schedule, now: number): Schedule {
  return isSlowToHash(schedule) ? { ...schedule, last: { ...schedule.last, at: now } } : schedule;
}

/**
 * Stretches a period for a large state. It is a power-of-two multiple of `baseMs`, so that nodes with different periods
 * still check at common log times.
 */
export function checkPeriodMs(baseMs: number, lastDurationMs: number): number {
  return baseMs * 2 ** Math.max(0, Math.ceil(Math.log2(lastDurationMs / MAX_DUTY / baseMs)));
}

/** Whether log time enters a new period. That happens at the same index on every node. */
export function crossesPeriod(from: number, to: number, periodMs: number): boolean {
  return Math.floor(from / periodMs) !== Math.floor(to / periodMs);
}
