// Matches each received message to the step that sent it.
//
// Recordings have no message ids, so messages are identified by content, and equal messages share a "key". A key that was
// sent once is trivial. For repeated keys, such as an idle leader's heartbeats, the sends and receipts are matched by time.
import { startOffsets } from "../../base/collections/start_offsets.ts";
import { lastUpTo } from "../../base/collections/binary_search.ts";
import { NO_KEY, type Track } from "./track.ts";
import { isCloser, matchByDelay } from "./match_by_delay.ts";

/** Marks a receipt with no recorded send. */
export const NO_MESSAGE: number = -1;

/** Delivery outcomes by message number. The messages are numbered from 0, track by track. */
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
   * unambiguous if there is one send or, with `acceptsRepeats`, as many sends as receipts.
   */
  certain(key: number, nth: number, acceptsRepeats: boolean): number {
    const { begins, items } = this.#byKey;
    const { begins: received } = this.#receipts;
    const sent = begins[key + 1] - begins[key];
    const isCertain = sent === 1 || (acceptsRepeats && sent === received[key + 1] - received[key]);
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
    const tracks = this.#tracks.map((track, t) => timedTrackOf(track, times[t]));
    const matches = this.#tracks.map(({ length }) => new Int32Array(length).fill(NO_MESSAGE));
    const stepBases = startOffsets(this.#tracks.map(({ length }) => length));
    const sends = this.#byKey;
    const receipts = this.#receipts;
    for (let key = 0; key < this.#keys; key++) {
      const firstSend = sends.begins[key];
      const firstReceipt = receipts.begins[key];
      const sendCount = sends.begins[key + 1] - firstSend;
      const receiptCount = receipts.begins[key + 1] - firstReceipt;
      if (sendCount === 0 || receiptCount === 0) continue;

      // The key includes the link, so all these messages have one sender and one receiver.
      const receiver = trackOfItem(stepBases, receipts.items[firstReceipt]);
      const receiptStep = (receipt: number): number => receipts.items[firstReceipt + receipt] - stepBases[receiver];
      const copies: Copies = {
        sender: tracks[this.trackOf(sends.items[firstSend])],
        receiver: tracks[receiver],
        sendCount,
        receiptCount,
        sendStep: (send) => this.#locals[sends.items[firstSend + send]],
        receiptStep,
        pair: (receipt, send) => matches[receiver][receiptStep(receipt)] = sends.items[firstSend + send],
      };
      if (copies.sender !== copies.receiver) pairPeerMessages(copies, slack);
      else if (sendCount > receiptCount) pairCoalescedCompletions(copies);
      else pairOwnMessages(copies);
    }
    return matches;
  }
}

interface TimedTrack {
  readonly track: Track;
  readonly times: ArrayLike<number>;
  /** The periods in which the node may have taken unrecorded steps. */
  readonly unrecorded: readonly { readonly from: number; readonly to: number }[];
}

function timedTrackOf(track: Track, times: ArrayLike<number>): TimedTrack {
  const unrecorded = track.resumptions.map((first) => ({ from: times[first - 1] ?? -Infinity, to: times[first] }));
  return { track, times, unrecorded };
}

/** The sends and the receipts of one key. Both are numbered from 0, in order. */
interface Copies {
  readonly sender: TimedTrack;
  readonly receiver: TimedTrack;
  readonly sendCount: number;
  readonly receiptCount: number;
  /** The position of a send's step in the sender's track. */
  readonly sendStep: (send: number) => number;
  /** The position of a receipt's step in the receiver's track. */
  readonly receiptStep: (receipt: number) => number;
  /** Stores a match. */
  readonly pair: (receipt: number, send: number) => void;
}

interface Timing {
  /** The delay that a pair of a send and a receipt implies. */
  readonly delay: (send: number, receipt: number) => number;
  /** The tolerated negative delay. */
  readonly early: number;
  /** Whether the receipt may come from a send that is not recorded. */
  readonly isUnexplained: (receipt: number) => boolean;
}

function pairPeerMessages(copies: Copies, slack: number): void {
  const { receiptStep, receiver, sendStep, sender } = copies;
  const receivedAt = (receipt: number): number => receiver.times[receiptStep(receipt)];

  // A receiver that restarted has missed messages. If its recording also ends later than the sender's, the last
  // receipts would take the place of the missed ones, and every message between them would seem delayed.
  // Without slack, all steps come from one log, which ends for all nodes at once.
  let { receiptCount } = copies;
  const hasMissedMessages = receiver.track.runs.length > 1 || receiver.unrecorded.length > 0;
  if (slack > 0 && (hasMissedMessages || sender.track.runs.at(-1)?.end === "closed")) {
    const senderEnd = sender.times[sender.track.length - 1];
    while (receiptCount > 1 && receivedAt(receiptCount - 1) > senderEnd + slack) receiptCount--;
  }

  pairInOrder(copies, receiptCount, {
    delay: (send, receipt) => receivedAt(receipt) - sender.times[sendStep(send)],
    early: slack,
    isUnexplained: (receipt) => {
      const at = receivedAt(receipt);
      return slack > 0 && sender.unrecorded.some(({ from, to }) => at > from + slack && at < to);
    },
  });
}

/** A node's messages to itself are ordered by step position, which is exact. */
function pairOwnMessages(copies: Copies): void {
  pairInOrder(copies, copies.receiptCount, {
    // The half step makes the delay negative if a step would receive its own message.
    delay: (send, receipt) => copies.receiptStep(receipt) - copies.sendStep(send) - 0.5,
    early: 0,
    isUnexplained: () => false,
  });
}

/**
 * Disk completions are coalesced, not lost: one answers all pending writes, so it belongs to the oldest. Matching by
 * shortest delay would hide a slow fsync.
 */
function pairCoalescedCompletions({ pair, receiptCount, receiptStep, receiver, sendCount, sendStep }: Copies): void {
  const { runs } = receiver.track;
  let send = 0;
  const isNextSentBefore = (step: number): boolean => send + 1 < sendCount && sendStep(send + 1) < step;
  for (let receipt = 0; receipt < receiptCount; receipt++) {
    const step = receiptStep(receipt);
    const runStart = runs[lastUpTo(runs.length, (i) => runs[i].first, step)].first;
    const pendingSince = Math.max(runStart, receipt === 0 ? 0 : receiptStep(receipt - 1));
    while (sendStep(send) < pendingSince && isNextSentBefore(step)) send++;
    if (sendStep(send) >= step) continue;
    pair(receipt, send);
    if (receipt + 1 < receiptCount && isNextSentBefore(receiptStep(receipt + 1))) send++;
  }
}

/** Pairs the first `receiptCount` receipts. A duplicate gets the send of the receipt before it. */
function pairInOrder({ pair, sendCount }: Copies, receiptCount: number, timing: Timing): void {
  const { delay, early, isUnexplained } = timing;
  const originals = originalReceipts(sendCount, receiptCount, timing);
  // Null if no message was lost, so that the originals and the sends correspond one to one.
  const sendOfOriginal = originals.length === sendCount
    ? null
    : matchByDelay(originals.length, sendCount, (i, send) => delay(send, originals[i]), { early, late: LATE_MS });

  let lastSend: number | null = null;
  let nextOriginal = 0;
  for (let receipt = 0; receipt < receiptCount; receipt++) {
    if (originals[nextOriginal] === receipt) {
      const send = sendOfOriginal?.[nextOriginal] ?? nextOriginal;
      nextOriginal++;
      if (delay(send, receipt) >= -early) lastSend = send;
    }
    if (lastSend !== null && !isUnexplained(receipt)) pair(receipt, lastSend);
  }
}

/**
 * The receipts that have a send of their own. A receipt for which every earlier send is used up is a duplicate, or a
 * heartbeat that the node made up. If it took part in the matching, it would shift all later pairs.
 */
function originalReceipts(sendCount: number, receiptCount: number, timing: Timing): readonly number[] {
  const { delay, early, isUnexplained } = timing;
  const originals: number[] = [];
  for (let receipt = 0; receipt < receiptCount && originals.length < sendCount; receipt++) {
    if (isUnexplained(receipt)) continue;
    const send = originals.length;
    const ms = delay(send, receipt);
    const fitsPrevious = ms < -early / 2 && send > 0 && isCloser(delay(send - 1, receipt), ms);
    if (ms >= -early && !fitsPrevious) originals.push(receipt);
  }
  return originals;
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
