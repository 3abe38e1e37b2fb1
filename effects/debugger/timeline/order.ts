// Merges the steps of all nodes into a total order that preserves each node's order and puts sends before receipts.
// Timestamps order the remaining steps.
//
// All steps are already replayed and in memory, so this merge pairs sends with receipts first, and aligns the clocks with
// those pairs. The merges in `logs/join/` need no common clock, only an order in which the rules can be checked.
import type { OrderedPlace } from "../../recording/mod.ts";
import { NO_MESSAGE, SendIndex } from "./sends.ts";
import type { Track } from "./track.ts";
import { MIN_UNIX_MS } from "./index/steps.ts";
import { sharedTimes, TIME_TOLERANCE_MS } from "./shared_times.ts";
import { type Deliveries, deliveriesIn, type NumberedSteps } from "./message_outcomes.ts";

/** All steps in one order. */
export interface StepOrder extends NumberedSteps, Deliveries {
  /** The approximate time of each step, non-decreasing. */
  readonly at: Float64Array<ArrayBuffer>;
}

/** In place of the index of a track. */
const NONE = -1;

/** Orders the steps by causality and time. `keys` is the number of distinct messages. */
export function orderSteps(tracks: readonly Track[], keys: number): StepOrder {
  const sends = new SendIndex(tracks, keys);
  const isExact = tracks.every(({ runs }) => runs.every((run) => run.isExact));
  const times = sharedTimes(tracks, sends, { isExact, keys });
  const toleranceMs = isExact ? TIME_TOLERANCE_MS.exact : TIME_TOLERANCE_MS.coarse;
  return new TrackMerger(tracks, sends, times, sends.matched(times, toleranceMs)).byTimeAndCause();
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

/** A k-way merge of the tracks. `t` is the index of a track. */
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

  byTimeAndCause(): StepOrder {
    while (this.#count < this.#track.length) this.#take(this.#next());
    return this.#ordered();
  }

  /** Merges in a given order. `sequence` has the track of each step. */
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
    if (first < MIN_UNIX_MS) {
      for (let i = 0; i < at.length; i++) at[i] -= first;
    }
    const order = { track, local, at, numbers };
    return { ...order, ...deliveriesIn(order, this.#tracks, this.#sends, this.#messages) };
  }

  /**
   * Picks the track with the earliest next step, unless that step receives a message that another track has yet to
   * send.
   */
  #next(): number {
    const earliest = this.#earliestTrack();
    let sender = this.#awaitedTrack(earliest);
    if (sender === NONE) return earliest;
    const chain = [earliest];
    for (; sender !== NONE; sender = this.#awaitedTrack(sender)) {
      // A cycle means that a message was mismatched. Break it at the earliest step.
      const cycleStart = chain.indexOf(sender);
      if (cycleStart >= 0) return chain.slice(cycleStart).reduce((a, b) => this.#timeOf(b) < this.#timeOf(a) ? b : a);
      chain.push(sender);
    }
    return chain[chain.length - 1];
  }

  #earliestTrack(): number {
    let earliest = NONE;
    for (let t = 0; t < this.#tracks.length; t++) {
      if (this.#heads[t] >= this.#tracks[t].length) continue;
      if (earliest === NONE || this.#timeOf(t) < this.#timeOf(earliest)) earliest = t;
    }
    return earliest;
  }

  #timeOf(t: number): number {
    return this.#times[t][this.#heads[t]];
  }

  /** The track that has yet to send the message that track `t` receives next, or `NONE`. */
  #awaitedTrack(t: number): number {
    const message = this.#messages[t][this.#heads[t]];
    if (message === NO_MESSAGE) return NONE;
    const sender = this.#sends.trackOf(message);
    return this.#heads[sender] <= this.#sends.localOf(message) && sender !== t ? sender : NONE;
  }

  #take(t: number): void {
    const position = this.#count;
    const local = this.#heads[t];
    const time = this.#times[t][local];
    this.#track[position] = t;
    this.#local[position] = local;
    this.#numbers[t][local] = position + 1;
    this.#at[position] = position === 0 ? time : Math.max(time, this.#at[position - 1]);
    this.#heads[t]++;
    this.#count++;
  }
}
