// Pairs the receipts of one message with its sends, when equal copies of it were sent several times. `sends.ts` calls this for
// each such message. Copies arrive in the order in which they were sent, but some are lost and some arrive twice.
import { lastUpTo } from "../../base/collections/binary_search.ts";
import type { Track } from "./track.ts";
import { isCloser, matchByDelay } from "./match_by_delay.ts";

/** A track, with the time of each of its steps on the common clock. */
interface TimedTrack {
  readonly track: Track;
  readonly times: ArrayLike<number>;
  /** The periods in which the node may have taken unrecorded steps. */
  readonly unrecorded: readonly { readonly from: number; readonly to: number }[];
}

export function timedTrackOf(track: Track, times: ArrayLike<number>): TimedTrack {
  const unrecorded = track.resumptions.map((first) => ({ from: times[first - 1] ?? -Infinity, to: times[first] }));
  return { track, times, unrecorded };
}

/** The sends and the receipts of one key. Both are numbered from 0, in order. */
export interface Copies {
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

export function pairPeerMessages(copies: Copies, slack: number): void {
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
export function pairOwnMessages(copies: Copies): void {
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
export function pairCoalescedCompletions(
  { pair, receiptCount, receiptStep, receiver, sendCount, sendStep }: Copies,
): void {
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
