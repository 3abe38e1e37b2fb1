// Groups processes by the file that they wrote to, for `file_parts.ts`. Two files of one node count as one if the node
// has only restarted between them, in a cluster that kept running. An `Outline` summarizes the log of one process.
import type { NodeId } from "../../../core/entry.ts";
import { groupBy } from "../../base/group_by.ts";
import { DisjointSets } from "../../base/collections/disjoint_sets.ts";
import { pushTo } from "../../base/collections/push_to.ts";
import type { Outline } from "./outline.ts";
import { groupOf } from "../parse/process_log.ts";
import { MIN_UNIX_MS } from "../events/log_event.ts";
import { inTimeOrder, type Process, processesOf } from "./process_times.ts";

/**
 * Groups the processes by their files. A log may be rotated just when its node restarts, so that no recorder is in both
 * files. They still count as one if the dates order all processes of that node, and one of its peers has kept running.
 */
export function byFiles(outlines: readonly Outline[]): readonly (readonly Outline[])[] {
  const files = new DisjointSets([...groupBy(outlines, ({ log }) => groupOf(log)).values()]);
  const dated = datedProcessesByNode(outlines);
  for (const [id, processes] of dated) {
    for (let i = 1; i < processes.length; i++) {
      const before = processes[i - 1].lives[0].outline;
      const after = processes[i].lives[0].outline;
      if (files.of(before) === files.of(after)) continue;
      if (hasPeerKeptRunning(id, processes[i - 1], processes[i], dated)) files.unite(before, after);
    }
  }
  return files.all;
}

/** Whether another voter ran all the time between two consecutive processes of node `id`. */
function hasPeerKeptRunning(
  id: NodeId,
  previous: Process,
  next: Process,
  dated: ReadonlyMap<NodeId, readonly Process[]>,
): boolean {
  const peers = previous.lives[0].end.configuration.voters.filter((voter) => voter !== id);
  return peers.flatMap((peer) => dated.get(peer) ?? []).some(({ end, start }) =>
    start < previous.end && end > next.start
  );
}

/** The numbered processes that have dates, oldest first, of each node whose processes do not overlap in time. */
function datedProcessesByNode(outlines: readonly Outline[]): ReadonlyMap<NodeId, readonly Process[]> {
  const lives = outlines.flatMap(({ lives, log }) => log.recorder === undefined ? [] : [...lives.values()]);
  const dated = new Map<NodeId, Process[]>();
  for (const [id, own] of groupBy(lives, ({ start }) => start.id)) {
    for (const process of inTimeOrder(processesOf(own)) ?? []) {
      if (process.start >= MIN_UNIX_MS) pushTo(dated, id, process);
    }
  }
  return dated;
}
