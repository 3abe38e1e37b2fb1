// A scenario is a run without its terms and indexes: what the hosts and the network did, but not to which entries.
//
// A script names each message literally, so removing an early command from it invalidates every later message. A
// scenario says "the Append that this step sent arrives" and "the host reports everything as applied". Any part of it can
// therefore be removed, and `play_scenario.ts` computes the messages that the rest then consists of. A host's mistakes
// are kept as differences from what a correct host would have done at that point.
import * as O from "fp-ts/lib/Option.js";
import type { ConfigurationIds } from "../../../../core/configuration.ts";
import type { Entry, NodeId } from "../../../../core/entry.ts";
import type { Message, PeerMessage, Persisted, SnapshotAvailable, Tick } from "../../../../core/message.ts";
import type { Node } from "../../../../core/node.ts";
import type { ForkedNode, TakenStep } from "../forked_node.ts";
import type { Landmarks, RelativeIndex } from "../relative_index.ts";
import type { Origin } from "../recorded_hosts.ts";
import type { StateEvent } from "../run_events.ts";

export interface Scenario {
  /** The first state of each node. */
  readonly starts: readonly StateEvent[];
  readonly actions: readonly Action[];
}

export type Action = ActionDetails & {
  /** Ascends with the position in the unedited scenario. */
  readonly id: number;
  readonly node: NodeId;
  /** The line and the time in the unedited run. */
  readonly line: number;
  readonly at: number | null;
};

export type ActionDetails =
  /** An input that depends on nothing else, such as a proposal, an idle tick, or a message of a node without a log. */
  | { readonly type: "input"; readonly message: Message }
  /** As many ticks as it takes for the timer to have this result. */
  | { readonly type: "timeout"; readonly message: Tick; readonly result: TickResult }
  | Delivery
  /** A message from a node of the run that never sent one like it. */
  | { readonly type: "forgery"; readonly message: Message }
  /** The host reports `Applied`. With `skipsChanges`, it has wrongly left out a configuration change before that index. */
  | { readonly type: "applied"; readonly index: RelativeIndex<IndexName>; readonly skipsChanges: boolean }
  /** The host applies the next configuration change. If a correct host would have reported another, `message` is set. */
  | { readonly type: "change"; readonly message: Message | null; readonly isRequested: boolean }
  | SnapshotReport
  /** The host compacts the log. `isAllowed` is false if the reducer has refused that index. */
  | { readonly type: "compact"; readonly index: RelativeIndex<CompactionName>; readonly isAllowed: boolean }
  /** A restart or a jump (see `recorded_hosts.ts`). */
  | { readonly type: "state"; readonly state: Node; readonly origin: Origin; readonly isRepeated?: boolean | undefined }
  /** The host returns to the state that the node had after the action `to`. */
  | { readonly type: "rewind"; readonly to: number }
  /** A `raftfold: applied` line: the host describes the command of the entry with this key. */
  | { readonly type: "statement"; readonly entry: string; readonly text: string };

/** A message arrives from a peer, or a node receives the report of its own write. */
export interface Delivery {
  readonly type: "delivery";
  /** The key of the message among those that the actions send. */
  readonly cause: string;
  /** The message as it was recorded. */
  readonly message: PeerMessage | Persisted;
  /** What the sender's reducer had sent, if the host has altered it. */
  readonly original: PeerMessage | Persisted | null;
  /** Whether the message is a vote request that the receiver did not ignore. An edited run must not ignore it either. */
  readonly isConsidered: boolean;
  /** Whether this report of a write arrived after the report of a later write. */
  readonly isOvertaken: boolean;
  /**
   * Set if a crash has lost the write that the message waits for. The node sent an equal message after its restart, and
   * merging the nodes' logs has placed the delivery too early.
   */
  readonly isEarly?: true;
}

/** The host reports a snapshot. The fields keep any mistake that it has made in that report. */
export interface SnapshotReport {
  readonly type: "snapshot";
  /** The report as it was recorded. Its data is kept, because only the host can produce valid data. */
  readonly message: SnapshotAvailable;
  /** The snapshot's index. Null if the report is about a snapshot that the node has received. */
  readonly index: RelativeIndex<IndexName> | null;
  /** The snapshot's term minus that of its last entry: 0 on a correct host. Null if the host has used the node's term. */
  readonly termOffset: number | null;
  /** The reported configuration, if a correct host would have reported another. */
  readonly configuration: ConfigurationIds | null;
}

export type TickResult = "campaign" | "heartbeat" | "stepDown";

type IndexName = "handed" | "applied" | "commit" | "last";
type CompactionName = "snapshot" | "previous" | "first" | "applied";

/** The indexes to which a `RelativeIndex` of a report is relative. `handed` is the last one passed to the state machine. */
export function indexesOf({ handed, node: { applied, commit, log } }: ForkedNode): Landmarks<IndexName> {
  return { handed, applied, commit, last: log.lastIndex };
}

export function compactionIndexesOf({ node, snapshots }: ForkedNode): Landmarks<CompactionName> {
  const snapshot = O.isSome(node.snapshot) ? node.snapshot.value.index : 0;
  return { snapshot, previous: snapshots.at(-2)?.index ?? 0, first: node.log.snapshot.index, applied: node.applied };
}

export function resultOfTick({ after, before, outbox }: TakenStep): TickResult | null {
  if (before.role !== "leader") return outbox.some(({ type }) => type === "Persist") ? "campaign" : null;
  if (after.role !== "leader") return "stepDown";
  return outbox.some(({ type }) => type === "Send") ? "heartbeat" : null;
}

/** Identifies the messages of one type from one node to another, or to itself. */
export function linkOf(from: NodeId, message: PeerMessage | Persisted): string {
  return `${from} ${"to" in message ? message.to : from} ${message.type}`;
}

/** Names the messages and entries that an action produces, in the same way in every edit of a scenario. */
export class Outputs {
  readonly #counts = new Map<string, number>();

  constructor(readonly action: number) {}

  /** The key of the next message on a link, or with "entry" of the next new entry. */
  next(link: string): string {
    const count = this.#counts.get(link) ?? 0;
    this.#counts.set(link, count + 1);
    return `${this.action} ${link} ${count}`;
  }
}

/** The entries that a leader has created in a step. */
export function newEntriesOf({ after, before }: TakenStep): readonly Entry[] {
  return after.role === "leader" && after.log.lastIndex > before.log.lastIndex
    ? after.log.entriesSince(before.log)
    : [];
}

/**
 * False for a forged message, and for one that the host has altered. An altered `InstallSnapshot` counts as sent, because a
 * host may send a newer snapshot than the reducer asked for.
 */
export function wasSent(action: Action): boolean {
  if (action.type !== "delivery") return action.type !== "forgery";
  return action.original === null || action.message.type === "InstallSnapshot";
}
