// Helpers that select and summarize the RPCs among a log's events, before `resolve_rpcs.ts` turns them into messages.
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

/** The number of messages on an RPC's line: two for a whole call, otherwise one. */
export function messagesIn({ request, response }: LoggedRpc): number {
  return Number(request !== null) + Number(response !== null);
}

/**
 * Reduces millions of RPCs to a few samples: one of each kind for each sender and receiver. A question about the log's
 * conventions can be answered from these, provided that it reads only the fields that `isSameKind` compares.
 */
export function kindsOf(rpcs: Rpcs): readonly LoggedRpc[] {
  const byReceiver = new Map<NodeId, LoggedRpc[]>();
  for (const rpc of rpcs) {
    if (!byReceiver.get(rpc.to)?.some((sample) => isSameKind(sample, rpc))) pushTo(byReceiver, rpc.to, rpc);
  }
  return [...byReceiver.values()].flat();
}

function isSameKind(a: LoggedRpc, b: LoggedRpc): boolean {
  if (a.from !== b.from || a.form !== b.form || a.stage !== b.stage) return false;
  if (a.request?.type !== b.request?.type || (a.request?.term === 0) !== (b.request?.term === 0)) return false;
  if ((a.response === null) !== (b.response === null)) return false;
  return a.noEntries === b.noEntries && a.omitsPrev === b.omitsPrev && a.omitsTerm === b.omitsTerm && a.gap === b.gap;
}

/** Whether the log looks like the concatenated files of several nodes: each writer's lines are contiguous. */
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
  // With only one or two lines for each writer, that order may be a coincidence.
  return writers.size > 1 && lines > 2 * writers.size;
}
