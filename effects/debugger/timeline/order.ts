// Merges the steps of all nodes into a total order that preserves each node's order and puts sends before receipts.
// Timestamps order the remaining steps.
//
// All steps are already replayed and in memory, so this merge pairs sends with receipts first, and aligns the clocks with
// those pairs. The merges in `logs/join/` need no common clock, only an order in which the rules can be checked.
import { MESSAGE_TYPES } from "../../wire/message_table.ts";
import { lastUpTo } from "../../base/collections/binary_search.ts";
import { clockOffsets, type ClockRun, localTimes, type SendReceivePair, splitAtJumps } from "./clocks.ts";
import { pushTo } from "../../base/collections/push_to.ts";
import type { OrderedPlace } from "../../recording/mod.ts";
import { type DeliveryOutcomes, NO_MESSAGE, SendIndex } from "./sends.ts";
import { supersededAppends } from "./superseded.ts";
import { NO_KEY, type Track } from "./track.ts";

/** All steps in one order. */
export interface StepOrder {
  /** The track of each step. */
  readonly track: Uint16Array<ArrayBuffer>;
  /** Each step's position in its track. */
  readonly local: Int32Array<ArrayBuffer>;
  /** For each step, the step that sent its message, or 0. */
  readonly cause: Int32Array<ArrayBuffer>;
  /** The approximate time of each step, non-decreasing. */
  readonly at: Float64Array<ArrayBuffer>;
  /** For each track, the timeline numbers of its steps. */
  readonly numbers: readonly Int32Array<ArrayBuffer>[];
  /** The numbers of steps whose message was overtaken by a later one. */
  readonly late: ReadonlySet<number>;
  /** The delivery outcome of every message. */
  readonly fates: DeliveryOutcomes;
}

/** The tolerated timestamp error in milliseconds. It is larger for recordings without per-step times. */
const TIME_TOLERANCE_MS = { exact: 50, coarse: 2_000 } as const;

const APPEND = MESSAGE_TYPES.code("Append");

const NONE = -1;
/** Larger times are Unix milliseconds. */
const MIN_UNIX_MS = 1e11;

/** Orders the steps by causality and time. `keys` is the number of distinct messages. */
export function orderSteps(tracks: readonly Track[], keys: number): StepOrder {
  const sends = new SendIndex(tracks, keys);
  const isExact = tracks.every(({ runs }) => runs.every((run) => run.isExact));
  const times = sharedTimes(tracks, sends, { isExact, keys });
  const toleranceMs = isExact ? TIME_TOLERANCE_MS.exact : TIME_TOLERANCE_MS.coarse;
  return new TrackMerger(tracks, sends, times, sends.matched(times, toleranceMs)).run();
}

/** Orders the steps by their position in a single file. */
export function orderByPlaces(tracks: readonly Track[], keys: number): StepOrder {
  const steps = tracks.flatMap(({ length, places, recordFirsts }, t) =>
    places.flatMap(({ at, order = at }: OrderedPlace, i) =>
      new Array((recordFirsts[i + 1] ?? length) - recordFirsts[i]).fill({ order, t })
    )
  );
  const sequence = Uint16Array.from(steps.sort((a, b) => a.order - b.order), ({ t }) => t);
  const positions: number[][] = tracks.map(() => []);
  sequence.forEach((t, position) => positions[t].push(position));
  const sends = new SendIndex(tracks, keys);
  const times = tracks.map(({ times }) => times.finish());
  return new TrackMerger(tracks, sends, times, sends.matched(positions, 0)).along(sequence);
}

interface OrderOptions {
  /** The number of distinct messages. */
  readonly keys: number;
  /** Whether every step has its own time. */
  readonly isExact: boolean;
}

/** The times of all steps on a clock that all tracks share. */
function sharedTimes(
  tracks: readonly Track[],
  sends: SendIndex,
  known: OrderOptions,
): readonly Float64Array<ArrayBuffer>[] {
  const times = tracks.map(localTimes);
  const input = { ...known, times };
  const whole = alignParts(tracks, sends, { ...input, parts: tracks.map(({ runs }) => runs), usesFirstCopies: false });
  // A jump in the times is a stall, unless the messages contradict that.
  const split = whole.contradictions === 0 ? whole : alignParts(tracks, sends, {
    ...input,
    parts: tracks.map(({ runs }, t) => runs.flatMap((run) => splitAtJumps(run, times[t]))),
    usesFirstCopies: true,
  });
  const { offsets, parts } = split.contradictions < whole.contradictions ? split : whole;
  tracks.forEach(({ runs }, t) => {
    let last = -Infinity;
    let position = -1;
    parts[t].forEach(({ afterLast, began, first, resumesAt }, i) => {
      const run = runs[resumesAt === undefined ? ++position : position];
      const aheadMs = began === null ? null : Math.round(began - offsets[t][i]);
      // No single difference describes a clock that was set during the run.
      if (resumesAt === undefined) run.aheadMs = aheadMs;
      else if (Math.abs(offsets[t][i] - offsets[t][i - 1]) > TIME_TOLERANCE_MS.exact) run.aheadMs = null;
      for (let at = first; at < afterLast; at++) {
        last = Math.max(last, times[t][at] + offsets[t][i]);
        times[t][at] = last;
      }
    });
  });
  return times;
}

interface Alignment {
  /** For each track, the parts that have an offset of their own, and their offsets to the shared clock. */
  readonly parts: readonly (readonly ClockRun[])[];
  readonly offsets: readonly (readonly number[])[];
  /** The number of messages that still arrive before they are sent, and of steps that precede the previous one. */
  readonly contradictions: number;
}

interface AlignmentInput extends OrderOptions, Pick<Alignment, "parts"> {
  /** The times of each track on its own clock. */
  readonly times: readonly Float64Array[];
  /** Whether to pair the first of several identical messages too. A follower sends few others in a short part. */
  readonly usesFirstCopies: boolean;
}

function alignParts(tracks: readonly Track[], sends: SendIndex, input: AlignmentInput): Alignment {
  const { isExact, parts, times } = input;
  const runs: ClockRun[] = [];
  const before: (number | null)[] = [];
  const lasts: number[] = [];
  const bases: number[] = [];
  const toleranceMs = isExact ? TIME_TOLERANCE_MS.exact : TIME_TOLERANCE_MS.coarse;
  let contradictions = 0;
  parts.forEach((own, t) => {
    bases.push(runs.length);
    own.forEach((run, i) => {
      before.push(i === 0 ? null : runs.length - 1);
      lasts.push(run.afterLast > run.first ? times[t][run.afterLast - 1] : 0);
      runs.push(run);
      for (let at = run.first + 1; at < run.afterLast; at++) {
        if (times[t][at] < times[t][at - 1] - toleranceMs) contradictions++;
      }
    });
  });
  const isWhole = tracks.every(({ resumptions }) => resumptions.length === 0);
  const pairsOf = (usesFirstCopies: boolean): Iterable<SendReceivePair> => {
    const pairs = (): Iterable<MessagePair> => unambiguousPairs(tracks, sends, { ...input, bases, usesFirstCopies });
    return isWhole ? pairs() : inBothDirections(pairs);
  };
  const pairs = pairsOf(input.usesFirstCopies);
  const offsets = clockOffsets(runs, lasts, before, pairs);
  for (const { from, received, sent, to } of pairsOf(true)) {
    if (received + offsets[to] < sent + offsets[from] - toleranceMs) contradictions++;
  }
  return { parts, offsets: parts.map(({ length }, t) => offsets.slice(bases[t], bases[t] + length)), contradictions };
}

interface MessagePair extends SendReceivePair {
  readonly isAppend: boolean;
}

/**
 * Yields unambiguous send/receipt pairs. Coarse timestamps need more samples, so identical messages are then paired
 * too.
 */
function* unambiguousPairs(
  tracks: readonly Track[],
  sends: SendIndex,
  { bases, isExact, keys, parts, times, usesFirstCopies }: AlignmentInput & { readonly bases: readonly number[] },
): Generator<MessagePair> {
  const counts = new Int32Array(keys);
  const lacksSteps = tracks.map(({ resumptions }) => resumptions.length > 0);
  for (const [t, track] of tracks.entries()) {
    for (const [r, { first, afterLast }] of parts[t].entries()) {
      for (let local = first; local < afterLast; local++) {
        const key = track.receives.at(local);
        if (key === NO_KEY || (isExact && track.isAmbiguous(key))) continue;
        const nth = counts[key]++;
        const message = sends.certain(key, nth, !isExact || (usesFirstCopies && nth === 0));
        if (message === NO_MESSAGE) continue;
        const sender = sends.trackOf(message);
        // An unrecorded step may have sent an equal message.
        if (sender === t || (isExact && lacksSteps[sender] && sends.receiptsOf(key) > 1)) continue;
        const sentAt = sends.localOf(message);
        const runs = parts[sender];
        const run = lastUpTo(runs.length, (i) => runs[i].first, sentAt);
        const from = bases[sender] + run;
        const to = bases[t] + r;
        const isAppend = track.tags.at(local) === APPEND;
        yield { from, sent: times[sender][sentAt], to, received: times[t][local], isAppend };
      }
    }
  }
}

/**
 * If steps are missing, a receipt may be paired with an equal message from another run of its sender, as when a node asks
 * for the same votes after a restart. Two runs that really overlapped have also answered each other. An `Append`
 * needs no answer, because only one run leads in its term.
 */
function* inBothDirections(pairs: () => Iterable<MessagePair>): Generator<SendReceivePair> {
  const ways = new Set<string>();
  for (const { from, to } of pairs()) ways.add(`${from} ${to}`);
  for (const pair of pairs()) if (pair.isAppend || ways.has(`${pair.to} ${pair.from}`)) yield pair;
}

/** A k-way merge of the tracks. */
class TrackMerger {
  readonly #track: Uint16Array<ArrayBuffer>;
  readonly #local: Int32Array<ArrayBuffer>;
  readonly #at: Float64Array<ArrayBuffer>;
  readonly #numbers: readonly Int32Array<ArrayBuffer>[];
  /** The position of each track's next step. */
  readonly #heads: number[];
  #count = 0;
  readonly #tracks: readonly Track[];
  readonly #sends: SendIndex;
  readonly #times: readonly Float64Array[];
  /** The message that each step received, by track. */
  readonly #messages: readonly Int32Array[];

  constructor(
    tracks: readonly Track[],
    sends: SendIndex,
    times: readonly Float64Array[],
    messages: readonly Int32Array[],
  ) {
    this.#tracks = tracks;
    this.#sends = sends;
    this.#times = times;
    this.#messages = messages;
    const length = tracks.reduce((sum, track) => sum + track.length, 0);
    this.#track = new Uint16Array(length);
    this.#local = new Int32Array(length);
    this.#at = new Float64Array(length);
    this.#numbers = tracks.map((track) => new Int32Array(track.length));
    this.#heads = tracks.map(() => 0);
  }

  run(): StepOrder {
    while (this.#count < this.#track.length) this.#take(this.#next());
    return this.#ordered();
  }

  along(sequence: ArrayLike<number>): StepOrder {
    while (this.#count < this.#track.length) this.#take(sequence[this.#count]);
    return this.#ordered();
  }

  #ordered(): StepOrder {
    const track = this.#track;
    const local = this.#local;
    const at = this.#at;
    const numbers = this.#numbers;
    // Without wall-clock times, make times relative to the first step.
    const [first] = at;
    if (first < MIN_UNIX_MS) { for (let i = 0; i < at.length; i++) at[i] -= first; }
    return { track, local, at, numbers, ...this.#fates() };
  }

  /**
   * Picks the track with the earliest next step, unless that step receives a message that another track has yet to
   * send.
   */
  #next(): number {
    let next = NONE;
    for (let t = 0; t < this.#tracks.length; t++) {
      if (this.#heads[t] < this.#tracks[t].length && (next === NONE || this.#timeOf(t) < this.#timeOf(next))) next = t;
    }
    let sender = this.#awaited(next);
    if (sender === NONE) return next;
    const row = [next];
    for (; sender !== NONE; sender = this.#awaited(sender)) {
      // A cycle means that a message was mismatched. Break it at the earliest step.
      const circle = row.indexOf(sender);
      if (circle >= 0) return row.slice(circle).reduce((a, b) => this.#timeOf(b) < this.#timeOf(a) ? b : a);
      row.push(sender);
    }
    return row[row.length - 1];
  }

  #timeOf(t: number): number {
    return this.#times[t][this.#heads[t]];
  }

  /** The track that has yet to send the message that track `t` receives next, or -1. */
  #awaited(t: number): number {
    const message = this.#messages[t][this.#heads[t]];
    if (message === NO_MESSAGE) return NONE;
    const sender = this.#sends.trackOf(message);
    return this.#heads[sender] <= this.#sends.localOf(message) && sender !== t ? sender : NONE;
  }

  #take(t: number): void {
    const local = this.#heads[t]++;
    const number = ++this.#count;
    this.#track[number - 1] = t;
    this.#local[number - 1] = local;
    this.#numbers[t][local] = number;
    const time = this.#times[t][local];
    this.#at[number - 1] = number === 1 ? time : Math.max(time, this.#at[number - 2]);
  }

  /** Computes the delivery outcomes once all steps are numbered. */
  #fates(): Pick<StepOrder, "cause" | "fates" | "late"> {
    const { bases, count } = this.#sends;
    const cause = new Int32Array(this.#count);
    const received = new Int32Array(count);
    const sent = new Int32Array(count);
    for (let message = 0; message < count; message++) {
      sent[message] = this.#numbers[this.#sends.trackOf(message)][this.#sends.localOf(message)];
    }
    const duplicates = new Map<number, number[]>();
    const late = new Set<number>();
    const { length } = bases;
    // Per link: the latest message received, and the latest one that waited for an fsync.
    const arrived = new Int32Array(length * length).fill(NONE);
    const waited = new Int32Array(length * length).fill(NONE);
    for (let i = 0; i < this.#count; i++) {
      const message = this.#messages[this.#track[i]][this.#local[i]];
      if (message === NO_MESSAGE || sent[message] > i) continue;
      cause[i] = sent[message];
      if (received[message] === 0) received[message] = i + 1;
      else pushTo(duplicates, message, i + 1);
      const sender = this.#sends.trackOf(message);
      const way = this.#track[i] * length + sender;
      const waits = this.#tracks[sender].waits.at(message - bases[sender]) === 1;
      if (message <= (waits ? waited : arrived)[way]) late.add(i + 1);
      arrived[way] = Math.max(arrived[way], message);
      if (waits) waited[way] = Math.max(waited[way], message);
    }
    const superseded = new Uint8Array(count);
    this.#tracks.forEach((track, t) => {
      for (const i of supersededAppends(track)) superseded[bases[t] + i] = Number(received[bases[t] + i] === 0);
    });
    return { cause, late, fates: { received, sent, superseded, duplicates, bases } };
  }
}
