// Finds the nodes that the events of a log mention, and the nodes that wrote them. Another Raft's log rarely lists its
// cluster, so its members are inferred from these.
import type { NodeId } from "../../../core/entry.ts";
import { type Events, type LogEvent, messageOf, writerOf } from "./log_event.ts";

const UNKNOWN_NODE: NodeId = 0;

/** The node of an event, and the other nodes that the event mentions. */
export function nodesOf(event: LogEvent): readonly NodeId[] {
  return [event.node, ...mentionedNodes(event)].filter((id) => id !== UNKNOWN_NODE);
}

function mentionedNodes(event: LogEvent): readonly NodeId[] {
  const message = messageOf(event);
  if (message !== null) return [message.from, message.to];
  const { happened } = event;
  if (happened.kind === "status") return [happened.status.leader ?? UNKNOWN_NODE, ...happened.status.voters ?? []];
  return happened.kind === "remark" && "peer" in happened.remark ? [happened.remark.peer] : [];
}

/** Like `nodesOf`, but includes stated voters and both ends of an RPC that is not resolved yet. */
export function namedNodesOf(event: LogEvent): readonly NodeId[] {
  const { happened } = event;
  if (happened.kind === "voters") return happened.voters;
  return happened.kind === "rpc" ? [happened.rpc.from, happened.rpc.to] : nodesOf(event);
}

/** The nodes that wrote a file. Calls that all come from one node, to several others, were logged by that caller. */
export function writersOf(events: Events): ReadonlySet<NodeId> {
  const writers = new Set<NodeId>();
  const callers = new Set<NodeId>();
  for (const event of events) {
    const writer = writerOf(event);
    if (writer !== UNKNOWN_NODE) writers.add(writer);
    if (event.happened.kind === "rpc") callers.add(event.happened.rpc.from);
  }
  const isCallersFile = writers.size > 1 && callers.size === 1 && events.every(mayBeLoggedByCaller);
  return isCallersFile ? callers : writers;
}

/** A caller logs an RPC after the call, so it has either both the request and the response, or a failure. */
function mayBeLoggedByCaller({ happened }: LogEvent): boolean {
  return happened.kind !== "rpc" || happened.rpc.stage === "failed" ||
    (happened.rpc.request !== null && happened.rpc.response !== null);
}
