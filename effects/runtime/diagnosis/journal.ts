// A node's journal: a bounded history of what it has observed about its process, its disk and its peers. `GET
// /diagnosis` returns it, and `doctor` compares the journals of all nodes.
//
// A condition that keeps being observed is one entry, and so one line in the node's log. The entry stays open until the
// observations stop. Entries have monotonic times, so that a step of the wall clock neither prolongs nor ends them.
// They are converted to dates when they are read.
import type { NodeId } from "../../../core/entry.ts";
import { type Clock, dateOf } from "../../base/clock/clock.ts";
import { DateJumps } from "../../base/clock/date_jumps.ts";
import { durationInWords } from "../findings/describe_finding.ts";
import { THRESHOLDS } from "../findings/thresholds.ts";
import { contain } from "../../base/logging/contain.ts";
import type { Logger } from "../../base/logging/logger.ts";
import { counterOf, EventCounter, recurringIn } from "../../base/logging/recurring.ts";
import { defaultLogger } from "../../base/logging/writers.ts";
import type { Alarm, Noticed, Observation } from "./observation.ts";
import { mergeObservations, subjectOf } from "./merge_observations.ts";

/** An entry ends when its observation has not repeated for this long. */
const END_AFTER_MS = 10_000;

/** An entry counts as ongoing for this long after its latest observation. */
const ONGOING_MS = 2_500;

/** An entry that lasts longer than this is logged before it ends. */
const LOG_AFTER_MS = 60_000;

/** These conditions are polled on every tick, so even a short break separates two incidents. */
const POLLED_CONDITIONS: readonly Noticed["type"][] = ["Unreachable", "NoLeader", "Stalled", "Starved", "SlowApply"];

/** A lockout ends when no handshake has been refused for this long. A single attempt can fail in another way. */
const LOCKOUT_END_MS = 5_000;

const MAX_ENTRIES_PER_TYPE = 50;
const RETENTION_MS = 12 * 3_600_000;

/** The two clocks are read one after the other and rounded, so their difference varies by this much. */
const JITTER_MS = 2;

/**
 * The dependencies of a journal.
 *
 * @ignore
 */
export interface JournalParts {
  /** The clock of the node. */
  readonly clock: Pick<Clock, "now" | "date">;
  /** Receives each entry when it ends, and also after a minute if it is still ongoing. */
  readonly tell: (observation: Observation) => void;
}

/** An entry that has not ended yet. */
interface OpenEntry {
  readonly noticed: Noticed;
  readonly from: number;
  readonly last: number;
  /** How long before `last` the condition was last known to hold. */
  readonly delayMs: number;
  readonly activeMs: number;
  readonly isLogged: boolean;
  /** Set if the condition is known to be over. If it recurs, that is a new entry. */
  readonly isOver?: boolean;
  /** When the observation last included a refused handshake. */
  readonly refusedAt?: number;
}

/**
 * The journal of one node.
 *
 * @ignore
 */
export class Journal {
  /** The node's election timeout and heartbeat interval, against which its observations are interpreted. */
  timing?: { readonly electionMs: number; readonly heartbeatMs: number };
  readonly #parts: JournalParts;
  readonly #logger: Logger;
  readonly #open = new Map<string, OpenEntry>();
  readonly #checks: (() => Alarm | null | undefined)[] = [];
  readonly #counter: EventCounter;
  /** Includes the counters of components that are older than the node. */
  readonly #counters: Set<EventCounter>;
  readonly #notes: (() => readonly string[] | undefined)[] = [];
  readonly #dates = new DateJumps();
  #jumps: ReturnType<Journal["dateJumps"]> = [];
  #tickAt = 0;
  #offset: number;
  #closed: Observation[] = [];
  #since: number;

  /** Creates an empty journal. An exception from a callback goes to `logger`, and not to the journal's caller. */
  constructor(parts: JournalParts, logger: Logger = defaultLogger) {
    this.#parts = parts;
    this.#logger = logger;
    this.#counter = new EventCounter(parts.clock);
    this.#counters = new Set([this.#counter]);
    this.#since = this.#monotonicNow();
    this.#offset = this.now - this.#since;
  }

  /** The node's time, in Unix milliseconds. */
  get now(): number {
    return dateOf(this.#parts.clock);
  }

  /** The time since which the journal is complete, in Unix milliseconds. */
  get since(): number {
    return this.#since + this.#dateOffset();
  }

  /** Records an event that has just ended after `ms` milliseconds. */
  add(noticed: Noticed, ms = 0): void {
    const to = this.#monotonicNow();
    this.#close({ ...noticed, from: to - Math.round(ms), to });
  }

  /**
   * Records a condition that began `ms` milliseconds ago, extending its entry if there is one. If the evidence is
   * `delayMs` old, as that of a timeout is, the entry ends that much earlier.
   */
  recordOngoing(noticed: Noticed, ms = 0, delayMs = 0): void {
    const subject = subjectOf(noticed);
    const last = this.#monotonicNow();
    const open = this.#open.get(subject);
    if (open?.isOver) {
      this.#end(subject, open);
      return this.recordOngoing(noticed, Math.max(0, Math.min(ms, last - open.last)), delayMs);
    }
    const hasGap = open !== undefined && last - ms - open.last > ONGOING_MS;
    if (hasGap && POLLED_CONDITIONS.includes(noticed.type)) {
      this.#end(subject, open);
    } else if (open?.refusedAt !== undefined && last - open.refusedAt > LOCKOUT_END_MS && !("refusal" in noticed)) {
      // The peer is still unreachable, but no longer because of a refused handshake.
      this.#end(subject, { ...open, last: open.refusedAt });
      return this.recordOngoing(noticed);
    }
    this.#open.set(subject, extended(this.#open.get(subject), noticed, { at: last, ms, delayMs }));
  }

  /** Records that a condition is over, so that its entry does not count as ongoing for a while longer. */
  recordOver(noticed: Noticed): void {
    if (this.#open.size === 0) return;
    const subject = subjectOf(noticed);
    const open = this.#open.get(subject);
    if (open !== undefined && !open.isOver) this.#open.set(subject, { ...open, isOver: true });
  }

  /** Records an ongoing alarm, and reports it at once if it is new. */
  raise(alarm: Alarm): void {
    const subject = subjectOf(alarm);
    const now = this.#monotonicNow();
    const open = this.#open.get(subject);
    const from = open?.from ?? now;
    this.#open.set(subject, { noticed: alarm, from, last: now, delayMs: 0, activeMs: 0, isLogged: true });
    if (open === undefined) this.#log({ ...alarm, from: now, to: null });
  }

  /** Calls `check` on every tick, and raises the alarm that it returns. */
  poll(check: () => Alarm | null): void {
    this.#checks.push(contain(this.#logger, "journal", check));
  }

  /** The alarms that the polled checks return at this moment. */
  alarms(): readonly Alarm[] {
    return this.#checks.flatMap((check) => check() ?? []);
  }

  /** Returns the logger to use in place of `logger`, so that its recurring warnings and errors become remarks. */
  watch(logger: Logger): Logger {
    const counter = counterOf(logger);
    if (counter === undefined) return this.#counter.watch(logger);
    this.#counters.add(counter);
    return logger;
  }

  /** Ends the remarks about the events that were logged with this `clusterRisk` field. */
  endRisk(risk: string): void {
    for (const counter of this.#counters) counter.endRisk(risk);
  }

  /** Adds the sentences that `describe` returns whenever the remarks are read. */
  pollNotes(describe: () => readonly string[]): void {
    this.#notes.push(contain(this.#logger, "journal", describe));
  }

  /** The sentences that the screens show beside the findings: recurring log events, and polled notes. */
  remarks(id: NodeId): readonly { readonly text: string; readonly isRisk: boolean }[] {
    const events = recurringIn([...this.#counters]);
    return [
      ...events.map(({ ageMs, count, risk, text }) => ({
        text: `On node ${id}, ${count} times in the last ${durationInWords(ageMs)}: ${text}.` +
          (risk === undefined ? "" : ` Until this is fixed, ${risk}.`),
        isRisk: risk !== undefined,
      })),
      ...this.#notes.flatMap((describe) => describe() ?? []).map((text) => ({ text, isRisk: false })),
    ];
  }

  /** Ends the entries that no longer repeat. Call on every tick. */
  tick(): void {
    const now = this.#monotonicNow();
    this.#recordDateJump(now);
    for (const check of this.#checks) {
      const alarm = check();
      if (alarm) this.raise(alarm);
    }
    if (this.#open.size === 0) return;
    for (const [subject, open] of this.#open) {
      const { from, isLogged, last, noticed } = open;
      if (now - last > END_AFTER_MS) this.#end(subject, open);
      else if (!isLogged && now - from > LOG_AFTER_MS) {
        this.#open.set(subject, { ...open, isLogged: true });
        this.#log({ ...noticed, from, to: null });
      }
    }
  }

  /** Ends all entries when the node stops. */
  close(): void {
    for (const [subject, open] of this.#open) this.#end(subject, open);
  }

  /** All entries, the oldest first. */
  observations(): readonly Observation[] {
    const now = this.#monotonicNow();
    const open = [...this.#open.values()].map((entry): Observation => {
      const isOngoing = !entry.isOver && now - entry.last < ONGOING_MS;
      return isOngoing ? { ...endedObservation(entry), to: null } : endedObservation(entry);
    });
    const offset = this.#dateOffset();
    return [...this.#closed, ...open].map((observation) => shifted(observation, offset)).sort((a, b) =>
      a.from - b.from
    );
  }

  /** The times at which the date jumped ahead by `ms`, the oldest first. Each may have been a suspend. */
  dateJumps(): readonly { readonly at: number; readonly ms: number }[] {
    const offset = this.#dateOffset();
    return this.#jumps.filter(({ at }) => at >= this.#since).map(({ at, ms }) => ({ at: at + offset, ms }));
  }

  #recordDateJump(now: number): void {
    const ms = this.#dates.measure(this.now, now);
    // It gets the time of the previous tick, because a resumed node may handle messages before its next one.
    if (ms >= THRESHOLDS.clockOffsetMs) {
      this.#jumps = [...this.#jumps, { at: this.#tickAt, ms }].slice(-MAX_ENTRIES_PER_TYPE);
    }
    this.#tickAt = now;
  }

  #monotonicNow(): number {
    return Math.floor(this.#parts.clock.now());
  }

  /** The date minus the monotonic time. It ignores jitter, so that an entry has the same dates in every report. */
  #dateOffset(): number {
    const offset = this.now - this.#monotonicNow();
    if (Math.abs(offset - this.#offset) > JITTER_MS) this.#offset = offset;
    return this.#offset;
  }

  #log(observation: Observation): void {
    contain(this.#logger, "journal", () => this.#parts.tell(shifted(observation, this.#dateOffset())))();
  }

  #end(subject: string, entry: OpenEntry): void {
    this.#open.delete(subject);
    this.#close(endedObservation(entry));
  }

  #close(observation: Observation): void {
    this.#log(observation);
    this.#closed.push(observation);
    this.#prune(observation.type);
  }

  /** Drops the entries that are too old, and the oldest one of this type if there are too many. */
  #prune(type: Observation["type"]): void {
    const oldest = this.#monotonicNow() - RETENTION_MS;
    const alike = this.#closed.filter((entry) => entry.type === type);
    const evicted = alike.length > MAX_ENTRIES_PER_TYPE ? alike[0] : null;
    if (evicted !== null) this.#since = Math.max(this.#since, evicted.to ?? 0);
    this.#since = Math.max(this.#since, oldest);
    this.#closed = this.#closed.filter((kept) => kept !== evicted && (kept.to ?? 0) >= oldest);
  }
}

/** For servers, to which a program may pass its own wrapper of a node, without the journal. */
export function watchedBy(node: object, logger: Logger): Logger {
  return "journal" in node && node.journal instanceof Journal ? node.journal.watch(logger) : logger;
}

/** Adds an observation that was made at `at` to an open entry, or starts an entry with it. */
function extended(
  entry: OpenEntry | undefined,
  noticed: Noticed,
  { at, ms, delayMs }: { readonly at: number; readonly ms: number; readonly delayMs: number },
): OpenEntry {
  const refusedAt = "refusal" in noticed ? at : entry?.refusedAt;
  if (entry === undefined) {
    return { noticed, from: at - Math.round(ms), last: at, delayMs, activeMs: ms, isLogged: false, refusedAt };
  }
  const activeMs = entry.activeMs + Math.min(ms, at - entry.last);
  return { ...entry, noticed: mergeObservations(entry.noticed, noticed), last: at, delayMs, refusedAt, activeMs };
}

function endedObservation({ activeMs, delayMs, from, last, noticed }: OpenEntry): Observation {
  return { ...noticed, ...activeMs > 0 && { activeMs }, from, to: last - Math.round(delayMs) };
}

function shifted(observation: Observation, ms: number): Observation {
  const { from, to } = observation;
  return { ...observation, from: from + ms, to: to === null ? null : to + ms };
}
