/**
 * A node's estimate of the current log time (`policy/time.ts`), and its warnings about wrong clocks.
 *
 * @module
 */
import { type Clock, dateOf } from "../../clock/clock.ts";
import type { Journal } from "../../diagnosis/journal.ts";
import type { Logger } from "../../logging/logger.ts";
import type { LogTime } from "../../session/log_time.ts";
import type { Engine } from "../engine.ts";
import { majorityDate, nextLogTime } from "../policy/time.ts";
import type { PeerProbes } from "./peer_probes.ts";

export interface ClusterClockParts {
  readonly engine: Pick<Engine, "node">;
  readonly clock: Clock;
  readonly probes: Pick<PeerProbes, "voterDates">;
  readonly logTime: Pick<LogTime, "now" | "resets">;
  readonly journal: Pick<Journal, "recordOngoing">;
  /** Must limit repeated lines. */
  readonly logger: Logger;
}

/** The smallest error of the local clock that is logged. */
const CLOCK_WARNING_MS = 1_000;

/** The smallest lead of log time over the clocks that is reported. Smaller ones disappear within two minutes. */
const LOG_TIME_WARNING_MS = 10_000;

export class ClusterClock {
  readonly #parts: ClusterClockParts;
  /** The majority's date minus the local monotonic time, once known. */
  #offset: number | null = null;
  /** The highest timestamp seen since the last reset, and the monotonic time at which it was first seen. */
  #highest = { time: 0, at: 0, resets: 0 };

  constructor(parts: ClusterClockParts) {
    this.#parts = parts;
  }

  /** False after a start, until a majority of the voters' clocks have been read. */
  get isKnown(): boolean {
    return this.#offset !== null || this.date() !== null;
  }

  /** The date according to a majority of the voters, or null while it is unknown. */
  date(): number | null {
    const { clock, engine, logTime, probes } = this.#parts;
    const now = clock.now();
    const date = majorityDate({
      voterCount: engine.node.configuration.voters.length,
      dates: probes.voterDates(now),
      expected: this.#offset === null ? null : now + this.#offset,
      logTime: logTime.now,
    });
    if (date === null) return null;
    this.#offset = date - now;
    return Math.floor(date);
  }

  /** The log time that an entry appended now would get. */
  now(): number {
    const { clock, logTime } = this.#parts;
    const now = clock.now();
    const slewed = nextLogTime(0, this.#highest.time, now - this.#highest.at);
    // A timestamp is already old when it is applied, so it only counts if it is ahead of the running estimate.
    if (logTime.now > slewed || logTime.resets !== this.#highest.resets) {
      this.#highest = { time: logTime.now, at: now, resets: logTime.resets };
    }
    return Math.floor(nextLogTime(this.date() ?? 0, this.#highest.time, now - this.#highest.at));
  }

  /** How far log time is ahead of the majority's date, if that is enough to report. */
  get aheadMs(): number | undefined {
    const aheadMs = this.now() - (this.date() ?? Infinity);
    return aheadMs >= LOG_TIME_WARNING_MS ? aheadMs : undefined;
  }

  /** Also runs on followers, so that a new leader knows how old the last timestamp is. */
  tick(): void {
    const { clock, engine: { node }, journal, logger } = this.#parts;
    const [date, aheadMs] = [this.date(), this.aheadMs];
    if (date !== null && Math.abs(dateOf(clock) - date) >= CLOCK_WARNING_MS) {
      logger.log(
        "warn",
        "This node's clock differs from the cluster's and is ignored. Check its time synchronization",
        { aheadMs: dateOf(clock) - date },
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
  }
}
