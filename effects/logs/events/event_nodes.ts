// Which nodes the events of a log name, and which nodes wrote them.
import type { NodeId } from "../../../core/entry.ts";
import { type Events, type LogEvent, messageOf, writerOf } from "./log_event.ts";

export function nodesOf(event: LogEvent): readonly NodeId[] {
  const { happened, node } = event;
  const message = messageOf(event);
  const status = happened.kind === "status" ? happened.status : {};
  const peer = happened.kind === "remark" && "peer" in happened.remark ? happened.remark.peer : status.leader ?? 0;
  const others = message !== null ? [message.from, message.to] : [peer, ...status.voters ?? []];
  return [node, ...others].filter((id) => id !== 0);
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
    if (writerOf(event) !== 0) writers.add(writerOf(event));
    if (event.happened.kind === "rpc") callers.add(event.happened.rpc.from);
  }
  return writers.size > 1 && callers.size === 1 && events.every(isWholeCallOrNoRpc) ? callers : writers;
}

function isWholeCallOrNoRpc({ happened }: LogEvent): boolean {
  return happened.kind !== "rpc" || happened.rpc.stage === "failed" ||
    (happened.rpc.request !== null && happened.rpc.response !== null);
}
