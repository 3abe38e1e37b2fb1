// Which queued commands an overloaded sender refuses. If it gets more than it can forward, its queue grows until every command
// leaves just before its caller gives up. The cluster then applies commands, but no call succeeds. Such a command is *wasted*.
//
// A *round* lasts from one forwarded batch to the next. The sender learns from the rounds with waste how much time a command
// needs, and how long signals last. Until then it refuses only commands that have nearly reached their timeout, so a burst
// that can complete does.

/** The share of its timeout after which a command is late, once the sender has been busy for an election timeout. */
const LATE_SHARE = 0.8;
/** One caller who cancels affects fewer rounds than this, because only a few batches are in flight. */
const ABORTED_ROUNDS = 5;
/** Later callers may be more patient, so the age of signals must be confirmed after this many election timeouts. */
const SIGNAL_TIMEOUTS = 2;

export interface Overload {
  /** For how long batches have followed each other to one leader without a pause. */
  readonly busyTicks: number;
  /** The ticks since a command was wasted or refused. */
  readonly calmTicks: number;
  /** A command with fewer ticks left is late. It grows while commands that were sent with that many are wasted. */
  readonly margin: number;
  /** The consecutive rounds in which signals have wasted all their commands. */
  readonly abortedRounds: number;
  /** The age at which signals abort, in ticks. A signal does not reveal its deadline. */
  readonly signalTicks: number;
  /** The value of `busyTicks` when signals have last shown that age. */
  readonly signalsSeenAt: number;
}

/** How the commands that were sent have ended during one round. */
export interface Round {
  /** The longest time for which a wasted command was in flight. */
  readonly ticksInFlight: number;
  readonly timedOut: number;
  /** The most ticks that have proved too few for a command that had mostly waited in the queue. */
  readonly tooFewTicks: number;
  readonly aborted: number;
  /** The highest age of an aborted command, in ticks. */
  readonly abortedAge: number;
  readonly succeededWithSignal: number;
}

/** A queued command. Its times are in ticks. */
export interface Queued {
  readonly age: number;
  readonly timeout: number;
  /** Whether its caller has passed a signal and no timeout. Only then is its deadline guessed from other signals. */
  readonly hasOnlySignal: boolean;
  /** The number of batches that wait behind its own. The last one may still be filling. */
  readonly laterBatches: number;
}

/** A command that has ended after it was sent. */
export interface Ended extends Pick<Queued, "age" | "hasOnlySignal"> {
  readonly outcome: "Succeeded" | "Aborted" | "Timeout";
  readonly ticksInFlight: number;
}

export const NO_OVERLOAD: Overload = {
  busyTicks: 0,
  calmTicks: 0,
  margin: 0,
  abortedRounds: 0,
  signalTicks: Infinity,
  signalsSeenAt: 0,
};
export const NEW_ROUND: Round = {
  ticksInFlight: 0,
  timedOut: 0,
  tooFewTicks: 0,
  aborted: 0,
  abortedAge: 0,
  succeededWithSignal: 0,
};

export function isLate(
  overload: Overload,
  { age, hasOnlySignal, laterBatches, timeout }: Queued,
  electionTick: number,
): boolean {
  const { busyTicks, margin, signalTicks } = overload;
  if (busyTicks >= electionTick && age > Math.ceil(LATE_SHARE * timeout)) return laterBatches > 0;
  const ticksLeft = Math.min(timeout, hasOnlySignal ? signalTicks : Infinity) - age;
  // The margin may be too wide, so a full batch must remain. Otherwise the link would be idle.
  return margin > 0 && ticksLeft < margin && laterBatches > 1;
}

export function afterCommand(round: Round, { age, hasOnlySignal, outcome, ticksInFlight }: Ended): Round {
  const longest = Math.max(round.ticksInFlight, ticksInFlight);
  switch (outcome) {
    case "Succeeded":
      return hasOnlySignal ? { ...round, succeededWithSignal: round.succeededWithSignal + 1 } : round;
    case "Aborted":
      if (!hasOnlySignal) return round;
      return {
        ...round,
        ticksInFlight: longest,
        aborted: round.aborted + 1,
        abortedAge: Math.max(round.abortedAge, age),
      };
    case "Timeout": {
      // A command that was sent early has failed for another reason, such as an outage.
      const tooFewTicks = Math.max(round.tooFewTicks, ticksInFlight <= age / 2 ? ticksInFlight : 0);
      return { ...round, ticksInFlight: longest, timedOut: round.timedOut + 1, tooFewTicks };
    }
  }
}

/** Call for a round at whose end further batches are queued. Waste without a queue is not caused by overload. */
export function afterRound(before: Overload, round: Round): Overload {
  const { aborted, abortedAge, succeededWithSignal, timedOut } = round;
  if (aborted + succeededWithSignal + timedOut === 0) return before;
  // One success may belong to a patient caller, whose commands look like those of the others.
  const abortedRounds = aborted > 0 && succeededWithSignal === 0 ? before.abortedRounds + 1 : 0;
  // Once their age is known, one round is enough to show that the margin is still too small.
  const doSignalsExpire = abortedRounds >= (before.signalTicks === Infinity ? ABORTED_ROUNDS : 1);
  // Late commands are sent if the link would otherwise be idle. Their waste does not show that the margin is too small.
  const widened = round.ticksInFlight < before.margin ? before.margin : before.margin + 1;
  return {
    ...before,
    abortedRounds,
    calmTicks: timedOut + abortedRounds > 0 ? 0 : before.calmTicks,
    margin: timedOut > 0 || doSignalsExpire ? Math.max(widened, 2 * round.tooFewTicks) : before.margin,
    ...doSignalsExpire && { signalTicks: abortedAge, signalsSeenAt: before.busyTicks },
  };
}

export function afterRefusal(overload: Overload): Overload {
  return { ...overload, calmTicks: 0 };
}

/** What was learned is forgotten when the overload has ended, so that it cannot affect a later burst. */
export function afterTick(before: Overload, isBusy: boolean, electionTick: number): Overload {
  if (!isBusy) return NO_OVERLOAD;
  const kept = before.calmTicks < electionTick + before.margin ? before : NO_OVERLOAD;
  const isStale = before.busyTicks - kept.signalsSeenAt >= SIGNAL_TIMEOUTS * electionTick;
  return {
    ...kept,
    signalTicks: isStale ? Infinity : kept.signalTicks,
    busyTicks: before.busyTicks + 1,
    calmTicks: kept.calmTicks + 1,
  };
}
