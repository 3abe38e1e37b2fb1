// A script is a sequence of inputs for some nodes. Playing an edited script skips the lines that became impossible:
// messages that a scripted node never sent, and completions of work that was never requested. Nodes outside the script
// may send anything.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { Message } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Outbox } from "../../../core/outbox.ts";
import { step as coreStep } from "../../../core/step.ts";
import { differencesOf } from "../../describe/difference.ts";
import { hasSameMembers } from "../../logs/mod.ts";
import { messageKey } from "./forked_network.ts";
import { ForkedNode, type Write } from "./forked_node.ts";
import { type Origin, RecordedHosts, repeatState } from "./recorded_hosts.ts";
import { FROM_DURABLE_DISK, recover } from "./recovery.ts";
import { eventsOfTimeline, type RunEvent } from "./run_events.ts";
import { isFromPeer, isSelfAddressed } from "../../../core/message_origin.ts";
import { type Input, type Reducer, type Run, runOf } from "../../recording/mod.ts";
import type { Timeline } from "../timeline/timeline.ts";

/** A line of a script: "told" delivers `message`, and "started" restarts the node. */
export type ScriptLine =
  | { readonly type: "told"; readonly node: NodeId; readonly message: Message }
  | {
    readonly type: "started";
    readonly node: NodeId;
    readonly state: Node;
    /** Set for a restart from a timeline. After an edit, the node still loses what it had lost there. */
    readonly originInTimeline?: Origin;
  };

/** Initial states and a sequence of inputs. */
export interface Script {
  /** The initial state of each node. */
  readonly nodes: readonly Node[];
  /** The inputs and restarts, in order. */
  readonly lines: readonly ScriptLine[];
}

/** A delivered line and its outcome. */
export interface ScriptStep {
  /** The script line. */
  readonly line: Extract<ScriptLine, { readonly type: "told" }>;
  /** The step's number since the node's last start, from 1. */
  readonly number: number;
  /** The state before the step. */
  readonly before: Node;
  /** The state after the step. */
  readonly after: Node;
  /** The resulting effects. */
  readonly outbox: Outbox;
}

/** A restart during a script. */
export interface ScriptStart {
  /** The script line. */
  readonly line: Extract<ScriptLine, { readonly type: "started" }>;
  /** The state after the restart. */
  readonly node: Node;
}

/** The script of one node's run. */
export function scriptOf({ node, inputs }: Run): Script {
  return { nodes: [node], lines: inputs.map(({ message }) => ({ type: "told", node: node.id, message })) };
}

/** A script whose hosts have reported only work that their nodes had requested. An edit must keep it that way. */
interface OrderlyScript extends Script {
  readonly hasOnlyRequestedReports: true;
}

/** The script of a timeline, up to its step `last`. */
export function scriptOfTimeline(timeline: Timeline, last: number = timeline.length): Script {
  const nodes = timeline.runs.filter(({ node }, i, runs) => runs.findIndex((run) => run.node === node) === i);
  return { ...scriptOfEvents(() => eventsOfTimeline(timeline, last)), nodes: nodes.map(({ state }) => state) };
}

export function scriptOfEvents(events: () => Iterable<RunEvent>): Script | OrderlyScript {
  const hosts = new RecordedHosts(events);
  const nodes = new Map<NodeId, Node>();
  const lines: ScriptLine[] = [];
  let isOrderly = true;
  for (const event of events()) {
    if (event.type === "step") {
      const { after: { id: node }, message } = event;
      const host = hosts.nodes.get(node);
      isOrderly &&= host !== undefined && isRequested(host, message);
      hosts.stepped(event);
      lines.push({ type: "told", node, message });
    } else if ("state" in event) {
      const { state } = event;
      const origin = hosts.stated(event);
      if (origin === null) nodes.set(state.id, state);
      else lines.push({ type: "started", node: state.id, state, originInTimeline: origin });
    }
  }
  return { nodes: [...nodes.values()], lines, ...isOrderly && { hasOnlyRequestedReports: true } };
}

/** Whether a correct host may give this report about its state machine now. True for any other message. */
function isRequested(host: ForkedNode, message: Message): boolean {
  switch (message.type) {
    case "Applied":
      return message.index < host.nextChangeIndex;
    case "ApplyConfChange":
      return host.nextChange !== null && differencesOf(message.change, host.nextChange).length === 0;
    case "SnapshotAvailable": {
      const { configuration, index, term } = message;
      const { log } = host.node;
      return index <= host.handed && (index < log.snapshot.index || log.matches(index, term)) &&
        hasSameMembers(configuration, host.configurationAt(index));
    }
    case "Compact":
      return message.index <= (O.toUndefined(host.node.snapshot)?.index ?? -1);
    default:
      return true;
  }
}

/** Plays `script`, skipping impossible lines. */
export function* play(script: Script, reducer: Reducer = coreStep): Generator<ScriptStep | ScriptStart> {
  const stage = new ScriptPlayer(script, reducer);
  for (const line of script.lines) {
    const happened = stage.perform(line);
    if (happened !== null) yield happened;
  }
}

/** Runs a script's nodes and tracks which messages are deliverable. */
class ScriptPlayer {
  readonly #machines = new Map<NodeId, ForkedNode>();
  readonly #numbers = new Map<NodeId, number>();
  /** The messages that scripted nodes have sent, each with the first write that it waits for. */
  readonly #sent = new Map<string, Write | null>();
  readonly #isOrderly: boolean;

  constructor(script: Script, reducer: Reducer) {
    for (const node of script.nodes) this.#machines.set(node.id, new ForkedNode(node, reducer));
    this.#isOrderly = "hasOnlyRequestedReports" in script;
  }

  perform(line: ScriptLine): ScriptStep | ScriptStart | null {
    const machine = this.#machines.get(line.node);
    if (machine === undefined) return null;
    if (line.type === "started") {
      if (line.originInTimeline === undefined) restartFromDisk(machine, line.state);
      else if (!repeatState(machine, line.state, line.originInTimeline)) return null;
      this.#numbers.set(line.node, 0);
      return { line, node: machine.node };
    }
    if (!this.#isPossible(machine, line.message)) return null;
    const { before, after, outbox, sent } = machine.take(line.message);
    const number = (this.#numbers.get(line.node) ?? 0) + 1;
    this.#numbers.set(line.node, number);
    for (const { message, waitsFor } of sent) {
      const key = sentBy(machine.id, message);
      if (!this.#sent.has(key) || this.#sent.get(key)?.isLost) this.#sent.set(key, waitsFor);
    }
    return { line, number, before, after, outbox };
  }

  #isPossible(machine: ForkedNode, message: Message): boolean {
    if (isFromPeer(message)) return !this.#machines.has(message.from) || this.#wasSent(message.from, message);
    if (isSelfAddressed(message)) return this.#wasSent(machine.id, message);
    if (this.#isOrderly && !isRequested(machine, message)) return false;
    switch (message.type) {
      case "Applied":
        return message.index <= machine.handed && message.index <= machine.node.commit;
      case "Compact":
        return message.index <= machine.node.applied;
      default: // a host may submit any other input at any time
        return true;
    }
  }

  #wasSent(by: NodeId, message: Message): boolean {
    const write = this.#sent.get(sentBy(by, message));
    if (write === undefined || write?.isLost) return false;
    if (write !== null) this.#machines.get(by)?.durable(write);
    return true;
  }
}

/** Restarts a node in the `stated` state if that has the durable term, vote and log, and otherwise from its disk. */
function restartFromDisk(machine: ForkedNode, stated: Node): void {
  const { crash } = machine;
  const { log, term, vote } = crash.disks[crash.disks.length - 1];
  // The commit index may lag, or be derived from the applied index.
  const isOnDisk = differencesOf([stated.term, stated.vote, stated.log], [term, vote, log]).length === 0;
  machine.begin(isOnDisk ? stated : recover(crash, FROM_DURABLE_DISK, stated));
}

function sentBy(id: NodeId, message: Message): string {
  return `${id} ${messageKey(message)}`;
}

/** Plays `script` with `reducer` and returns its events. */
export function* eventsOfScript(script: Script, reducer: Reducer = coreStep): Generator<RunEvent> {
  const place = { line: 0, at: null };
  for (const state of script.nodes) yield { type: "start", ...place, state };
  for (const happened of play(script, reducer)) {
    if ("outbox" in happened) yield { ...happened, type: "step", ...place, message: happened.line.message };
    else yield { type: "restart", ...place, state: happened.node };
  }
}

/** Plays `script` with `reducer` and returns each node's runs. */
export function runsOfScript(script: Script, reducer: Reducer = coreStep): ReadonlyMap<NodeId, readonly Run[]> {
  const runs = new Map<NodeId, { node: Node; inputs: Input[] }[]>();
  for (const node of script.nodes) runs.set(node.id, [{ node, inputs: [] }]);
  for (const happened of play(script, reducer)) {
    const mine = runs.get(happened.line.node) ?? [];
    if ("outbox" in happened) mine[mine.length - 1].inputs.push({ message: happened.line.message, ms: 0 });
    else mine.push({ node: happened.node, inputs: [] });
  }
  return new Map([...runs].map(([id, mine]) => {
    return [id, mine.map(({ node, inputs }, i) => ({ ...runOf(node, [], { sequence: i + 1, run: i + 1 }), inputs }))];
  }));
}
