// A script is the literal list of inputs that some nodes got. This file derives scripts from recordings. `shrink` edits a
// script, and `play_script.ts` then runs it through the reducer.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { Message } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import { differencesOf } from "../../describe/difference.ts";
import { hasSameMembers } from "../../logs/mod.ts";
import type { ForkedNode } from "./forked_node.ts";
import { type Origin, RecordedHosts } from "./recorded_hosts.ts";
import { eventsOfTimeline, type RunEvent } from "./run_events.ts";
import type { Run } from "../../recording/mod.ts";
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
  let hasOnlyRequestedReports = true;
  for (const event of events()) {
    if (event.type === "step") {
      const { after: { id: node }, message } = event;
      const host = hosts.nodes.get(node);
      hasOnlyRequestedReports &&= host !== undefined && isRequested(host, message);
      hosts.followStep(event);
      lines.push({ type: "told", node, message });
    } else if ("state" in event) {
      const { state } = event;
      const origin = hosts.followState(event);
      if (origin === null) nodes.set(state.id, state);
      else lines.push({ type: "started", node: state.id, state, originInTimeline: origin });
    }
  }
  const script = { nodes: [...nodes.values()], lines };
  return hasOnlyRequestedReports ? { ...script, hasOnlyRequestedReports } : script;
}

/** Whether a correct host may give this report about its state machine now. True for any other message. */
export function isRequested(host: ForkedNode, message: Message): boolean {
  switch (message.type) {
    case "Applied":
      return message.index < host.nextChangeIndex;
    case "ApplyConfChange":
      return host.nextChange !== null && differencesOf(message.change, host.nextChange).length === 0;
    case "SnapshotAvailable": {
      const { configuration, index, term } = message;
      const { log } = host.node;
      const fitsLog = index < log.snapshot.index || log.matches(index, term);
      return index <= host.handed && fitsLog && hasSameMembers(configuration, host.configurationAt(index));
    }
    case "Compact":
      return O.isSome(host.node.snapshot) && message.index <= host.node.snapshot.value.index;
    default:
      return true;
  }
}
