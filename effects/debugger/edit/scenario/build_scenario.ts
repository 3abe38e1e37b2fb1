// Converts a recorded run to a scenario (`scenario.ts`). It follows the run with a model of each host, so that it can
// describe every input relative to what the node had requested, and every delivery by the action that sent its message.
import type { NodeId } from "../../../../core/entry.ts";
import type { PeerMessage, Persisted, SnapshotAvailable } from "../../../../core/message.ts";
import { differencesOf } from "../../../describe/difference.ts";
import { hasSameMembers, RecentSteps } from "../../../logs/mod.ts";
import type { ForkedNode, TakenStep } from "../forked_node.ts";
import type { Write } from "../forked_disk.ts";
import { relativeIndexOf } from "../relative_index.ts";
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
import { RecordedSends } from "./recorded_sends.ts";

/** Converts a run to a scenario. `events` is read up to three times. */
export function scenarioOf(events: () => Iterable<RunEvent>): Scenario {
  const builder = new ScenarioBuilder(events);
  for (const event of events()) builder.take(event);
  return { starts: [...builder.starts.values()], actions: builder.finish() };
}

class ScenarioBuilder {
  readonly starts = new Map<NodeId, StateEvent>();
  readonly #actions: Action[] = [];
  /** By the id of a delivery, the write that its message waits for. */
  readonly #awaited = new Map<number, Write>();
  readonly #hosts: RecordedHosts;
  /** The nodes that take steps. A header also gives a state to nodes whose log is missing. */
  readonly #logged = new Set<NodeId>();
  readonly #recent = new RecentSteps<TakenStep & { readonly action: number }>();
  readonly #sends = new RecordedSends();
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
    // The host has gone back to an earlier state. The state before an action is the one after the previous action.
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
      this.#sends.add(id, { message, waitsFor, key: outputs.next(linkOf(id, message)), action: outputs.action });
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
        return { type: "applied", index: relativeIndexOf(message.index, indexesOf(host)), skipsChanges };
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
        return { type: "compact", index: relativeIndexOf(message.index, compactionIndexesOf(host)), isAllowed };
      }
      default:
        return { type: "input", message };
    }
  }

  #deliveryOf(message: PeerMessage | Persisted, { after: { id }, outbox }: StepEvent): ActionDetails {
    const from = "from" in message ? message.from : id;
    if (!this.#logged.has(from)) return { type: "input", message };
    const match = this.#sends.receive(from, message);
    if (match === null) return { type: "forgery", message };
    const { isAltered, isOvertaken, send } = match;
    if (send.waitsFor?.isLost === false) this.#awaited.set(this.#actions.length, send.waitsFor);
    const original = isAltered ? send.message : null;
    const isConsidered = (message.type === "RequestVote" || message.type === "RequestPreVote") && outbox.length > 0;
    return { type: "delivery", cause: send.key, message, original, isConsidered, isOvertaken };
  }
}

function snapshotReportOf(host: ForkedNode, message: SnapshotAvailable): SnapshotReport {
  const { configuration, index, term } = message;
  const { node, restored } = host;
  const termOffset = node.log.knows(index) ? term - node.log.termAt(index) : 0;
  return {
    type: "snapshot",
    message,
    index: restored?.index === index ? null : relativeIndexOf(index, indexesOf(host)),
    termOffset: termOffset !== 0 && term === node.term ? null : termOffset,
    configuration: hasSameMembers(configuration, host.configurationAt(index)) ? null : configuration,
  };
}
