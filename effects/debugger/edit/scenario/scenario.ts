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
import { differencesOf } from "../../../describe/difference.ts";
import { isSelfAddressed } from "../../../../core/message_origin.ts";
import { pushTo } from "../../../base/collections/push_to.ts";
import { dataDigestOf, hasSameMembers, RecentSteps } from "../../../logs/mod.ts";
import { MessageKeys } from "../../../wire/message_keys.ts";
import type { ForkedNode, SentMessage, TakenStep, Write } from "../forked_node.ts";
import { type Landmarks, type Mark, markOf } from "../mark.ts";
import { type Origin, RecordedHosts } from "../recorded_hosts.ts";
import type { AppliedEvent, RunEvent, StateEvent, StepEvent } from "../run_events.ts";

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

type ActionDetails =
  /** An input that depends on nothing else, such as a proposal, an idle tick, or a message of a node without a log. */
  | { readonly type: "input"; readonly message: Message }
  /** As many ticks as it takes for the timer to have this result. */
  | { readonly type: "timeout"; readonly message: Tick; readonly result: TickResult }
  | Delivery
  /** A message from a node of the run that never sent one like it. */
  | { readonly type: "forgery"; readonly message: Message }
  | { readonly type: "applied"; readonly index: Mark<IndexName>; readonly skipsChanges: boolean }
  /** The host applies the next configuration change. If a correct host would have reported another, `message` is set. */
  | { readonly type: "change"; readonly message: Message | null; readonly isRequested: boolean }
  | SnapshotReport
  | { readonly type: "compact"; readonly index: Mark<CompactionName>; readonly isAllowed: boolean }
  | { readonly type: "state"; readonly state: Node; readonly origin: Origin; readonly isRepeated?: boolean | undefined }
  /** The host returns to the state that the node had after the action `to`. */
  | { readonly type: "rewind"; readonly to: number }
  /** A `raftfold: applied` line: the host describes the command of the entry with this key. */
  | { readonly type: "statement"; readonly entry: string; readonly text: string };

export interface Delivery {
  readonly type: "delivery";
  /** The key of the message among those that the actions send. */
  readonly cause: string;
  /** As it was recorded. */
  readonly message: PeerMessage | Persisted;
  /** What the sender's reducer had sent, if the host has altered it. */
  readonly original: PeerMessage | Persisted | null;
  /** Whether it is a vote request that the receiver did not ignore. */
  readonly isConsidered: boolean;
  /** Whether this report of a write arrived after the report of a later write. */
  readonly isOvertaken: boolean;
  /**
   * Set if a crash has lost the write that the message waits for. The node sent an equal message after its restart, and
   * merging the nodes' logs has placed the delivery too early.
   */
  readonly isEarly?: true;
}

export interface SnapshotReport {
  readonly type: "snapshot";
  /** As it was recorded. Its data is kept, because only the host can produce valid data. */
  readonly message: SnapshotAvailable;
  /** Null if it is the snapshot that the node has received. */
  readonly index: Mark<IndexName> | null;
  /** How far its term is from that of its entry. Null if it is the node's term instead. */
  readonly termOffset: number | null;
  /** Set if the configuration is not the one at its index. */
  readonly configuration: ConfigurationIds | null;
}

export type TickResult = "campaign" | "heartbeat" | "stepDown";

type IndexName = "handed" | "applied" | "commit" | "last";
type CompactionName = "snapshot" | "previous" | "first" | "applied";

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

/** Converts a run to a scenario. `events` is read up to three times. */
export function scenarioOf(events: () => Iterable<RunEvent>): Scenario {
  const builder = new ScenarioBuilder(events);
  for (const event of events()) builder.take(event);
  return { starts: [...builder.starts.values()], actions: builder.finish() };
}

interface RecordedSend extends SentMessage {
  readonly key: string;
  readonly action: number;
}

class ScenarioBuilder {
  readonly starts = new Map<NodeId, StateEvent>();
  readonly #actions: Action[] = [];
  /** By the id of a delivery, the write that its message waits for. */
  readonly #awaited = new Map<number, Write>();
  readonly #hosts: RecordedHosts;
  /** The nodes that take steps. A header also gives a state to nodes whose log is missing. */
  readonly #logged = new Set<NodeId>();
  readonly #keys = new MessageKeys();
  readonly #recent = new RecentSteps<TakenStep & { readonly action: number }>();
  /** By the hash of their content, the sends that a later delivery may belong to, oldest first. */
  readonly #sends = new Map<number, RecordedSend[]>();
  readonly #latestSends = new Map<string, RecordedSend>();
  /** By link, the latest action whose message to its own node has arrived. */
  readonly #reported = new Map<string, number>();
  /** The key of each entry, by its index and term. */
  readonly #entries = new Map<string, string>();

  constructor(events: () => Iterable<RunEvent>) {
    this.#hosts = new RecordedHosts(events);
    for (const event of events()) if (event.type === "step") this.#logged.add(event.after.id);
  }

  take(event: RunEvent): void {
    if (event.type === "step") this.#takeStep(event);
    else if (event.type === "applied") this.#takeStatement(event);
    else this.#takeState(event);
  }

  finish(): readonly Action[] {
    return this.#actions.map((action) =>
      action.type === "delivery" && this.#awaited.get(action.id)?.isLost ? { ...action, isEarly: true } : action
    );
  }

  #add(node: NodeId, { at, line }: RunEvent, details: ActionDetails): void {
    this.#actions.push({ ...details, id: this.#actions.length, node, line, at });
  }

  #takeState(event: StateEvent): void {
    const { isRepeated, state, type } = event;
    const origin = this.#hosts.stated(event);
    if (origin === null) {
      this.starts.set(state.id, event);
      return;
    }
    const earlier = type === "jump" && !isRepeated ? this.#recent.find(state) : null;
    if (earlier === null) return this.#add(state.id, event, { type: "state", state, origin, isRepeated });
    const { side, step: { action } } = earlier;
    this.#add(state.id, event, { type: "rewind", to: side === "before" ? action - 1 : action });
  }

  #takeStatement(event: AppliedEvent): void {
    const { index, node, text } = event.applied;
    const entry = this.#entries.get(`${index} ${this.#hosts.nodes.get(node)?.node.log.termAt(index)}`);
    if (entry !== undefined) this.#add(node, event, { type: "statement", entry, text });
  }

  #takeStep(event: StepEvent): void {
    const { id } = event.after;
    const host = this.#hosts.nodes.get(id);
    if (host === undefined) return;
    const outputs = new Outputs(this.#actions.length);
    this.#add(id, event, this.#detailsOf(host, event));
    this.#recent.add({ ...event, action: outputs.action });
    for (const { index, term } of newEntriesOf(event)) this.#entries.set(`${index} ${term}`, outputs.next("entry"));
    for (const { message, waitsFor } of this.#hosts.stepped(event)) {
      const link = linkOf(id, message);
      const send = { message, waitsFor, key: outputs.next(link), action: outputs.action };
      this.#latestSends.set(link, send);
      // Of equal messages that leave at once, such as heartbeats, the latest is the one that arrives.
      if (waitsFor === null) this.#sends.set(this.#keys.hashOf(message, id), [send]);
      else pushTo(this.#sends, this.#keys.hashOf(message, id), send);
    }
  }

  #detailsOf(host: ForkedNode, event: StepEvent): ActionDetails {
    const { message, outbox } = event;
    if ("from" in message || message.type === "Persisted") return this.#deliveryOf(message, event);
    switch (message.type) {
      case "Tick": {
        const result = resultOfTick(event);
        return result === null ? { type: "input", message } : { type: "timeout", message, result };
      }
      case "Applied": {
        const skipsChanges = host.nextChangeIndex <= message.index;
        return { type: "applied", index: markOf(message.index, indexesOf(host)), skipsChanges };
      }
      case "ApplyConfChange": {
        const isRequested = host.nextChange !== null;
        const isCorrect = isRequested && differencesOf(message.change, host.nextChange).length === 0;
        return { type: "change", message: isCorrect ? null : message, isRequested };
      }
      case "SnapshotAvailable":
        return snapshotReportOf(host, message);
      case "Compact": {
        const isAllowed = outbox.every(({ type }) => type !== "Fault");
        return { type: "compact", index: markOf(message.index, compactionIndexesOf(host)), isAllowed };
      }
      default:
        return { type: "input", message };
    }
  }

  #deliveryOf(message: PeerMessage | Persisted, { after: { id }, outbox }: StepEvent): ActionDetails {
    const from = "from" in message ? message.from : id;
    if (!this.#logged.has(from)) return { type: "input", message };
    const link = linkOf(from, message);
    const equal = this.#takeSend(this.#keys.hashOf(message, from));
    const send = equal ?? this.#latestSends.get(link);
    if (send === undefined) return { type: "forgery", message };
    if (send.waitsFor?.isLost === false) this.#awaited.set(this.#actions.length, send.waitsFor);
    const isOvertaken = isSelfAddressed(message) && send.action < (this.#reported.get(link) ?? 0);
    if (isSelfAddressed(message) && !isOvertaken) this.#reported.set(link, send.action);
    const original = equal !== undefined && hasSameData(send.message, message) ? null : send.message;
    const isConsidered = (message.type === "RequestVote" || message.type === "RequestPreVote") && outbox.length > 0;
    return { type: "delivery", cause: send.key, message, original, isConsidered, isOvertaken };
  }

  /** The oldest send that has not arrived and that no crash has cancelled. A duplicate belongs to the last one. */
  #takeSend(hash: number): RecordedSend | undefined {
    const sends = this.#sends.get(hash) ?? [];
    const isStale = ({ message, waitsFor }: RecordedSend): boolean =>
      waitsFor !== null && (waitsFor.isLost || (isSelfAddressed(message) && waitsFor.process.hasCrashed));
    while (sends.length > 1 && isStale(sends[0])) sends.shift();
    return sends.length > 1 ? sends.shift() : sends.at(0);
  }
}

function snapshotReportOf(host: ForkedNode, message: SnapshotAvailable): SnapshotReport {
  const { configuration, index, term } = message;
  const { node, restored } = host;
  const termOffset = node.log.knows(index) ? term - node.log.termAt(index) : 0;
  return {
    type: "snapshot",
    message,
    index: restored?.index === index ? null : markOf(index, indexesOf(host)),
    termOffset: termOffset !== 0 && term === node.term ? null : termOffset,
    configuration: hasSameMembers(configuration, host.configurationAt(index)) ? null : configuration,
  };
}

/** The hash of a message leaves out the data of entries and snapshots. */
function hasSameData(sent: PeerMessage | Persisted, received: PeerMessage | Persisted): boolean {
  if (sent.type === "Append" && received.type === "Append") return dataDigestOf(sent) === dataDigestOf(received);
  return sent.type !== "InstallSnapshot" || differencesOf(sent, received).length === 0;
}
