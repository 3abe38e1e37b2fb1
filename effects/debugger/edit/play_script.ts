// Plays a script (`script.ts`) through the reducer. It skips the lines that an edit has made impossible: messages that a
// scripted node never sent, and reports of work that was never requested. Nodes outside the script may send anything.
import type { NodeId } from "../../../core/entry.ts";
import type { Message } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Outbox } from "../../../core/outbox.ts";
import { step as coreStep } from "../../../core/step.ts";
import { differencesOf } from "../../describe/difference.ts";
import { messageKey } from "./forked_network.ts";
import { ForkedNode } from "./forked_node.ts";
import type { Write } from "./forked_disk.ts";
import { repeatState } from "./recorded_hosts.ts";
import { FROM_DURABLE_DISK, recover } from "./recovery.ts";
import type { RunEvent } from "./run_events.ts";
import { isFromPeer, isSelfAddressed } from "../../../core/message_origin.ts";
import { type Input, type Reducer, type Run, runOf } from "../../recording/mod.ts";
import { isRequested, type Script, type ScriptLine } from "./script.ts";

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

/** Plays `script`, skipping impossible lines. */
export function* play(script: Script, reducer: Reducer = coreStep): Generator<ScriptStep | ScriptStart> {
  const player = new ScriptPlayer(script, reducer);
  for (const line of script.lines) {
    const happened = player.perform(line);
    if (happened !== null) yield happened;
  }
}

/** Runs a script's nodes and tracks which messages are deliverable. */
class ScriptPlayer {
  readonly #hosts = new Map<NodeId, ForkedNode>();
  readonly #stepCounts = new Map<NodeId, number>();
  /** The messages that scripted nodes have sent, each with the first write that it waits for. */
  readonly #sent = new Map<string, Write | null>();
  readonly #hasOnlyRequestedReports: boolean;

  constructor(script: Script, reducer: Reducer) {
    for (const node of script.nodes) this.#hosts.set(node.id, new ForkedNode(node, reducer));
    this.#hasOnlyRequestedReports = "hasOnlyRequestedReports" in script;
  }

  /** Returns null if the line is impossible. */
  perform(line: ScriptLine): ScriptStep | ScriptStart | null {
    const host = this.#hosts.get(line.node);
    if (host === undefined) return null;
    return line.type === "started" ? this.#restart(host, line) : this.#deliver(host, line);
  }

  #restart(host: ForkedNode, line: ScriptStart["line"]): ScriptStart | null {
    if (line.originInTimeline === undefined) restartFromDisk(host, line.state);
    else if (!repeatState(host, line.state, line.originInTimeline)) return null;
    this.#stepCounts.set(line.node, 0);
    return { line, node: host.node };
  }

  #deliver(host: ForkedNode, line: ScriptStep["line"]): ScriptStep | null {
    if (!this.#isPossible(host, line.message)) return null;
    const { before, after, outbox, sent } = host.step(line.message);
    const number = (this.#stepCounts.get(line.node) ?? 0) + 1;
    this.#stepCounts.set(line.node, number);
    for (const { message, waitsFor } of sent) {
      const key = sentKey(host.id, message);
      if (!this.#sent.has(key) || this.#sent.get(key)?.isLost) this.#sent.set(key, waitsFor);
    }
    return { line, number, before, after, outbox };
  }

  #isPossible(host: ForkedNode, message: Message): boolean {
    if (isFromPeer(message)) return !this.#hosts.has(message.from) || this.#wasSent(message.from, message);
    if (isSelfAddressed(message)) return this.#wasSent(host.id, message);
    if (this.#hasOnlyRequestedReports && !isRequested(host, message)) return false;
    switch (message.type) {
      case "Applied":
        return message.index <= host.handed && message.index <= host.node.commit;
      case "Compact":
        return message.index <= host.node.applied;
      default: // a host may submit any other input at any time
        return true;
    }
  }

  /** Whether the message was sent. Its arrival proves that the write before it is durable, so this completes that write. */
  #wasSent(by: NodeId, message: Message): boolean {
    const write = this.#sent.get(sentKey(by, message));
    if (write === undefined || write?.isLost) return false;
    if (write !== null) this.#hosts.get(by)?.completeWrite(write);
    return true;
  }
}

/** Restarts a node in the `recorded` state if that has the durable term, vote and log, and otherwise from its disk. */
function restartFromDisk(host: ForkedNode, recorded: Node): void {
  const { crash } = host;
  const { log, term, vote } = crash.disks[crash.disks.length - 1];
  // The commit index may lag, or be derived from the applied index.
  const isOnDisk = differencesOf([recorded.term, recorded.vote, recorded.log], [term, vote, log]).length === 0;
  host.begin(isOnDisk ? recorded : recover(crash, FROM_DURABLE_DISK, recorded));
}

function sentKey(id: NodeId, message: Message): string {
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
    const ofNode = runs.get(happened.line.node) ?? [];
    if ("outbox" in happened) ofNode[ofNode.length - 1].inputs.push({ message: happened.line.message, ms: 0 });
    else ofNode.push({ node: happened.node, inputs: [] });
  }
  return new Map([...runs].map(([id, ofNode]) => {
    return [id, ofNode.map(({ node, inputs }, i) => ({ ...runOf(node, [], { sequence: i + 1, run: i + 1 }), inputs }))];
  }));
}
