// When a sender repeats an unanswered batch. Safety does not depend on it.
import { MAX_SMALL_BYTES } from "../catch_up.ts";

/** The longest wait before a large batch is sent again, in election timeouts. */
const MAX_REPEAT_TIMEOUTS = 8;
/** The speed that is assumed for a link before a very large batch is sent again. */
const BYTES_PER_TICK = 500_000;
/** How much the backoff drains in an idle tick. At this rate, a pause causes an extra copy only if the link has time for it. */
const BACKOFF_DRAIN = 0.25;

/** What a sender has measured about its link to the leader. */
export interface Link {
  /**
   * The least wait for a large batch, in ticks. As in TCP, it doubles with each copy and carries over to the next batch, which
   * may queue behind those copies. An answer replaces it by the measured time, and it drains while no batch is in flight.
   */
  readonly backoff: number;
}

/** The copies of one batch. */
export interface Attempts {
  readonly bytes: number;
  readonly copies: number;
  readonly ticksSinceFirst: number;
  readonly ticksSinceLast: number;
}

export const UNMEASURED_LINK: Link = { backoff: 0 };

export function firstAttempt(bytes: number): Attempts {
  return { bytes, copies: 1, ticksSinceFirst: 0, ticksSinceLast: 0 };
}

export function afterTick(attempts: Attempts): Attempts {
  return { ...attempts, ticksSinceFirst: attempts.ticksSinceFirst + 1, ticksSinceLast: attempts.ticksSinceLast + 1 };
}

/** The ticks between the last copy and the next. */
export function repeatTicks({ backoff }: Link, { bytes, copies }: Attempts, electionTick: number): number {
  if (bytes <= MAX_SMALL_BYTES) return Math.min(2 ** copies, electionTick);
  return Math.min(Math.max(electionTick, backoff, bytes / BYTES_PER_TICK), MAX_REPEAT_TIMEOUTS * electionTick);
}

export function afterCopy(link: Link, attempts: Attempts, waitedTicks: number): readonly [Link, Attempts] {
  return [{ backoff: Math.max(link.backoff, 2 * waitedTicks) }, {
    ...attempts,
    copies: attempts.copies + 1,
    ticksSinceLast: 0,
  }];
}

/** With several copies, the measured time may be mostly a wait. */
export function afterAnswer(link: Link, { copies, ticksSinceFirst }: Attempts): Link {
  return { ...link, backoff: ticksSinceFirst * (copies === 1 ? 2 : 1.25) };
}

export function afterIdleTick(link: Link): Link {
  return { ...link, backoff: Math.max(link.backoff - BACKOFF_DRAIN, 0) };
}
