// Turns the stretches of a recorder into what the join takes. The steps after a gap resemble those of another process.
import type { NodeId } from "../../../../core/entry.ts";
import type { Node } from "../../../../core/node.ts";
import { LazyList } from "../../../base/collections/lazy_list.ts";
import { type Excerpt, type ProcessLog, type ProcessLogs, stateOf } from "../process_log.ts";
import type { Events } from "../../events/log_event.ts";
import type { Stretch } from "./recorder_lines.ts";

/** `packed` are the events to which the rows refer. */
export function logsOfStretches(file: number, stretches: readonly Stretch[], packed: Events): ProcessLogs {
  const logs: ProcessLog[] = [];
  const unfolded: Events[] = [];
  for (const { firstRows, header, rows } of stretches.filter(({ firstRows }) => firstRows.size > 0)) {
    const starts = new Map<NodeId, Node>();
    for (const [id, row] of firstRows) {
      const start = stateOf(packed.get(row)) ?? header?.map(stateOf).find((state) => state?.id === id);
      if (start) starts.set(id, start);
    }
    if (header === null || starts.size < firstRows.size) {
      unfolded.push(packed.select(rows));
      continue;
    }
    const used = header.filter((event) => starts.get(event.node) === stateOf(event));
    const isResumed = header.some(({ happened }) => happened.kind === "state" && happened.isRepeated);
    // Every pass reads these events, and `LazyList.concat` would search for each.
    const { length } = used;
    const events = new LazyList(length + rows.length, (i) => i < length ? used[i] : packed.get(rows[i - length]));
    const implied = isResumed ? [] : header.filter(({ node }) => !starts.has(node));
    logs.push({ file, headerLine: header[0].line, starts, events, implied, seams: [], isResumed });
  }
  return { logs, excerpts: unfolded.map((events): Excerpt => ({ file, events, isContinuation: logs.length > 0 })) };
}
