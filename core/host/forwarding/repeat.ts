// When a sender repeats an unanswered batch. Safety does not depend on it.
//
// A small batch is cheap to repeat. The copy of a large one would delay the next batch on a slow link, so it waits for twice
// the time that its size needs at the link's measured speed. On a fast link, a loss therefore costs a few round trips.
//
// For example, a link has carried 100 kB per tick. A batch of 1 MB then needs 10 ticks, so its first copy follows after 21.
// If the link has slowed down instead of losing the batch, that copy queues behind it. Each copy therefore halves the
// measured speed and doubles the wait.
//
// An answer that overtakes the batch would be no proof of a loss: with one request for each message, small messages always
// overtake a large one.
import { MAX_SMALL_BYTES } from "../catch_up.ts";

/** The longest wait before a large batch is sent again, in election timeouts. */
const MAX_REPEAT_TIMEOUTS = 8;
/** The speed that is assumed for a very large batch, unless a higher one has been measured. */
const ASSUMED_BYTES_PER_TICK = 500_000;
/** A large batch is repeated after this multiple of its expected time. */
const REPEAT_FACTOR = 2;
/** The same factor for the time of a batch that was repeated. It is lower because that time may be mostly a wait. */
const REPEAT_FACTOR_AFTER_COPIES = 1.25;
/** How much the backoff drains in an idle tick. At this rate, a pause causes an extra copy only if the link has time for it. */
const BACKOFF_DRAIN = 0.25;

/** What a sender has measured about its link to the leader. */
export interface Link {
  /** The highest speed that an answer has proved. Each copy halves it, because the link may have become slower. It is 0 until the first answer. */
  readonly bytesPerTick: number;
  /**
   * The least wait for a large batch, in ticks. As in TCP, it doubles with each copy and carries over to the next batch, which
   * may queue behind those copies. An answer replaces it by the measured time, and it drains while no batch is in flight.
   */
  readonly backoff: number;
}

/** The copies of one batch. */
export interface Attempts {
  readonly bytes: number;
  /** Includes the original. copies >= 1. */
  readonly copies: number;
  readonly ticksSinceFirst: number;
  /** 0 <= ticksSinceLast <= ticksSinceFirst. */
  readonly ticksSinceLast: number;
}

export const UNMEASURED_LINK: Link = { bytesPerTick: 0, backoff: 0 };

export function firstAttempt(bytes: number): Attempts {
  return { bytes, copies: 1, ticksSinceFirst: 0, ticksSinceLast: 0 };
}

/** The wait for a batch that travels in parts begins when its last part has arrived (PART-7). */
export function afterTick(attempts: Attempts, isInParts: boolean): Attempts {
  const ticksSinceLast = isInParts ? 0 : attempts.ticksSinceLast + 1;
  return { ...attempts, ticksSinceFirst: attempts.ticksSinceFirst + 1, ticksSinceLast };
}

/** The ticks between the last copy and the next. */
export function repeatTicks(
  { backoff, bytesPerTick }: Link,
  { bytes, copies }: Attempts,
  electionTick: number,
): number {
  if (bytes <= MAX_SMALL_BYTES) return Math.min(2 ** copies, electionTick);
  // The first tick may follow the copy at once, so it does not count.
  const measured = 1 + REPEAT_FACTOR * bytes / bytesPerTick;
  // Small batches prove only a low speed, also on a fast link.
  const assumed = Math.max(electionTick, bytes / ASSUMED_BYTES_PER_TICK);
  return Math.min(Math.max(Math.min(measured, assumed), backoff), MAX_REPEAT_TIMEOUTS * electionTick);
}

export function afterResend(link: Link, attempts: Attempts, waitedTicks: number): readonly [Link, Attempts] {
  return [
    { bytesPerTick: link.bytesPerTick / 2, backoff: Math.max(link.backoff, 2 * waitedTicks) },
    {
      ...attempts,
      copies: attempts.copies + 1,
      ticksSinceLast: 0,
    },
  ];
}

export function afterAnswer(link: Link, { bytes, copies, ticksSinceFirst }: Attempts): Link {
  return {
    bytesPerTick: Math.max(link.bytesPerTick, bytes / (ticksSinceFirst + 1)),
    backoff: ticksSinceFirst * (copies === 1 ? REPEAT_FACTOR : REPEAT_FACTOR_AFTER_COPIES),
  };
}

export function afterIdleTick(link: Link): Link {
  return { ...link, backoff: Math.max(link.backoff - BACKOFF_DRAIN, 0) };
}
