// Determines for each message whether it arrived, arrived twice or was overtaken, once `order.ts` has numbered all steps.
// Steps are numbered from 1, so 0 means no step. Messages are numbered track by track, in the order in which they were sent.
import { type DeliveryOutcomes, NO_MESSAGE, type SendIndex } from "./sends.ts";
import type { Track } from "./track.ts";
import { pushTo } from "../../base/collections/push_to.ts";
import { supersededAppends } from "./superseded.ts";

export interface NumberedSteps {
  /** The track of each step. */
  readonly track: Uint16Array<ArrayBuffer>;
  /** Each step's position in its track. */
  readonly local: Int32Array<ArrayBuffer>;
  /** For each track, the timeline numbers of its steps. */
  readonly numbers: readonly Int32Array<ArrayBuffer>[];
}

export interface Deliveries {
  /** For each step, the step that sent its message, or 0. */
  readonly cause: Int32Array<ArrayBuffer>;
  /** The numbers of steps whose message was overtaken by a later one. */
  readonly late: ReadonlySet<number>;
  /** The delivery outcome of every message. */
  readonly fates: DeliveryOutcomes;
}

/** Works out what happened to each message, once all steps are numbered. `receipts` has each step's message, by track. */
export function deliveriesIn(
  { local, numbers, track }: NumberedSteps,
  tracks: readonly Track[],
  sends: SendIndex,
  receipts: readonly Int32Array[],
): Deliveries {
  const { bases, count } = sends;
  const sent = sendingSteps(sends, numbers);
  const cause = new Int32Array(track.length);
  const received = new Int32Array(count);
  const duplicates = new Map<number, number[]>();
  const late = new Set<number>();
  const arrivals = new ArrivalOrder(tracks.length);
  for (let step = 1; step <= track.length; step++) {
    const receiver = track[step - 1];
    const message = receipts[receiver][local[step - 1]];
    // A receipt that precedes its send was mismatched.
    if (message === NO_MESSAGE || sent[message] >= step) continue;
    cause[step - 1] = sent[message];
    if (received[message] === 0) received[message] = step;
    else pushTo(duplicates, message, step);
    const sender = sends.trackOf(message);
    const kind = tracks[sender].waits.at(message - bases[sender]) === 1 ? "afterWrite" : "immediate";
    if (arrivals.add(sender, receiver, message, kind) === "late") late.add(step);
  }
  return {
    cause,
    late,
    fates: { received, sent, superseded: supersededIn(tracks, bases, received), duplicates, bases },
  };
}

/** The step that sent each message. */
function sendingSteps(sends: SendIndex, numbers: NumberedSteps["numbers"]): Int32Array<ArrayBuffer> {
  const sent = new Int32Array(sends.count);
  for (let message = 0; message < sent.length; message++) {
    sent[message] = numbers[sends.trackOf(message)][sends.localOf(message)];
  }
  return sent;
}

/** Has 1 for each append that never arrived, and that the host may have dropped in favor of a later one. */
function supersededIn(
  tracks: readonly Track[],
  bases: SendIndex["bases"],
  received: Int32Array,
): Uint8Array<ArrayBuffer> {
  const superseded = new Uint8Array(received.length);
  for (const [t, sender] of tracks.entries()) {
    for (const i of supersededAppends(sender)) {
      if (received[bases[t] + i] === 0) superseded[bases[t] + i] = 1;
    }
  }
  return superseded;
}

/** Detects overtaken messages. A message that waits for a write is late only if another such message has overtaken it. */
class ArrivalOrder {
  /** For each link, the highest message number that has arrived, and the highest of those that waited for a write. */
  readonly #latest: Int32Array;
  readonly #latestAfterWrite: Int32Array;

  constructor(readonly trackCount: number) {
    this.#latest = new Int32Array(trackCount * trackCount).fill(NO_MESSAGE);
    this.#latestAfterWrite = this.#latest.slice();
  }

  add(sender: number, receiver: number, message: number, kind: "afterWrite" | "immediate"): "late" | "inOrder" {
    const link = receiver * this.trackCount + sender;
    const latest = kind === "afterWrite" ? this.#latestAfterWrite[link] : this.#latest[link];
    this.#latest[link] = Math.max(this.#latest[link], message);
    if (kind === "afterWrite") this.#latestAfterWrite[link] = Math.max(latest, message);
    return message <= latest ? "late" : "inOrder";
  }
}
