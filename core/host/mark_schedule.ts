// When `startHost` hashes its state. Peers can compare only marks of the same index, and a host's entries have no time. So a
// busy host marks the multiples of a power of two, its *stride*. Hosts with different strides still meet at the larger one.
import { afterHashing, initialSchedule, isMarkDue, type Schedule } from "../marks/schedule.ts";

/** As in `startNode` by default, which gives a period of 5 s. */
const CHECK_MS = 60_000;
/** The stride is at least the number of entries in this many periods, and less than twice that. */
const SAMPLE_PERIODS = 0.5;
/** A burst passes many strides at once, so marks are also this many periods apart. */
const MIN_GAP_PERIODS = 0.25;

export interface HostSchedule extends Schedule {
  /** Infinity until the first sample has ended, so that the replay at a start takes no marks. */
  readonly stride: number;
  /** The applied index when the current sample of the load began, and that time. */
  readonly sample: Schedule["last"];
  /** The applied index at the last tick, and the time at which it was first seen. */
  readonly progress: Schedule["last"];
}

export function newHostSchedule(applied: number): HostSchedule {
  const start = { index: applied, at: 0 };
  return { ...initialSchedule(CHECK_MS), stride: Infinity, sample: start, progress: start };
}

export function afterTick(schedule: HostSchedule, applied: number, now: number): HostSchedule {
  const { periodMs, sample } = schedule;
  const current = { index: applied, at: now };
  const progress = applied === schedule.progress.index ? schedule.progress : current;
  if (now - sample.at < SAMPLE_PERIODS * periodMs) return { ...schedule, progress };
  const stride = 2 ** Math.ceil(Math.log2(Math.max(1, applied - sample.index)));
  return { ...schedule, stride, sample: current, progress };
}

/** Whether to mark the entry that has just been applied. */
export function isDueAtEntry({ last, periodMs, stride }: HostSchedule, index: number, now: number): boolean {
  return index > 0 && index % stride === 0 && now - last.at >= MIN_GAP_PERIODS * periodMs;
}

/** Whether to mark the last applied entry at a tick, because all members of an idle cluster are at that entry. */
export function isDueAtTick(schedule: HostSchedule, now: number): boolean {
  const { at, index } = schedule.progress;
  return isMarkDue(schedule, { type: "Quiet", quietMs: now - at }, index, now);
}

export function afterMark(schedule: HostSchedule, last: Schedule["last"], durationMs: number): HostSchedule {
  return { ...schedule, ...afterHashing(schedule, last, durationMs) };
}
