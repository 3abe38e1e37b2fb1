// Pairs receipts with the sends of equal messages, given that the messages arrive in order, but some are lost and some
// arrive twice. Sends and receipts are both numbered from 0. An original is a receipt that is not a duplicate.
import { isCloser, matchByDelay } from "./match_by_delay.ts";

/** The delay above which a message counts as lost, if another send can explain the receipt. */
const LATE_MS = 10_000;

interface Timing {
  /** The delay that a pair of a send and a receipt implies. */
  readonly delay: (send: number, receipt: number) => number;
  /** The tolerated negative delay. */
  readonly early: number;
  /** Whether the receipt may come from a send that is not recorded. */
  readonly isUnexplained: (receipt: number) => boolean;
}

/** Pairs the first `receiptCount` receipts. A duplicate gets the send of the receipt before it. */
export function pairInOrder(
  sendCount: number,
  receiptCount: number,
  pair: (receipt: number, send: number) => void,
  timing: Timing,
): void {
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
