// Converts a recorded run to a scenario (`scenario.ts`). It follows the run with a model of each host, so that it can
// describe every input relative to what the node had requested, and every delivery by the action that sent its message.
import type { NodeId } from "../../../../core/entry.ts";
import type { PeerMessage, Persisted, SnapshotAvailable } from "../../../../core/message.ts";
import { differencesOf } from "../../../describe/difference.ts";
import { isSelfAddressed } from "../../../../core/message_origin.ts";
import { pushTo } from "../../../base/collections/push_to.ts";
import { dataDigestOf, hasSameMembers, RecentSteps } from "../../../logs/mod.ts";
import { MessageKeys } from "../../../wire/message_keys.ts";
import type { ForkedNode, SentMessage, TakenStep, Write } from "../forked_node.ts";
import { markOf } from "../mark.ts";
import { RecordedHosts } from "../recorded_hosts.ts";
import type { AppliedEvent, RunEvent, StateEvent, StepEvent } from "../run_events.ts";
import {
  type Action,
  type ActionDetails,
  compactionIndexesOf,
  indexesOf,
  linkOf,
  newEntriesOf,
  Outputs,
  resultOfTick,
  type Scenario,
  type SnapshotReport,
} from "./scenario.ts";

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
    const origin = this.#hosts.followState(event);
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
    for (const { message, waitsFor } of this.#hosts.followStep(event)) {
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
    const equalSend = this.#takeSend(this.#keys.hashOf(message, from));
    const send = equalSend ?? this.#latestSends.get(link);
    if (send === undefined) return { type: "forgery", message };
    if (send.waitsFor?.isLost === false) this.#awaited.set(this.#actions.length, send.waitsFor);
    const isOvertaken = isSelfAddressed(message) && send.action < (this.#reported.get(link) ?? 0);
    if (isSelfAddressed(message) && !isOvertaken) this.#reported.set(link, send.action);
    const isUnaltered = equalSend !== undefined && hasSameData(send.message, message);
    const original = isUnaltered ? null : send.message;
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
