// What the recent round trips of probes say about a link. Probes queue behind everything else that a node sends, so a
// round trip reflects latency, bandwidth and the load of both processes.
//
// A round trip is late if it exceeds both 100 ms and a fifth of a promise. That threshold doubles if the leader has
// never had leader work. A link also counts as late if it loses two probes within about six seconds. All links of a
// process count as late if it pauses three times within five seconds, each time for over half an election timeout.
import type { Waits } from "../blocking.ts";

/** Members probe each other this often. */
export const PROBE_INTERVAL_MS = 1_000;

/** A busy event loop alone can delay a probe by this much. */
const MIN_LATE_MS = 100;

/** A round trip above this fraction of a promise slows every request noticeably, and a lease may lapse. */
export const LATE_DIVISOR = 5;

/** The round trips that count span at least this time, which is three probes. */
const SPAN_MS = 1_900;

/** A link that loses this many probes in this time is lossy. Its median would often hide that. */
const LOSSY_PROBES = 2;
const TRIP_MEMORY_MS = 6_500;

/** A process pauses repeatedly if it has this many pauses within this time, as one with a CPU limit does. */
const REPEATED_PAUSES = 3;
const PAUSE_MEMORY_MS = 5_000;

/** With a long timeout, it takes this many round trips in a row to tell a slow link from a block. */
const UNBLOCKED_TRIPS = 5;

export interface Timing {
  readonly tickMs: number;
  readonly electionMs: number;
  /** For how long a follower refuses to vote after a heartbeat. */
  readonly promiseMs: number;
  /** A round trip above this is late. */
  readonly lateMs: number;
  /** How long a probe waits for its answer. */
  readonly timeoutMs: number;
  readonly waits: Waits;
}

export function timingOf(
  { electionMs, tickMs, waits }: Pick<Timing, "electionMs" | "tickMs" | "waits">,
  promiseMs: number,
): Timing {
  const lateMs = Math.max(MIN_LATE_MS, promiseMs / LATE_DIVISOR, waits.toleratedMs);
  return { tickMs, electionMs, promiseMs, lateMs, timeoutMs: 2 * Math.max(PROBE_INTERVAL_MS, electionMs), waits };
}

/** One probe. */
export interface Trip {
  readonly sentAt: number;
  /** The bytes that may have been queued in front of it. */
  readonly backlogBytes: number;
  /** Null while the probe is in flight, and infinite if it has failed. */
  readonly ms: number | null;
  /** Whether the probe failed although other messages from the peer arrived meanwhile. */
  readonly isLost: boolean;
  /** With a long timeout, whether the answer was slow although neither process has blocked meanwhile. */
  readonly isSlowWithoutBlock?: boolean;
}

/** The process did not run for `ms`, until `at`. */
export interface Pause {
  readonly ms: number;
  readonly at: number;
}

/** What a node tells its peers about its link to one of them. */
export interface LinkReport {
  /** The quickest of the recent round trips in milliseconds. If it is late, all of them were. */
  readonly quickestMs: number;
  /** The median of the recent round trips in milliseconds, which ignores a single slow one. On a lossy link, the timeout. */
  readonly medianMs: number;
  /** The most bytes that may have been queued in front of one of those probes. */
  readonly backlogBytes: number;
}

/** This node's own link to a member. */
export interface Link extends LinkReport {
  /** The slowest recent round trip. A pause of this process counts as one. */
  readonly slowestMs: number;
  /** Whether the latest round trip was in time, after a late one. The median shows that only a probe later. */
  readonly hasRecovered: boolean;
}

/** The node that sends the probes. */
interface Prober {
  readonly now: number;
  readonly timing: Timing;
  readonly pauses: readonly Pause[];
}

/** Adds a probe, and forgets those that no longer count. */
export function withTrip(trips: readonly Trip[], trip: Trip, { lateMs }: Timing): readonly Trip[] {
  return [...trips.filter(({ sentAt }) => sentAt >= trip.sentAt - TRIP_MEMORY_MS - lateMs), trip];
}

/** The pauses that still count. */
export function recentPauses(pauses: readonly Pause[], now: number): readonly Pause[] {
  return pauses.filter(({ at }) => at >= now - PAUSE_MEMORY_MS);
}

/** Whether any of the probes was or is late. */
export function hasLateTrip(trips: readonly Trip[], now: number, { lateMs }: Timing): boolean {
  for (const { ms, sentAt } of trips) if ((ms ?? now - sentAt) > lateMs) return true;
  return false;
}

/** The quickest of the latest round trips under a long timeout, or 0 if a block can explain any of them. */
export function unblockedTripMs(trips: readonly Trip[]): number {
  const latest = trips.filter(({ ms }) => ms !== null).slice(-UNBLOCKED_TRIPS);
  const slow = latest.flatMap(({ isSlowWithoutBlock, ms }) => isSlowWithoutBlock ? ms ?? [] : []);
  return slow.length === UNBLOCKED_TRIPS ? Math.min(...slow) : 0;
}

/** Whether a link is too slow for a lease, although a long timeout tolerates a block of that length. */
export function isLateWithoutBlock(trips: readonly Trip[], { promiseMs, waits }: Timing): boolean {
  return waits.isLong && unblockedTripMs(trips) > promiseMs / LATE_DIVISOR;
}

/** Sums up the probes to a member. `trips` is undefined if the member has never been reached. */
export function linkOf(trips: readonly Trip[] | undefined, { now, pauses, timing }: Prober): Link {
  const { lateMs, timeoutMs } = timing;
  const counted = trips === undefined ? [{ ms: timeoutMs }] : recentTrips(trips, now, timing);
  const recent = counted.map(({ ms }) => ms);
  // The age of a probe in flight is no evidence that the link has become quicker.
  const proven = counted.filter(({ isInFlight }: Counted, i) => i === 0 || !isInFlight).map(({ ms }) => ms);
  const sorted = recent.toSorted((a, b) => a - b);
  let lost = 0;
  let backlogBytes = 0;
  for (const trip of trips ?? []) {
    lost += Number(trip.isLost);
    backlogBytes = Math.max(backlogBytes, trip.backlogBytes);
  }
  const isLossy = lost >= LOSSY_PROBES;
  // Probes leave only while this process runs, so they miss the pauses that other messages wait for.
  const pausedMs = recentPauses(pauses, now).map(({ ms }) => ms);
  const repeatedMs = pausedMs.length < REPEATED_PAUSES ? 0 : Math.min(...pausedMs);
  return {
    quickestMs: proven.length === 0 ? 0 : Math.min(...proven),
    medianMs: Math.max(isLossy ? timeoutMs : sorted.at((sorted.length - 1) >> 1) ?? 0, repeatedMs),
    backlogBytes,
    slowestMs: Math.max(lost > 0 ? timeoutMs : sorted.at(-1) ?? timeoutMs, ...pausedMs),
    hasRecovered: hasLateTrip(trips ?? [], now, timing) && !isLossy && (recent.at(-1) ?? Infinity) <= lateMs,
  };
}

interface Counted {
  readonly ms: number;
  readonly isInFlight?: boolean;
}

/** The round trips that count, oldest first, or none if they do not span enough time yet. */
function recentTrips(trips: readonly Trip[], now: number, { lateMs, timeoutMs }: Timing): readonly Counted[] {
  const recent: Counted[] = [];
  let lastAt: number | undefined;
  for (const { ms, sentAt } of trips.toReversed()) {
    if (ms === null && now - sentAt <= lateMs) continue; // a probe in flight counts once it is late
    lastAt ??= sentAt;
    recent.unshift({ ms: Math.min(ms ?? now - sentAt, timeoutMs), isInFlight: ms === null });
    if (sentAt <= lastAt - SPAN_MS) return recent;
  }
  return [];
}
