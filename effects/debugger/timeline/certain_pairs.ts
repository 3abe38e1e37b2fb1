// Finds the messages whose send and receipt can be paired without knowing the clocks. `shared_times.ts` aligns the clocks
// with these pairs. A track holds the steps of one node, and `t` is the index of a track.
import { MESSAGE_TYPES } from "../../wire/message_table.ts";
import { lastUpTo } from "../../base/collections/binary_search.ts";
import type { SendReceivePair } from "./clocks.ts";
import type { ClockRun } from "./clock_aligner.ts";
import { NO_MESSAGE, type SendIndex } from "./sends.ts";
import { NO_KEY, type Track } from "./track.ts";

const APPEND = MESSAGE_TYPES.code("Append");

export interface PairingInput {
  /** The number of distinct messages. Equal messages have the same key. */
  readonly keys: number;
  /** Whether every step has its own time. */
  readonly isExact: boolean;
  /** For each track, the ranges of steps that have a clock offset of their own. */
  readonly parts: readonly (readonly ClockRun[])[];
  /** The number of each track's first part, if the parts of all tracks are numbered consecutively. */
  readonly bases: readonly number[];
  /** The times of each track on its own clock. */
  readonly times: readonly Float64Array[];
  /** Whether to pair the first of several identical messages too. A follower sends few others in a short part. */
  readonly usesFirstCopies: boolean;
}

interface MessagePair extends SendReceivePair {
  readonly isAppend: boolean;
}

/** The messages whose send and receipt are both known for certain. */
export function certainPairs(
  tracks: readonly Track[],
  sends: SendIndex,
  input: PairingInput,
): Iterable<SendReceivePair> {
  const pairs = (): Iterable<MessagePair> => unambiguousPairs(tracks, sends, input);
  return tracks.some(lacksSteps) ? inBothDirections(pairs) : pairs();
}

function lacksSteps({ resumptions }: Track): boolean {
  return resumptions.length > 0;
}

/**
 * Yields unambiguous send/receipt pairs. Coarse timestamps need more samples, so identical messages are then paired
 * too.
 */
function* unambiguousPairs(tracks: readonly Track[], sends: SendIndex, input: PairingInput): Generator<MessagePair> {
  const { bases, keys, parts, times } = input;
  const receiptCounts = new Int32Array(keys);
  for (const [t, track] of tracks.entries()) {
    for (const [part, { first, afterLast }] of parts[t].entries()) {
      for (let step = first; step < afterLast; step++) {
        const key = track.receives.at(step);
        if (key === NO_KEY || (input.isExact && track.isAmbiguous(key))) continue;
        const message = certainSend(key, receiptCounts[key], tracks, sends, input);
        receiptCounts[key]++;
        if (message === NO_MESSAGE) continue;
        const sender = sends.trackOf(message);
        if (sender === t) continue;
        const sendingStep = sends.localOf(message);
        const from = bases[sender] + partAt(parts[sender], sendingStep);
        const isAppend = track.tags.at(step) === APPEND;
        yield { from, sent: times[sender][sendingStep], to: bases[t] + part, received: times[t][step], isAppend };
      }
    }
  }
}

/** The message that arrived after `earlierReceipts` equal ones, or `NO_MESSAGE` if that is uncertain. */
function certainSend(
  key: number,
  earlierReceipts: number,
  tracks: readonly Track[],
  sends: SendIndex,
  { isExact, usesFirstCopies }: PairingInput,
): number {
  const allowsCopies = !isExact || (usesFirstCopies && earlierReceipts === 0);
  const message = sends.certain(key, earlierReceipts, allowsCopies);
  if (message === NO_MESSAGE || !isExact) return message;
  // An unrecorded step may have sent an equal message.
  return lacksSteps(tracks[sends.trackOf(message)]) && sends.receiptsOf(key) > 1 ? NO_MESSAGE : message;
}

function partAt(parts: readonly ClockRun[], step: number): number {
  return lastUpTo(parts.length, (i) => parts[i].first, step);
}

/**
 * If steps are missing, a receipt may be paired with an equal message from another run of its sender, as when a node asks
 * for the same votes after a restart. Two runs that really overlapped have also answered each other. An `Append`
 * needs no answer, because only one run leads in its term.
 */
function* inBothDirections(pairs: () => Iterable<MessagePair>): Generator<SendReceivePair> {
  const links = new Set<string>();
  for (const { from, to } of pairs()) links.add(`${from} ${to}`);
  for (const pair of pairs()) if (pair.isAppend || links.has(`${pair.to} ${pair.from}`)) yield pair;
}
