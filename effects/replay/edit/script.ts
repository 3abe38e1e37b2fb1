// A script is a sequence of inputs for some nodes. Playing an edited script skips the lines that became impossible:
// messages that a scripted node never sent, and completions of work that was never requested. Nodes outside the script
// may send anything.
import type { NodeId } from "../../../core/entry.ts";
import type { Message } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Outbox, Persist } from "../../../core/outbox.ts";
import { step as coreStep } from "../../../core/step.ts";
import { ForkedNode, messageKey } from "./forked_node.ts";
import { isFromPeer, isSelfAddressed } from "../common/message_origin.ts";
import { type Input, type Reducer, type Run, runOf } from "../recording/run.ts";
import type { Timeline } from "../timeline/timeline.ts";

/** A line of a script: "told" delivers `message`, and "started" restarts the node. */
export type ScriptLine =
  | { readonly type: "told"; readonly node: NodeId; readonly message: Message }
  | { readonly type: "started"; readonly node: NodeId; readonly state: Node };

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

/** The script of a timeline, up to its step `last`. */
export function scriptOfTimeline(timeline: Timeline, last: number = timeline.length): Script {
  const nodes: Node[] = [];
  const starts = new Map<number, Extract<ScriptLine, { readonly type: "started" }>>();
  for (const { node, state, first } of timeline.runs) {
    if (nodes.some(({ id }) => id === node)) starts.set(first, { type: "started", node, state });
    else nodes.push(state);
  }
  const lines: ScriptLine[] = [];
  for (let number = 1; number <= last; number++) {
    const start = starts.get(number);
    if (start !== undefined) lines.push(start);
    const { node, message } = timeline.step(number);
    lines.push({ type: "told", node, message });
  }
  return { nodes, lines };
}

/** Plays `script`, skipping impossible lines. */
export function* play(script: Script, reducer: Reducer = coreStep): Generator<ScriptStep | ScriptStart> {
  const stage = new ScriptPlayer(script.nodes, reducer);
  for (const line of script.lines) {
    const happened = stage.perform(line);
    if (happened !== null) yield happened;
  }
}

/** Runs a script's nodes and tracks which messages are deliverable. */
class ScriptPlayer {
  readonly #machines = new Map<NodeId, ForkedNode>();
  readonly #numbers = new Map<NodeId, number>();
  /** The messages that scripted nodes have sent, each with the write that it waits for. */
  readonly #sent = new Map<string, { readonly by: NodeId; readonly waitsFor: Persist | null }>();

  constructor(nodes: readonly Node[], reducer: Reducer) {
    for (const node of nodes) this.#machines.set(node.id, new ForkedNode(node, reducer));
  }

  perform(line: ScriptLine): ScriptStep | ScriptStart | null {
    const machine = this.#machines.get(line.node);
    if (machine === undefined) return null;
    if (line.type === "started") {
      machine.restart(line.state);
      this.#numbers.set(line.node, 0);
      return { line, node: machine.node };
    }
    if (!this.#isPossible(machine, line.message)) return null;
    const { before, after, outbox, sent } = machine.take(line.message);
    const number = (this.#numbers.get(line.node) ?? 0) + 1;
    this.#numbers.set(line.node, number);
    for (const { message, waitsFor } of sent) this.#sent.set(sentBy(machine.id, message), { by: machine.id, waitsFor });
    return { line, number, before, after, outbox };
  }

  #isPossible(machine: ForkedNode, message: Message): boolean {
    if (isFromPeer(message)) return !this.#machines.has(message.from) || this.#wasSent(message.from, message);
    if (isSelfAddressed(message)) return this.#wasSent(machine.id, message);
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
    const sent = this.#sent.get(sentBy(by, message));
    if (sent === undefined) return false;
    if (sent.waitsFor !== null) this.#machines.get(sent.by)?.durable(sent.waitsFor);
    return true;
  }
}

function sentBy(id: NodeId, message: Message): string {
  return `${id} ${messageKey(message)}`;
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
