// The protocol behind the option `maxMessageBytes` of `startHost`. Raft's reducer takes no part in it, and its logs hold whole
// messages. The two sides are reducers too, in sender.ts and receiver.ts.
//
// A *transfer* carries the JSON text of an array of messages to one peer, in acknowledged *parts*. A transfer that fails is
// an ordinary loss, which Raft and forwarding repair. Offsets and lengths count UTF-16 code units.
//
// Code and tests cite these rules by their names.
//
// PART-1. No message exceeds the limit, as UTF-8 of its JSON. A part never splits a surrogate pair.
// PART-2. Each peer has one transfer at a time. Later appends, snapshots and batches of commands wait, and are joined for the
//         next one. Everything else overtakes, and a tick's heartbeats leave before its repeated parts.
// PART-3. The number of unacknowledged parts follows the delay of the answers, so that heartbeats never wait long on the link.
//         The delay of a small first part is the link's distance. Only what exceeds it counts as congestion.
// PART-4. A part is repeated after a time that follows that delay. Being overtaken is not enough.
// PART-5. Both sides are patient, because a link may pause. A receiver that has lost acknowledged parts says so.
// PART-6. A receiver's memory is bounded, whatever arrives.
// PART-7. While a transfer runs, the host repeats no snapshot, probe or batch to that peer.
import type { NodeId } from "../../entry.ts";

/** The lowest limit. Every message without data fits it, and so does the envelope of a part. */
export const MIN_MESSAGE_BYTES = 1_024;
/** The longest string in V8, and so the longest transfer. */
export const MAX_TRANSFER_LENGTH: number = 2 ** 29 - 24;
/** After this many election timeouts without progress, each side gives up a transfer (PART-5). */
export const MAX_SILENT_TIMEOUTS = 10;

export interface TransferHeader {
  readonly from: NodeId;
  readonly to: NodeId;
  /** Identifies one start of the node that sends the parts. */
  readonly sender: string;
  /** Rises with each transfer of that start to one peer. */
  readonly number: number;
}

export interface Part extends TransferHeader {
  readonly type: "Part";
  /** The length of the whole text. */
  readonly length: number;
  /** How much of the text the receiver has acknowledged. If it has less, it has lost parts. */
  readonly acknowledged: number;
  readonly offset: number;
  readonly text: string;
}

/** The receiver has the text from `start` up to `end`, around the part that it answers. If `end` is 0, it has lost parts. */
export interface PartResponse extends TransferHeader {
  readonly type: "PartResponse";
  readonly start: number;
  readonly end: number;
}

export type PartMessage = Part | PartResponse;
