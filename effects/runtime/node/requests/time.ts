// Log time: the clock that all replicas share. It is derived from a majority of the voters' clocks, written into the log
// by the leader, and advanced before a read that could see expired state.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { type Bytes, isConfChange, NO_BYTES, type Proposal, proposal } from "../../../../core/entry.ts";
import { majority } from "../../../../core/quorum.ts";
import { type Instant, instantOf } from "../../../base/clock/clock.ts";
import { limitRepeats } from "../../../base/logging/repeats.ts";
import { retentionOf } from "../../session/sessions.ts";
import { isStamped, type Retention, writeStamp } from "../../session/stamp.ts";
import type { ApplyProgress } from "../replica/apply.ts";
import type { AppendResult, NodeContext } from "../state/engine.ts";
import type { PeerProbes } from "../peers/peer_probes.ts";
import type { PeerClient } from "../peers/peer_rpc.ts";
import type { StateMachine } from "../../../machine/state_machine.ts";

// ---- The cluster clock ----
// A node's estimate of the current log time, and its warnings about wrong clocks.

interface ClusterClockParts extends NodeContext {
  readonly probes: PeerProbes;
}

/** The smallest error of the local clock that is logged. */
const CLOCK_WARNING_MS = 1_000;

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
  /** The highest timestamp seen since the last reset, and the monotonic time at which it was first seen. */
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
    const slewed = nextLogTime(0, this.#highest.time, now - this.#highest.at);
    // A timestamp is already old when it is applied, so it only counts if it is ahead of the running estimate.
    if (logTime.now > slewed || logTime.resets !== this.#highest.resets) {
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

// ---- Timestamps ----
// Writes time into the log (`session/log_time.ts`). A leader prefixes the first entry of a batch with a timestamp, and
// appends a bare timestamp when something expires while nobody writes.

interface StampingParts extends NodeContext {
  readonly applier: ApplyProgress;
  readonly time: ClusterClock;
}

/** The minimum distance between the timestamps of commands. Each starts a new apply batch, so more would slow catch-up. */
const RESOLUTION_MS = 10;

export class Stamping {
  readonly #parts: StampingParts;
  readonly #retention: Retention;
  /** The last timestamp that this node submitted. */
  #last = { time: 0, term: 0, resets: 0 };

  constructor(parts: StampingParts) {
    this.#parts = parts;
    this.#retention = retentionOf(parts.settings.sessions, parts.settings.requestTimeoutMs);
  }

  /** Whether the log may contain timestamps. */
  get hasBegun(): boolean {
    return this.#last.term > 0 || this.#parts.system.time.now > 0;
  }

  /** Until the time is known a leader must not append commands, whose TTLs would count from a stale timestamp. */
  get knowsTime(): boolean {
    return this.#parts.time.isKnown;
  }

  /** Returns `entries` with a timestamp on the first command, unless the previous timestamp is recent enough. */
  stamp(entries: readonly Proposal[]): readonly Proposal[] {
    const now = this.#parts.time.now();
    if (now < this.#submitted() + RESOLUTION_MS) return entries;
    const at = entries.findIndex((entry) => !isConfChange(entry) && entry.data.length > 0);
    if (at < 0 || isStamped(entries[at].data)) return entries;
    return entries.with(at, this.#stamped(now, entries[at].data));
  }

  /** Call when the reducer rejects a batch, whose timestamp is lost with it. */
  rejected(): void {
    this.#last.time = 0;
  }

  /** Makes log time reach `target`, or the present if that is earlier, unless a timestamp in flight already will. */
  advanceTo(target: number): void {
    const { time } = this.#parts;
    if (time.isKnown && this.#submitted() < Math.min(target, time.now())) this.#appendBare();
  }

  tick(): void {
    const { applier, engine, system: { sessions, time: logTime }, time } = this.#parts;
    if (engine.node.role !== "leader" || !this.hasBegun || logTime.now < this.#submitted()) return;
    const dueAt = Math.min(sessions.due() ?? Infinity, applier.due() ?? Infinity);
    if (dueAt < Infinity && time.now() >= dueAt) this.#appendBare();
  }

  /** Appends a timestamp that sets log time to the majority's date, even if that is earlier. */
  reset(): Promise<AppendResult> {
    const { engine, system: { time: logTime }, time } = this.#parts;
    const date = time.date();
    if (engine.node.role !== "leader" || date === null) return Promise.resolve(E.left("NoLeader"));
    const stamp = writeStamp({ time: date, resets: logTime.resets + 1, ...this.#retention }, NO_BYTES);
    return new Promise((resolve) => engine.append([proposal(stamp)], resolve));
  }

  /** The last timestamp submitted by this leader that will take effect, or 0. */
  #submitted(): number {
    const { resets, term, time } = this.#last;
    return term === this.#parts.engine.node.term && resets === this.#parts.system.time.resets ? time : 0;
  }

  #appendBare(): void {
    const { engine, time } = this.#parts;
    if (engine.node.role !== "leader" || O.isSome(engine.node.own.transfer)) return;
    engine.append([this.#stamped(time.now(), NO_BYTES)], (result) => {
      if (E.isLeft(result)) this.rejected();
    });
  }

  #stamped(time: number, data: Bytes): Proposal {
    const { engine, system: { time: { resets } } } = this.#parts;
    this.#last = { time, term: engine.node.term, resets };
    return proposal(
      writeStamp(
        { time, resets, ...this.#retention },
        data,
      ),
    );
  }
}

// ---- Expiry before reads ----
// Keeps linearizable reads from seeing expired state.
//
// Log time only advances with entries, so after a restart or a quiet period the state may contain something whose
// deadline has passed. The leader then commits a timestamp before the read is served. Filtering by the reader's clock
// would not be linearizable: a later read on a node with a slower clock could see the value again.
//
// The leader only names the time that a read must observe. The node that serves the read checks its own state for
// deadlines, so it does not wait for the leader's disk or state machine.

interface ExpiryBarrierParts extends NodeContext {
  readonly applier: ApplyProgress;
  readonly machine: Pick<StateMachine<never, never>, "due">;
  readonly rpc: PeerClient;
  readonly stamping: Stamping;
  readonly time: ClusterClock;
}

export class ExpiryBarrier {
  readonly #parts: ExpiryBarrierParts;
  /** The result of `due`, which may be expensive, at an applied index. */
  #due = { index: -1, at: Infinity };
  /** The latest time that the leader was asked for since the last tick. */
  #requested = 0;

  constructor(parts: ExpiryBarrierParts) {
    this.#parts = parts;
  }

  /** The log time that a read starting now must observe: 0 if any will do, null while the time is unknown. */
  requiredTime(): number | null {
    const { applier, engine, machine, time } = this.#parts;
    if (machine.due === undefined) return 0;
    if (!time.isKnown) return null;
    const now = time.now();
    return applier.index >= engine.node.commit && this.#covers(now) ? 0 : now;
  }

  /**
   * Whether everything that was due by `requiredTime` has expired. If not, asks for a timestamp. Call between apply
   * batches, because during one `due` may reflect entries beyond the applied index.
   */
  hasReached(requiredTime: number): boolean {
    const { engine: { node }, rpc, stamping, time } = this.#parts;
    // Log time may have been reset since. A follower's estimate may also just be a little behind the leader's.
    const isAhead = time.isKnown && requiredTime > time.now() + (node.role === "leader" ? 0 : CLOCK_WARNING_MS);
    const target = isAhead ? time.now() : requiredTime;
    if (this.#covers(target)) return true;
    if (node.role === "leader") stamping.advanceTo(target);
    else if (O.isSome(node.lead) && target > this.#requested) {
      this.#requested = target;
      void rpc.ask(node.lead.value, { type: "AdvanceTime", time: target });
    }
    return false;
  }

  /** Allows the request for a timestamp to be repeated, since it may have been lost. */
  tick(): void {
    this.#requested = 0;
  }

  #covers(time: number): boolean {
    const { applier } = this.#parts;
    if (applier.time === 0 || applier.time >= time) return true; // nothing expires before the first timestamp
    if (this.#due.index !== applier.index) this.#due = { index: applier.index, at: applier.due() ?? Infinity };
    return !(this.#due.at <= time); // NaN means no deadline
  }
}
