// Converts the lines of one recorder into the `ProcessLogs` that `join/` merges with those of other recorders.
//
// The lines come as stretches of consecutive numbers. A stretch that begins with its nodes' states can be replayed, and
// becomes a `ProcessLog`, as if each gap had started another process. A stretch without those states becomes an
// `Excerpt`, which is checked only for the rules that need no state.
import type { NodeId } from "../../../../core/entry.ts";
import type { Node } from "../../../../core/node.ts";
import { LazyList } from "../../../base/collections/lazy_list.ts";
import { type Excerpt, type ProcessLog, type ProcessLogs, stateOf } from "../process_log.ts";
import type { Events } from "../../events/log_event.ts";
import type { Stretch } from "./stretches.ts";

/** `packed` are the events to which the rows of the stretches refer. */
export function logsOfStretches(file: number, stretches: readonly Stretch[], packed: Events): ProcessLogs {
  const logs: ProcessLog[] = [];
  const stateless: Events[] = [];
  for (const stretch of stretches) {
    if (stretch.firstRows.size === 0) continue;
    const log = toProcessLog(file, stretch, packed);
    if (log === null) stateless.push(packed.select(stretch.rows));
    else logs.push(log);
  }
  return { logs, excerpts: stateless.map((events): Excerpt => ({ file, events, isContinuation: logs.length > 0 })) };
}

/** Returns null unless the first state of each of the stretch's nodes is known. */
function toProcessLog(file: number, { firstRows, header, rows }: Stretch, packed: Events): ProcessLog | null {
  if (header === null) return null;
  const starts = new Map<NodeId, Node>();
  for (const [id, row] of firstRows) {
    // A node's own state line takes precedence over the header.
    const start = stateOf(packed.get(row)) ?? header.map(stateOf).find((state) => state?.id === id);
    if (!start) return null;
    starts.set(id, start);
  }

  const headerStates = header.filter((event) => starts.get(event.node) === stateOf(event));
  // This is `LazyList.concat` without its search for each event, because every later pass reads them all.
  const offset = headerStates.length;
  const events = new LazyList(offset + rows.length, (i) => i < offset ? headerStates[i] : packed.get(rows[i - offset]));

  const isResumed = header.some(({ happened }) => happened.kind === "state" && happened.isRepeated);
  const implied = isResumed ? [] : header.filter(({ node }) => !starts.has(node));
  return { file, headerLine: header[0].line, starts, events, implied, seams: [], isResumed };
}
