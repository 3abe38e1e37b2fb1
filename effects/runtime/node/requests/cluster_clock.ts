// A node's estimate of the current *log time*, the clock that all replicas share, and its warnings about wrong clocks.
//
// The estimate is the date of a majority of the voters. Log time never goes back, so if the log already has a later
// timestamp, the estimate continues from that one, a little slower than real time, until the date has caught up.
// `stamping.ts` writes the estimate into the log, and `expiry_barrier.ts` advances log time before a read.
import { majority } from "../../../../core/quorum.ts";
import { type Instant, instantOf } from "../../../base/clock/clock.ts";
import { limitRepeats } from "../../../base/logging/repeats.ts";
import type { NodeContext } from "../state/engine.ts";
import type { PeerProbes } from "../peers/peer_probes.ts";

interface ClusterClockParts extends NodeContext {
  readonly probes: PeerProbes;
}

/** The smallest error of the local clock that is logged. */
export const CLOCK_WARNING_MS = 1_000;

/** The smallest lead of log time over the clocks that is reported. Smaller ones disappear within two minutes. */
const LOG_TIME_WARNING_MS = 10_000;

/** The results of `date`, `now`, `best` and `aheadMs` at one instant. */
interface Reading {
  readonly date: number | null;
  readonly logTime: number;
  readonly best: number;
  readonly aheadMs: number | undefined;
}

export class ClusterClock {
  readonly #parts: ClusterClockParts;
  /** The majority's date minus the local monotonic time, once known. */
  #offset: number | null = null;
  /** The highest applied timestamp, the monotonic time `at` which it was first seen, and the log's number of resets. */
  #highest = { time: 0, at: 0, resets: 0 };

  constructor(parts: ClusterClockParts) {
    this.#parts = { ...parts, logger: limitRepeats(parts.logger, { clock: parts.clock, everyMs: 60_000 }) };
  }

  /** False after a start, until a majority of the voters' clocks have been read. */
  get isKnown(): boolean {
    return this.#offset !== null || this.date() !== null;
  }

  /** The date according to a majority of the voters, or null while it is unknown. */
  date(instant: Instant = instantOf(this.#parts.clock)): number | null {
    const { engine, probes, system: { time: logTime } } = this.#parts;
    const { now } = instant;
    const date = majorityDate({
      voterCount: engine.node.configuration.voters.length,
      dates: probes.voterDates(instant),
      expected: this.#offset === null ? null : now + this.#offset,
      logTime: logTime.now,
    });
    if (date === null) return null;
    this.#offset = date - now;
    return Math.floor(date);
  }

  /** The log time that an entry appended now would get. */
  now(): number {
    return this.#read().logTime;
  }

  #read(instant: Instant = instantOf(this.#parts.clock)): Reading {
    const date = this.date(instant);
    const logTime = this.#logTimeAt(date, instant.now);
    const aheadMs = logTime - (date ?? Infinity);
    return {
      date,
      logTime,
      best: date === null ? Math.max(logTime, instant.date) : logTime,
      aheadMs: aheadMs >= LOG_TIME_WARNING_MS ? aheadMs : undefined,
    };
  }

  #logTimeAt(date: number | null, now: number): number {
    const { time: logTime } = this.#parts.system;
    const estimate = nextLogTime(0, this.#highest.time, now - this.#highest.at);
    // A timestamp is already old when it is applied, so it only counts if it is ahead of the running estimate.
    if (logTime.now > estimate || logTime.resets !== this.#highest.resets) {
      this.#highest = { time: logTime.now, at: now, resets: logTime.resets };
    }
    return Math.floor(nextLogTime(date ?? 0, this.#highest.time, now - this.#highest.at));
  }

  /** Like `now`, but this node's own clock stands in while the majority's date is unknown. */
  best(): number {
    return this.#read().best;
  }

  /** How far log time is ahead of the majority's date, if that is enough to report. */
  get aheadMs(): number | undefined {
    return this.#read().aheadMs;
  }

  /** Also runs on followers, so that a new leader knows how old the last timestamp is. Returns what `best` would. */
  tick(instant: Instant): number {
    const { engine: { node }, journal, logger } = this.#parts;
    const { aheadMs, best, date } = this.#read(instant);
    if (date !== null && Math.abs(instant.date - date) >= CLOCK_WARNING_MS) {
      logger.log(
        "warn",
        "This node's clock differs from the cluster's and is ignored. Check its time synchronization",
        { aheadMs: instant.date - date },
      );
    }
    if (aheadMs !== undefined && node.role === "leader") {
      journal.recordOngoing({
        type: "Alert",
        peer: node.id,
        what: `log time is ${Math.round(aheadMs / 1_000)} s ahead of the clocks`,
      });
      logger.log("warn", "Log time is ahead of the clocks. If they are correct, call resetTime() or POST /time/reset", {
        aheadMs,
      });
    }
    return best;
  }
}

/** The rate of log time while it is ahead of the clocks: slow enough for them to catch up, fast enough for TTLs to work. */
const SLEW_RATE = 0.9;

/** What a node knows about the current date. */
export interface ClockEvidence {
  readonly voterCount: number;
  /** The dates of the voters whose clocks are known. */
  readonly dates: readonly number[];
  /** The previous result plus the monotonic time since, or null after a restart. */
  readonly expected: number | null;
  readonly logTime: number;
}

/**
 * The median of the voters' dates, or null if too few are known. Missing clocks, or an even number of them, leave a
 * range in which the median may lie. Within that range, time continues without a jump.
 */
export function majorityDate({ dates, expected, logTime, voterCount }: ClockEvidence): number | null {
  const quorum = majority(voterCount);
  if (dates.length < quorum) return expected;
  const sorted = dates.toSorted((a, b) => a - b);
  const earliest = sorted[sorted.length - quorum];
  const latest = sorted[quorum - 1];
  if (expected !== null) return Math.min(Math.max(expected, earliest), latest);
  return Math.abs(earliest - logTime) <= Math.abs(latest - logTime) ? earliest : latest;
}

/** The log time at `date`, given that it was `previous` `elapsedMs` ago. It never decreases and never stops. */
export function nextLogTime(date: number, previous: number, elapsedMs: number): number {
  return Math.max(date, previous + elapsedMs * SLEW_RATE);
}
