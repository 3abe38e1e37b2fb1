// Matches received messages to sent ones. Identical messages, such as an idle leader's heartbeats, are matched by time
// (`matchByDelay`).
import { startOffsets } from "../../base/collections/start_offsets.ts";
import { lastUpTo } from "../../base/collections/binary_search.ts";
import { NO_KEY, type Track } from "./track.ts";

/** Marks a receipt with no recorded send. */
export const NO_MESSAGE: number = -1;

/** Delivery outcomes by message number. The types are numbered from 0, track by track. */
export interface DeliveryOutcomes {
  /** The receiving step of each message, or 0. */
  readonly received: Int32Array<ArrayBuffer>;
  /** The sending step of each message. */
  readonly sent: Int32Array<ArrayBuffer>;
  /** 1 for each message that was not received, and that its host may have omitted (`superseded.ts`). */
  readonly superseded: Uint8Array<ArrayBuffer>;
  /** The steps that received a duplicate of a message. */
  readonly duplicates: ReadonlyMap<number, readonly number[]>;
  /** The number of each track's first message. */
  readonly bases: readonly number[];
}

/** Items grouped by key, in insertion order within each group. */
interface KeyGroups {
  readonly items: Int32Array<ArrayBuffer>;
  /** The offset of each key's group in `items`. */
  readonly begins: Int32Array<ArrayBuffer>;
}

/** All messages that were sent. */
export class SendIndex {
  /** The number of each track's first message. */
  readonly bases: readonly number[];
  readonly count: number;
  readonly #tracks: readonly Track[];
  readonly #keys: number;
  readonly #byKey: KeyGroups;
  readonly #receipts: KeyGroups;
  /** The track position of the step that sent each message. */
  readonly #locals: Int32Array<ArrayBuffer>;

  /** `keys` is the number of distinct messages. */
  constructor(tracks: readonly Track[], keys: number) {
    this.#tracks = tracks;
    this.#keys = keys;
    this.bases = startOffsets(tracks.map(({ sends }) => sends.length));
    this.count = tracks.reduce((sum, { sends }) => sum + sends.length, 0);
    this.#byKey = groupByKey(tracks.map(({ sends }) => sends), keys);
    this.#receipts = groupByKey(tracks.map(({ receives }) => receives), keys);
    this.#locals = new Int32Array(this.count);
    tracks.forEach(({ length, sends, sendsBefore }, t) => {
      for (let local = 0; local < length; local++) {
        const to = local + 1 < length ? sendsBefore.at(local + 1) : sends.length;
        this.#locals.fill(local, this.bases[t] + sendsBefore.at(local), this.bases[t] + to);
      }
    });
  }

  /**
   * Returns the send that matches the `nth` receipt of `key`, or {@linkcode NO_MESSAGE} if that is ambiguous. It is
   * unambiguous if there is one send or, with `many`, as many sends as receipts.
   */
  certain(key: number, nth: number, many: boolean): number {
    const { begins, items } = this.#byKey;
    const { begins: received } = this.#receipts;
    const sent = begins[key + 1] - begins[key];
    const isCertain = sent === 1 || (many && sent === received[key + 1] - received[key]);
    return isCertain ? items[begins[key] + Math.min(nth, sent - 1)] : NO_MESSAGE;
  }

  /** The number of steps that received a message with this key. */
  receiptsOf(key: number): number {
    return this.#receipts.begins[key + 1] - this.#receipts.begins[key];
  }

  /** The track that sent a message. */
  trackOf(message: number): number {
    return trackOfItem(this.bases, message);
  }

  /** The position of the step that sent a message in its track. */
  localOf(message: number): number {
    return this.#locals[message];
  }

  /** For each track, the message that each step received. `slack` is the tolerated error of the step `times`. */
  matched(times: readonly ArrayLike<number>[], slack: number): readonly Int32Array<ArrayBuffer>[] {
    const matches = this.#tracks.map(({ length }) => new Int32Array(length).fill(NO_MESSAGE));
    const steps = startOffsets(this.#tracks.map(({ length }) => length));
    const sends = this.#byKey;
    const receipts = this.#receipts;
    const unrecorded = this.#tracks.map(({ resumptions }, t) =>
      resumptions.map((first) => ({ from: times[t][first - 1] ?? -Infinity, to: times[t][first] }))
    );
    for (let key = 0; key < this.#keys; key++) {
      const from = sends.begins[key];
      const first = receipts.begins[key];
      const sent = sends.begins[key + 1] - from;
      let received = receipts.begins[key + 1] - first;
      if (sent === 0 || received === 0) continue;
      const track = trackOfItem(steps, receipts.items[first]);
      const local = (receipt: number): number => receipts.items[first + receipt] - steps[track];
      const sender = this.trackOf(sends.items[from]);
      const sentAt = (message: number): number => this.#locals[sends.items[from + message]];
      // Messages from a node to itself are ordered by step position, which is exact.
      const delay = sender === track
        ? (message: number, receipt: number): number => local(receipt) - sentAt(message) - 0.5
        : (message: number, receipt: number): number => times[track][local(receipt)] - times[sender][sentAt(message)];
      const early = sender === track ? 0 : slack;
      // A receiver that restarted has missed messages. If its recording also ends later than the sender's, the last
      // receipts would take the place of the missed ones, and every message between them would seem delayed.
      // Without slack, all steps come from one log, which ends for all nodes at once.
      if (
        slack > 0 && sender !== track &&
        (this.#tracks[track].runs.length > 1 || unrecorded[track].length > 0 ||
          this.#tracks[sender].runs.at(-1)?.end === "closed")
      ) {
        const end = times[sender][this.#tracks[sender].length - 1];
        while (received > 1 && times[track][local(received - 1)] > end + slack) received--;
      }
      if (sender === track && sent > received) {
        const { runs } = this.#tracks[track];
        for (let receipt = 0, send = 0; receipt < received; receipt++) {
          // Disk completions are coalesced, not lost: one answers all pending writes, so it belongs to the oldest.
          // Matching by shortest delay would hide a slow fsync.
          const at = local(receipt);
          const runStart = runs[lastUpTo(runs.length, (i) => runs[i].first, at)].first;
          const pendingSince = Math.max(runStart, receipt === 0 ? 0 : local(receipt - 1));
          while (send + 1 < sent && sentAt(send) < pendingSince && sentAt(send + 1) < at) send++;
          if (sentAt(send) < at) matches[track][at] = sends.items[from + send];
          if (send + 1 < sent && sentAt(send) < at && receipt + 1 < received && sentAt(send + 1) < local(receipt + 1)) {
            send++;
          }
        }
        continue;
      }
      // A receipt for which every earlier send is used up is a duplicate, or a heartbeat that the node made up. If it
      // took part in the matching, it would shift all later pairs.
      // The same goes for a receipt at a time for which the sender has no recording.
      const isUnexplained = (receipt: number): boolean => {
        const at = times[track][local(receipt)];
        return slack > 0 && sender !== track && unrecorded[sender].some(({ from, to }) => at > from + slack && at < to);
      };
      const fresh: number[] = [];
      for (let receipt = 0; receipt < received && fresh.length < sent; receipt++) {
        if (isUnexplained(receipt)) continue;
        const ms = delay(fresh.length, receipt);
        const fitsPrevious = ms < -early / 2 && fresh.length > 0 && isCloser(delay(fresh.length - 1, receipt), ms);
        if (ms >= -early && !fitsPrevious) fresh.push(receipt);
      }
      const pairs = fresh.length === sent
        ? null
        : matchByDelay(fresh.length, sent, (i, message) => delay(message, fresh[i]), { early, late: LATE_MS });
      for (let receipt = 0, i = 0, last = -1; receipt < received; receipt++) {
        const next = fresh[i] !== receipt ? last : pairs === null ? i++ : pairs[i++];
        if (next >= 0 && delay(next, receipt) >= -early) last = next;
        if (last >= 0 && !isUnexplained(receipt)) matches[track][local(receipt)] = sends.items[from + last];
      }
    }
    return matches;
  }
}

/** The delay above which a message counts as lost, if another send can explain the receipt. */
const LATE_MS = 10_000;

function trackOfItem(bases: readonly number[], item: number): number {
  let track = bases.length - 1;
  while (bases[track] > item) track--;
  return track;
}

/** Groups items by key with a counting sort. Items are numbered across all lists. */
function groupByKey(lists: readonly { readonly length: number; at(index: number): number }[], keys: number): KeyGroups {
  const begins = new Int32Array(keys + 1);
  let count = 0;
  for (const list of lists) {
    for (let i = 0; i < list.length; i++) {
      if (list.at(i) === NO_KEY) continue;
      count++;
      begins[list.at(i) + 1]++;
    }
  }
  for (let key = 1; key < begins.length; key++) begins[key] += begins[key - 1];
  const next = begins.slice();
  const items = new Int32Array(count);
  let base = 0;
  for (const list of lists) {
    for (let i = 0; i < list.length; i++) if (list.at(i) !== NO_KEY) items[next[list.at(i)]++] = base + i;
    base += list.length;
  }
  return { items, begins };
}

// ---- Match by delay ----
// Matches the sends and receipts of identical messages by time. Identical messages are assumed to arrive in order. If
// some were lost, the matching with the lowest total delay is chosen, so one inaccurate timestamp does not affect the
// result.

/** The range of plausible message delays. */
interface Tolerance {
  /** How long before its send a message may appear to arrive, due to clock error. */
  readonly early: number;
  /** The delay above which a message counts as lost, if another send can explain the receipt. */
  readonly late: number;
}

/** The cost factor for negative delays. */
const NEGATIVE_DELAY_COST = 5;

/** The maximum number of sends considered for each receipt. */
const MAX_CANDIDATES = 250;

/**
 * Matches each of `fewer` events to one of `more` events, preserving order. `delay` returns the message delay that a
 * pair of positions implies.
 */
export function matchByDelay(
  fewer: number,
  more: number,
  delay: (few: number, many: number) => number,
  { early, late }: Tolerance,
): Int32Array {
  const pairs = new Int32Array(fewer);
  const [min, max] = candidateRanges(fewer, more, delay, { early, late });
  // Dynamic programming: `sums` holds the lowest total cost up to each candidate, and `isBest` marks where it improved.
  const isBest: Uint8Array[] = [];
  let sums = new Float64Array(0);
  for (let i = 0; i < fewer; i++) {
    const width = max[i] - min[i] + 1;
    const best = new Float64Array(width);
    const is = new Uint8Array(width);
    for (let at = 0; at < width; at++) {
      const before = i === 0 ? 0 : sums[Math.min(min[i] + at - 1 - min[i - 1], sums.length - 1)];
      const took = delay(i, min[i] + at);
      const sum = before + (took < 0 ? -NEGATIVE_DELAY_COST * took : took);
      is[at] = at === 0 || sum < best[at - 1] ? 1 : 0;
      best[at] = is[at] === 1 ? sum : best[at - 1];
    }
    isBest.push(is);
    sums = best;
  }
  let limit = more;
  for (let i = fewer - 1; i >= 0; i--) {
    let at = Math.min(limit - 1, max[i]) - min[i];
    while (isBest[i][at] === 0) at--;
    limit = min[i] + at;
    pairs[i] = limit;
  }
  return pairs;
}

/** The range of candidates among `more` for each of `fewer`. */
function candidateRanges(
  fewer: number,
  more: number,
  delay: (few: number, many: number) => number,
  { early, late }: Tolerance,
): readonly [min: Int32Array, max: Int32Array] {
  const min = new Int32Array(fewer);
  const max = new Int32Array(fewer);
  const spare = more - fewer;
  for (let i = 0, low = 0, high = 0; i < fewer; i++) {
    const isIn = (at: number): boolean => delay(i, at) >= -early && delay(i, at) <= late;
    low = Math.max(low, i);
    while (low < i + spare && !isIn(low) && isCloser(delay(i, low + 1), delay(i, low))) low++;
    high = Math.max(high, low);
    while (high < i + spare && high - low < MAX_CANDIDATES && isIn(high + 1)) high++;
    min[i] = low;
    max[i] = high;
    low++;
  }
  return [min, max];
}

function isCloser(one: number, other: number): boolean {
  return Math.abs(one) < Math.abs(other);
}
