// Finds members that come back without the state that they had persisted.
import type { NodeId } from "../../../../core/entry.ts";
import type { Hint, LogGroup } from "../log_event.ts";
import { hint, LOST_DATA_CAUSE, nodesIn, type Quote } from "./hint.ts";

export function findLostDataHints(group: LogGroup): readonly Hint[] {
  /** The line on which each node last showed a term in which it took part in an election or followed a leader. */
  const shown = new Map<NodeId, { readonly term: number; readonly line: number }>();
  const started = new Map<NodeId, number>();
  const emptied = new Map<NodeId, { readonly line: number; readonly quotes: readonly Quote[] }>();
  const confirmed = new Map<NodeId, readonly Quote[]>();
  for (const { happened, line, node } of group.events) {
    if ("remark" in happened && happened.remark.type === "lostEntries" && !confirmed.has(node)) {
      const before = emptied.get(node)?.quotes ?? [[started.get(node) ?? 0, "it starts"]];
      confirmed.set(node, [...before, [line, "its log lacks entries that it acknowledged"]]);
    }
    if (!("status" in happened)) continue;
    const { isStart, last, leader, role, term = 0 } = happened.status;
    const earlier = shown.get(node);
    if (isStart) started.set(node, line);
    if (isStart && last?.index === 0 && term === 0 && earlier !== undefined) {
      const quotes: Quote[] = [[earlier.line, `it is in term ${earlier.term}`], [
        line,
        "it restarts with an empty log",
      ]];
      emptied.set(node, { line, quotes });
      shown.delete(node);
    } else if (term > 0 && (leader || role === "leader")) {
      shown.set(node, { term, line });
    }
    // A cluster that is created again under the same ids starts from low terms. One that survived does not.
    const wiped = emptied.get(node);
    if (wiped === undefined || !leader || leader === node || confirmed.has(node)) continue;
    if ((started.get(leader) ?? Infinity) < wiped.quotes[0][0] && !emptied.has(leader)) {
      confirmed.set(node, [...wiped.quotes, [line, `it rejoins under leader ${group.nameOf(leader)}`]]);
    }
  }
  return [...confirmed].map(([node, quotes]) =>
    hint("lost-data", `${nodesIn(group, node)} lost its data`, quotes, LOST_DATA_CAUSE)
  );
}
