// Counts the warnings and errors that pass through a logger, so that a node's diagnosis can show whatever keeps going
// wrong, even if nobody reads the log.
//
// Events are grouped by their message. An error is shown from its third occurrence, and a warning must also have
// recurred for 3 s. It disappears after three times its usual interval without a recurrence, but after at least 15 s
// and at most an hour.
import type { Clock } from "../clock/clock.ts";
import { containLogger } from "./contain.ts";
import { boundedFields, summarizeError } from "./error_fields.ts";
import type { LogFields, Logger, LogLevel } from "./logger.ts";

/**
 * An event is not counted if its message begins with one of these.
 * `tests/structure/logged_failures_test.ts` says why.
 */
export const OMITTED_MESSAGES: readonly string[] = [
  "Cannot connect to a peer",
  "Log time is ahead of the clocks",
  "Script output",
  "The handshake with a peer was refused",
  "The leader job failed",
  "This node's clock differs",
  "This process has no leader",
  "This process waits for",
  "Waiting for ",
];

/** Fewer occurrences are a coincidence. */
const MIN_COUNT = 3;
/** A start or a deploy can cause a burst of warnings, so a warning must also have recurred for this long. */
const MIN_WARNING_MS = 3_000;
/** Occurrences that are closer than this form one burst. */
const BURST_MS = 1_000;
const MAX_INTERVALS = 5;
/** An event has ended after this many of its usual intervals, but not before `MIN_QUIET_MS`. */
const QUIET_INTERVALS = 3;
const MIN_QUIET_MS = 15_000;
/** After this long without an occurrence, an event has ended in any case, and its count starts again. */
const MAX_QUIET_MS = 3_600_000;
const MAX_SERIES = 100;

/** The fields that a screen does not quote. */
const HIDDEN_FIELDS: readonly string[] = ["repeats", "clusterRisk", "stack"];

/** An event that keeps recurring. */
export interface Recurrence {
  readonly count: number;
  /** The time since the first occurrence. */
  readonly ageMs: number;
  /** The last message with its fields, as one short line. */
  readonly text: string;
  /** How the event endangers the cluster, if its field `clusterRisk` says so. */
  readonly risk: string | undefined;
}

/** The occurrences of one message, with monotonic times. */
interface Series {
  readonly firstAt: number;
  count: number;
  lastAt: number;
  burstAt: number;
  /** The times between the latest bursts. */
  intervals: readonly number[];
  level: LogLevel;
  fields: LogFields;
}

const COUNTERS: WeakMap<Logger, EventCounter> = new WeakMap();

/** The counter behind a logger that {@linkcode EventCounter.watch} has returned. */
export function counterOf(logger: Logger): EventCounter | undefined {
  return COUNTERS.get(logger);
}

/** For components that exist before their node's journal. Pass the result to `Journal.watch` later. */
export function countingLogger(logger: Logger, clock: Pick<Clock, "now">): Logger {
  return COUNTERS.has(logger) ? logger : new EventCounter(clock).watch(logger);
}

export class EventCounter {
  readonly #clock: Pick<Clock, "now">;
  /** By message, the least recent first. */
  readonly #series = new Map<string, Series>();

  constructor(clock: Pick<Clock, "now">) {
    this.#clock = clock;
  }

  /** Returns a logger that counts each event and passes it on, with long fields truncated. It never throws. */
  watch(given: Logger): Logger {
    const logger = containLogger(given);
    const counting: Logger = {
      log: (...event) => {
        event[2] &&= boundedFields(event[2]);
        this.count(...event);
        logger.log(...event);
      },
    };
    COUNTERS.set(counting, this);
    return counting;
  }

  count(level: LogLevel, message: string, fields?: LogFields): void {
    if (level !== "warn" && level !== "error") return;
    // The journal logs its findings, which the screens already show.
    if (fields?.["finding"] !== undefined) return;
    if (OMITTED_MESSAGES.some((start) => message.startsWith(start))) return;

    const now = this.#clock.now();
    const known = this.#series.get(message);
    const series: Series = known !== undefined && now - known.lastAt < MAX_QUIET_MS
      ? known
      : { firstAt: now, count: 0, lastAt: now, burstAt: now, intervals: [], level, fields: {} };
    if (now - series.burstAt >= BURST_MS) {
      series.intervals = [...series.intervals, now - series.burstAt].slice(-MAX_INTERVALS);
      series.burstAt = now;
    }
    series.count++;
    series.lastAt = now;
    series.level = level;
    series.fields = fields ?? {};

    // Reinserting keeps the map in the order of the last occurrences.
    this.#series.delete(message);
    this.#series.set(message, series);
    if (this.#series.size <= MAX_SERIES) return;
    const [oldest] = this.#series.keys();
    this.#series.delete(oldest);
  }

  /** Forgets the events with this `risk`. */
  endRisk(risk: string): void {
    for (const [message, { fields }] of this.#series) if (fields["clusterRisk"] === risk) this.#series.delete(message);
  }

  recurring(): readonly Recurrence[] {
    const now = this.#clock.now();
    return [...this.#series].filter(([, series]) => isRecurring(series, now)).map(([message, series]) => ({
      count: series.count,
      ageMs: now - series.firstAt,
      text: describeEvent(message, series.fields),
      risk: series.fields["clusterRisk"]?.toString(),
    }));
  }
}

/** Merges equal events, as when the transport and the monitor cannot read the same file. */
export function recurringIn(counters: readonly EventCounter[]): readonly Recurrence[] {
  const byText = new Map<string, Recurrence>();
  for (const event of counters.flatMap((counter) => counter.recurring())) {
    const { ageMs, count } = byText.get(event.text) ?? { ageMs: 0, count: 0 };
    byText.set(event.text, { ...event, count: count + event.count, ageMs: Math.max(ageMs, event.ageMs) });
  }
  return [...byText.values()];
}

function isRecurring({ count, firstAt, intervals, lastAt, level }: Series, now: number): boolean {
  if (count < MIN_COUNT || (level === "warn" && lastAt - firstAt < MIN_WARNING_MS)) return false;
  // The lower median keeps one late straggler from being shown for long.
  const usualMs = intervals.length < 2 ? 0 : intervals.toSorted((a, b) => a - b)[(intervals.length - 1) >> 1];
  return now - lastAt < Math.min(MAX_QUIET_MS, Math.max(MIN_QUIET_MS, QUIET_INTERVALS * usualMs));
}

function describeEvent(message: string, fields: LogFields): string {
  const details = Object.entries(fields)
    .filter(([name, value]) => !HIDDEN_FIELDS.includes(name) && value !== null && value !== "")
    .map(([name, value]) => `${name}: ${summarizeError(String(value).split(/\n +at /, 1)[0])}`);
  return summarizeError(message) + (details.length === 0 ? "" : ` (${details.join(", ")})`);
}
