// A failed fuzz run as a `History`, in which the finders of `stall/` and `host_evidence.ts` search for causes. It is read from
// the run's transcript. Unlike the log, the transcript has the lost messages, the simulated times and the writes to the
// store. Its indexes are as the nodes write them, so they may count from 0.
import type { PeerMessage } from "../../../core/message.ts";
import { History, isCampaign, isFromLeader, type LoggedMessage, type Transit } from "../../checks/mod.ts";
import { majorityOf } from "../../logs/mod.ts";
import type { Cluster } from "./cluster.ts";
import { TranscriptReader } from "./transcript_reader.ts";
import { ANSWERS } from "./envelope_content.ts";

export class ObservedRun extends History {
  /** In the order of sending, and without the network's duplicates. */
  readonly requests: readonly Transit[];
  readonly responses: readonly Transit[];
  /** The simulated times of the messages that may belong to Raft, but were not understood. */
  readonly unknown: readonly number[];
  /** The reducer's messages that were sent to another node than their receiver, and the responses to them. */
  readonly strays: readonly { readonly message: PeerMessage; readonly sentTo: number }[];
  readonly strayAnswers: readonly LoggedMessage[];
  readonly ids: readonly number[];
  readonly majority: number;

  constructor(readonly cluster: Cluster) {
    const { events, messages, strayAnswers, strays, unknown } = new TranscriptReader(cluster);
    const isComplete = unknown.length === 0;
    super(messages, events, {
      hasAllDeliveries: isComplete,
      hasAllSends: isComplete,
      hasAllCrashes: true,
      hasExactArrivals: true,
    });
    const sent = this.all.filter(({ isDuplicate }) => !isDuplicate).sort((a, b) => a.sentBy - b.sentBy);
    this.requests = sent.filter((message) => isCampaign(message) || isFromLeader(message));
    this.responses = sent.filter(({ type }) => type in ANSWERS);
    this.unknown = unknown;
    this.strays = strays;
    this.strayAnswers = strayAnswers;
    this.ids = cluster.ids;
    this.majority = majorityOf(cluster.ids.length);
  }

  /** The time of the node's last crash, or minus infinity. */
  lastCrashOf(node: number): number {
    return this.lifeUntil(node, Infinity).after;
  }

  /** The highest index that the node's state machine has reached since its last start, or 0. */
  reachedBy(node: number): number {
    return this.cluster.machines.indexesOf(node).applied;
  }

  /** The index of the node's latest snapshot, or 0. */
  snapshotOf(node: number): number {
    return this.cluster.machines.indexesOf(node).snapshot;
  }
}

/** The line that delivers the message, or 0. */
export function lineOf(message: LoggedMessage | null | undefined): number {
  return message?.line ?? 0;
}
