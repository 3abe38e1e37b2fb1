// Looks at the logged RPCs among the events of a log.
import type { NodeId } from "../../../../core/entry.ts";
import { LazyList } from "../../../base/collections/lazy_list.ts";
import { pushTo } from "../../../base/collections/push_to.ts";
import { type Events, type LogEvent, writerOf } from "../../events/log_event.ts";
import type { LoggedRpc } from "../../events/logged_rpc.ts";

export type Rpcs = LazyList<LoggedRpc>;

export function rpcOf({ happened }: LogEvent): LoggedRpc | undefined {
  return happened.kind === "rpc" ? happened.rpc : undefined;
}

export function rpcsIn(runs: readonly Events[]): Rpcs {
  return LazyList.concat(runs.map((events) => events.map(rpcOf).filter((rpc) => rpc !== undefined)));
}

export function messagesIn({ request, response }: LoggedRpc): number {
  return Number(request !== null) + Number(response !== null);
}

/**
 * One RPC of each kind on each link. Most questions about a log's conventions have the same answer for these few as for
 * all of them: the ones that read only the fields that `isAlike` compares.
 */
export function kindsOf(rpcs: Rpcs): readonly LoggedRpc[] {
  const isAlike = (a: LoggedRpc, b: LoggedRpc): boolean =>
    a.from === b.from && a.form === b.form && a.stage === b.stage && a.request?.type === b.request?.type &&
    (a.request?.term === 0) === (b.request?.term === 0) && (a.response === null) === (b.response === null) &&
    a.noEntries === b.noEntries && a.omitsPrev === b.omitsPrev && a.omitsTerm === b.omitsTerm && a.gap === b.gap;
  const byReceiver = new Map<NodeId, LoggedRpc[]>();
  for (const rpc of rpcs) {
    if (!byReceiver.get(rpc.to)?.some((one) => isAlike(one, rpc))) pushTo(byReceiver, rpc.to, rpc);
  }
  return [...byReceiver.values()].flat();
}

/** Whether several nodes wrote the lines, one node after the other. */
export function isGroupedByNode(events: Events): boolean {
  const writers = new Set<NodeId>();
  let latest = 0;
  let lines = 0;
  for (const writer of events.map(writerOf)) {
    if (writer === 0) continue;
    if (writer !== latest && writers.has(writer)) return false;
    writers.add(writer);
    latest = writer;
    lines++;
  }
  return writers.size > 1 && lines > 2 * writers.size;
}
