// Pairs the receipts of one message with its sends, when equal copies of it were sent several times. `sends.ts` calls this for
// each such message. Copies arrive in the order in which they were sent, but some are lost and some arrive twice.
import { lastUpTo } from "../../base/collections/binary_search.ts";
import type { Track } from "./track.ts";
import { pairInOrder } from "./pair_in_order.ts";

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

/** Pairs the copies of a message between two nodes by time. `slack` is the tolerated clock error in milliseconds. */
export function pairPeerMessages(copies: Copies, slack: number): void {
  const { receiptStep, receiver, sendStep, sender } = copies;
  const receivedAt = (receipt: number): number => receiver.times[receiptStep(receipt)];

  pairInOrder(copies.sendCount, countPairableReceipts(copies, slack), copies.pair, {
    delay: (send, receipt) => receivedAt(receipt) - sender.times[sendStep(send)],
    early: slack,
    isUnexplained: (receipt) => {
      const at = receivedAt(receipt);
      return slack > 0 && sender.unrecorded.some(({ from, to }) => at > from + slack && at < to);
    },
  });
}

/**
 * Leaves out the receipts after the end of the sender's recording. If the receiver has missed messages, as in a restart,
 * those last receipts would take the place of the missed ones, and every message between them would seem delayed.
 */
function countPairableReceipts({ receiptCount, receiptStep, receiver, sender }: Copies, slack: number): number {
  // Without slack, all steps come from one log, which ends for all nodes at once.
  if (slack === 0) return receiptCount;
  const hasMissedMessages = receiver.track.runs.length > 1 || receiver.unrecorded.length > 0;
  if (!hasMissedMessages && sender.track.runs.at(-1)?.end !== "closed") return receiptCount;
  const senderEnd = sender.times[sender.track.length - 1];
  let count = receiptCount;
  while (count > 1 && receiver.times[receiptStep(count - 1)] > senderEnd + slack) count--;
  return count;
}

/** A node's messages to itself are ordered by step position, which is exact. */
export function pairOwnMessages(copies: Copies): void {
  pairInOrder(copies.sendCount, copies.receiptCount, copies.pair, {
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
    // Skip the writes that the previous completion has answered, or that a restart has discarded.
    while (sendStep(send) < pendingSince && isNextSentBefore(step)) send++;
    if (sendStep(send) >= step) continue;
    pair(receipt, send);
    if (receipt + 1 < receiptCount && isNextSentBefore(receiptStep(receipt + 1))) send++;
  }
}
