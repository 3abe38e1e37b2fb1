// Matches each received message to the step that sent it.
//
// Recordings have no message ids, so messages are identified by content, and equal messages share a "key". A key that was
// sent once is trivial. For repeated keys, such as an idle leader's heartbeats, the sends and receipts are matched by time.
import { startOffsets } from "../../base/collections/start_offsets.ts";
import type { Track } from "./track.ts";
import {
  type Copies,
  pairCoalescedCompletions,
  pairOwnMessages,
  pairPeerMessages,
  timedTrackOf,
} from "./pair_copies.ts";
import { groupByKey, type KeyGroups } from "./key_groups.ts";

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

function trackOfItem(bases: readonly number[], item: number): number {
  let track = bases.length - 1;
  while (bases[track] > item) track--;
  return track;
}
