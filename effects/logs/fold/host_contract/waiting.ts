// Decides whether a node has waited too long for its host, for the watchers in this directory. A wait is measured in
// the node's ticks, and also in milliseconds if the log has times. Both must be long, because a busy disk is slow in
// ticks and a test's loop is fast in milliseconds.
import type { Node } from "../../../../core/node.ts";

/** A correct host may be this many election timeouts late with any report. */
const TOLERATED_TIMEOUTS = 5;

/** A correct host may also be this late, however short its ticks are. A busy disk takes that long. */
const TOLERATED_MS = 500;

/** No timer is this fast. Such ticks come from a test's loop, so the log's times are not those of its nodes. */
const MIN_TIMER_MS = 0.5;

/** A pace counts as changed only by this factor, and only if it was slow enough to be measured in milliseconds. */
const MIN_SPEEDUP = 4;
const MIN_MEASURED_MS = 5;

/**
 * The usual pace is the median of the first intervals between ticks. A timer often leaks at the first change of role, so
 * they should end before it.
 */
const SAMPLED_INTERVALS = 11;

/** A stretch of a node's life. */
export interface Wait {
  readonly ticks: number;
  /** Null if the log has no times. */
  readonly ms: number | null;
}

export function msBetween(from: number | null, to: number | null): number | null {
  return from === null || to === null ? null : to - from;
}

export function toleratedTicks({ options }: Node): number {
  return TOLERATED_TIMEOUTS * options.electionTick;
}

export function isTooLong({ ms, ticks }: Wait, node: Node): boolean {
  if (ticks <= toleratedTicks(node)) return false;
  const hasRealTimes = ms !== null && ms >= ticks * MIN_TIMER_MS;
  return !hasRealTimes || ms >= TOLERATED_MS;
}

/** The ticks of one node since its start. */
export class TickClock {
  ticks = 0;
  /** The time and the line of the latest tick. */
  at: number | null = null;
  line = 0;
  #firstAt: number | null = null;
  readonly #intervals: number[] = [];

  tick(at: number | null, line: number): void {
    const interval = msBetween(this.at, at);
    if (interval !== null && this.#intervals.length < SAMPLED_INTERVALS) this.#intervals.push(interval);
    this.#firstAt ??= at;
    this.ticks++;
    this.at = at;
    this.line = line;
  }

  /** The milliseconds per tick after the node's start, or 0 if they are unknown. */
  get usualMs(): number {
    if (this.#intervals.length < SAMPLED_INTERVALS) return 0;
    const median = this.#intervals.toSorted((a, b) => a - b)[Math.floor(SAMPLED_INTERVALS / 2)];
    return median < MIN_MEASURED_MS ? 0 : median;
  }

  /** Whether a wait has too many ticks only because they came much faster than usual. */
  isInflated(wait: Wait, node: Node): boolean {
    return this.isRushed(wait) && (wait.ms ?? Infinity) < toleratedTicks(node) * this.usualMs;
  }

  /** Whether the ticks of a wait came much faster than usual. */
  isRushed({ ms, ticks }: Wait): boolean {
    return ms !== null && MIN_SPEEDUP * ms < ticks * this.usualMs;
  }

  /**
   * Whether the node has had far more ticks in total than its usual pace allows. A burst that only makes up for a pause
   * does not count.
   */
  isAhead(node: Node): boolean {
    const dueTicks = (msBetween(this.#firstAt, this.at) ?? Infinity) / this.usualMs;
    return this.ticks - dueTicks > toleratedTicks(node);
  }
}
