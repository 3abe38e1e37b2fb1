// The recent round trips of a node's probes to one peer. Probes queue behind everything else that the node sends, so a
// round trip reflects latency, bandwidth and the load of both processes.

/** What a node tells its peers about its link to one of them. */
export interface LinkReport {
  /** The quickest of the recent round trips in milliseconds. If it is late, all of them were. */
  readonly quickestMs: number;
  /** The median of the recent round trips in milliseconds, which ignores a single slow one. On a lossy link, the timeout. */
  readonly medianMs: number;
  /** The most bytes that may have been queued in front of one of those probes. */
  readonly backlogBytes: number;
}

interface Trip {
  readonly sentAt: number;
  readonly backlogBytes: number;
  /** Null while the probe is in flight. */
  ms: number | null;
  /** Whether the probe failed although other messages from the peer arrived meanwhile. */
  isLost: boolean;
}

/** The round trips that count span at least this time, which is three probes. */
const SPAN_MS = 1_900;

/** A link that loses this many probes in this time is lossy. Its median would often hide that. */
const [LOSSY_PROBES, MEMORY_MS] = [2, 6_500];

export class RoundTrips {
  readonly #lateMs: number;
  readonly #timeoutMs: number;
  readonly #trips: Trip[] = [];
  /** The bytes that had been sent to the peer before the latest probe that was answered. */
  #confirmedBytes = 0;

  /** A probe in flight counts once it is `lateMs` old. One without an answer counts as `timeoutMs`. */
  constructor(lateMs: number, timeoutMs: number) {
    this.#lateMs = lateMs;
    this.#timeoutMs = timeoutMs;
  }

  /**
   * Records a probe that follows `sentBytes` in all. Call the result with its round trip, or with null if it failed,
   * and with the time of the peer's latest message.
   */
  sent(sentAt: number, sentBytes: number): (ms: number | null, heardAt: number) => void {
    const trip: Trip = { sentAt, backlogBytes: sentBytes - this.#confirmedBytes, ms: null, isLost: false };
    this.#trips.push(trip);
    while (this.#trips[0].sentAt < sentAt - MEMORY_MS - this.#lateMs) this.#trips.shift();
    return (ms, heardAt) => {
      trip.ms = ms ?? Infinity;
      trip.isLost = ms === null && heardAt > sentAt;
      if (ms !== null) this.#confirmedBytes = Math.max(this.#confirmedBytes, sentBytes);
    };
  }

  report(now: number): LinkReport {
    const sorted = this.#recent(now).toSorted((a, b) => a - b);
    const backlogBytes = Math.max(0, ...this.#trips.map(({ backlogBytes }) => backlogBytes));
    const medianMs = this.#lost >= LOSSY_PROBES ? this.#timeoutMs : sorted[(sorted.length - 1) >> 1] ?? 0;
    return { quickestMs: sorted[0] ?? 0, medianMs, backlogBytes };
  }

  /** The slowest recent round trip in milliseconds. */
  slowestMs(now: number): number {
    const recent = this.#recent(now);
    return recent.length === 0 || this.#lost > 0 ? this.#timeoutMs : Math.max(...recent);
  }

  /** Whether any probe that is still remembered was or is late. If not, `report` has nothing late either. */
  hasLate(now: number): boolean {
    for (const { ms, sentAt } of this.#trips) if ((ms ?? now - sentAt) > this.#lateMs) return true;
    return false;
  }

  /** Whether the latest round trip was in time, after a late one. The median shows that only a probe later. */
  hasRecovered(now: number): boolean {
    return this.hasLate(now) && this.#lost < LOSSY_PROBES && (this.#recent(now).at(-1) ?? Infinity) <= this.#lateMs;
  }

  get #lost(): number {
    return this.#trips.filter(({ isLost }) => isLost).length;
  }

  /** The round trips that count, or none if they do not span enough time yet. */
  #recent(now: number): readonly number[] {
    const trips = this.#trips.filter(({ ms, sentAt }) => ms !== null || now - sentAt > this.#lateMs);
    const lastAt = trips.at(-1)?.sentAt ?? 0;
    const first = trips.findLastIndex(({ sentAt }) => sentAt <= lastAt - SPAN_MS);
    return first < 0 ? [] : trips.slice(first).map(({ ms, sentAt }) => Math.min(ms ?? now - sentAt, this.#timeoutMs));
  }
}
