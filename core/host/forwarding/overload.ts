// Which queued commands an overloaded sender refuses. If it gets more than it can forward, its queue grows until every command
// leaves just before its caller gives up. The cluster then applies commands, but no call succeeds. Such a command is *wasted*.
//
// A *round* lasts from one forwarded batch to the next. The sender learns from the rounds with waste how much time a command
// needs, and how long signals last. Until then it refuses only commands that have nearly reached their timeout, so a burst
// that can complete does. An empty queue ends the overload, and the sender forgets what it has learned.
//
// For example, commands time out after 50 ticks and need 4 from the sender to their reply. Under overload, each waits for 49
// ticks, is sent, and times out in flight. Each such round raises `margin`, until commands with fewer than 4 ticks left are
// refused. The younger commands behind them then succeed.
//
// A signal does not reveal its deadline. The sender assumes that it aborts at the same age as the signals that have wasted
// commands. It assumes nothing about a signal that is older than those, or that more calls share, such as one for shutdown.

/** The share of its timeout after which a command is late, once the sender has been busy for an election timeout. */
const LATE_SHARE = 0.8;
/** A timeout counts as caused by the queue if the command was in flight for at most this share of its age. */
const MAX_IN_FLIGHT_SHARE = 1 / 2;
/** The margin rises at least to this multiple of a time that has proved too short. */
const MARGIN_FACTOR = 2;
/** One caller who cancels affects fewer rounds than this, because only a few batches are in flight. */
const ABORTED_ROUNDS = 5;
/** Later callers may be more patient, so the age of signals must be confirmed after this many election timeouts. */
const SIGNAL_TIMEOUTS = 2;

export interface Overload {
  /** For how long batches have followed each other to one leader without a pause. */
  readonly busyTicks: number;
  /** The ticks since a command was wasted or refused. */
  readonly ticksSinceWaste: number;
  /** A command with fewer ticks left is late. It grows while commands that were sent with that many are wasted. */
  readonly margin: number;
  /** The consecutive rounds in which signals have wasted all their commands. */
  readonly abortedRounds: number;
  /** The use of the signals that have wasted commands, when they aborted. Null unless signals are known to expire. */
  readonly expiry: SignalUse | null;
  /** The value of `busyTicks` when aborts have last confirmed `expiry`. signalsSeenAt <= busyTicks. */
  readonly signalsSeenAt: number;
}

/** How a program has used a signal. */
export interface SignalUse {
  /** The ticks since the first call with it. */
  readonly age: number;
  readonly calls: number;
}

/** How the commands that were sent have ended during one round. */
export interface Round {
  /** The longest time for which a wasted command was in flight. */
  readonly ticksInFlight: number;
  readonly timedOut: number;
  /** The most ticks that have proved too few for a command that had mostly waited in the queue. */
  readonly insufficientTicks: number;
  readonly aborted: number;
  /** The highest values among the signals of the aborted commands. */
  readonly abortedUse: SignalUse;
  readonly succeededWithSignal: number;
}

/** A queued command. Its times are in ticks. */
export interface Queued {
  readonly age: number;
  readonly timeout: number;
  /** Null unless its caller has passed a signal and no timeout. Only then is its deadline guessed from other signals. */
  readonly signal: SignalUse | null;
  /** The number of batches that wait behind its own. The last one may still be filling. */
  readonly laterBatches: number;
}

/** A command that has ended after it was sent. */
export interface Ended extends Pick<Queued, "age" | "signal"> {
  readonly outcome: "Succeeded" | "Aborted" | "Timeout";
  readonly ticksInFlight: number;
}

export const NO_OVERLOAD: Overload = {
  busyTicks: 0,
  ticksSinceWaste: 0,
  margin: 0,
  abortedRounds: 0,
  expiry: null,
  signalsSeenAt: 0,
};
export const NEW_ROUND: Round = {
  ticksInFlight: 0,
  timedOut: 0,
  insufficientTicks: 0,
  aborted: 0,
  abortedUse: { age: 0, calls: 0 },
  succeededWithSignal: 0,
};

export function isLate(
  overload: Overload,
  { age, laterBatches, signal, timeout }: Queued,
  electionTick: number,
): boolean {
  const { busyTicks, expiry, margin } = overload;
  if (busyTicks >= electionTick && age > Math.ceil(LATE_SHARE * timeout)) return laterBatches > 0;
  const ticksLeft = Math.min(timeout - age, ticksUntilAbort(signal, expiry));
  // The margin may be too wide, so a full batch must remain. Otherwise the link would be idle.
  return margin > 0 && ticksLeft < margin && laterBatches > 1;
}

function ticksUntilAbort(signal: SignalUse | null, expiry: SignalUse | null): number {
  if (signal === null || expiry === null) return Infinity;
  return signal.age <= expiry.age && signal.calls <= expiry.calls ? expiry.age - signal.age : Infinity;
}

export function afterCommand(round: Round, { age, outcome, signal, ticksInFlight }: Ended): Round {
  const longest = Math.max(round.ticksInFlight, ticksInFlight);
  switch (outcome) {
    case "Succeeded":
      return signal !== null ? { ...round, succeededWithSignal: round.succeededWithSignal + 1 } : round;
    case "Aborted":
      if (signal === null) return round;
      return {
        ...round,
        ticksInFlight: longest,
        aborted: round.aborted + 1,
        abortedUse: {
          age: Math.max(round.abortedUse.age, signal.age),
          calls: Math.max(round.abortedUse.calls, signal.calls),
        },
      };
    case "Timeout": {
      // A command that was sent early has failed for another reason, such as an outage.
      const wasSentLate = ticksInFlight <= MAX_IN_FLIGHT_SHARE * age;
      const insufficientTicks = Math.max(round.insufficientTicks, wasSentLate ? ticksInFlight : 0);
      return { ...round, ticksInFlight: longest, timedOut: round.timedOut + 1, insufficientTicks };
    }
  }
}

/** Call for a round at whose end further batches are queued. Waste without a queue is not caused by overload. */
export function afterRound(before: Overload, round: Round): Overload {
  const { aborted, abortedUse, succeededWithSignal, timedOut } = round;
  if (aborted + succeededWithSignal + timedOut === 0) return before;
  // One success may belong to a patient caller, whose commands look like those of the others.
  const abortedRounds = aborted > 0 && succeededWithSignal === 0 ? before.abortedRounds + 1 : 0;
  // Once their age is known, one round is enough to show that the margin is still too small.
  const doSignalsExpire = abortedRounds >= (before.expiry === null ? ABORTED_ROUNDS : 1);
  // Late commands are sent if the link would otherwise be idle. Their waste does not show that the margin is too small.
  const widened = round.ticksInFlight < before.margin ? before.margin : before.margin + 1;
  return {
    ...before,
    abortedRounds,
    ticksSinceWaste: timedOut + abortedRounds > 0 ? 0 : before.ticksSinceWaste,
    margin: timedOut > 0 || doSignalsExpire
      ? Math.max(widened, MARGIN_FACTOR * round.insufficientTicks)
      : before.margin,
    ...doSignalsExpire && { expiry: abortedUse, signalsSeenAt: before.busyTicks },
  };
}

/** Call for a round at whose end nothing else is queued. */
export function afterEmptyQueue({ busyTicks }: Overload): Overload {
  return { ...NO_OVERLOAD, busyTicks };
}

export function afterRefusal(overload: Overload): Overload {
  return { ...overload, ticksSinceWaste: 0 };
}

/** What was learned is forgotten when the overload has ended, so that it cannot affect a later burst. */
export function afterTick(before: Overload, isBusy: boolean, electionTick: number): Overload {
  if (!isBusy) return NO_OVERLOAD;
  const kept = before.ticksSinceWaste < electionTick + before.margin ? before : NO_OVERLOAD;
  const isStale = before.busyTicks - kept.signalsSeenAt >= SIGNAL_TIMEOUTS * electionTick;
  return {
    ...kept,
    expiry: isStale ? null : kept.expiry,
    busyTicks: before.busyTicks + 1,
    ticksSinceWaste: kept.ticksSinceWaste + 1,
  };
}
