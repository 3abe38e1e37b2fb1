// Finds two processes that have run under one id at once. A join puts them one after the other, where they look like a restart
// with old data and a wrong clock.
import type { NodeId } from "../../../../core/entry.ts";
import type { Node } from "../../../../core/node.ts";
import { type Cause, diagnose, type Diagnosis } from "../diagnosis.ts";

/** The steps of one node between two starts. Times are in Unix milliseconds. */
export interface DatedProcess {
  readonly node: NodeId;
  readonly start: Node;
  readonly line: number;
  readonly from: number;
  to: number;
  end: Node;
  endLine: number;
  hasHeardPeer: boolean;
}

/** @ignore */
export interface DuplicateId {
  readonly node: NodeId;
  /** When both processes ran. */
  readonly from: number;
  readonly to: number;
  /** The first step of the later process, and the last step of the other. */
  readonly lines: readonly [number, number];
}

/** `processes` are in the order of the joined run. */
export function findDuplicateId(processes: readonly DatedProcess[]): DuplicateId | null {
  /** Of each node's processes so far, the one that ends last. */
  const latest = new Map<NodeId, DatedProcess>();
  const overlaps = processes.flatMap((next) => {
    const previous = latest.get(next.node);
    if (previous === undefined || next.to > previous.to) latest.set(next.node, next);
    if (previous === undefined) return [];
    const [from, to] = [Math.max(previous.from, next.from), Math.min(previous.to, next.to)];
    return to > from ? [{ previous, next, from, to }] : [];
  });
  // Tests that each begin at the same simulated date repeat the times of all nodes.
  if (new Set(overlaps.map(({ next }) => next.node)).size === latest.size) return null;
  // After a restart with a clock that was set back, the node has its data, and talks to its peers.
  const found = overlaps.find(({ next, previous }) =>
    next.start.term < previous.end.term || next.start.log.lastIndex < previous.end.stable ||
    next.hasHeardPeer !== previous.hasHeardPeer
  );
  if (found === undefined) return null;
  const { from, next, previous, to } = found;
  const [earlier, later] = previous.from <= next.from ? [previous, next] : [next, previous];
  return { node: next.node, from, to, lines: [later.line, earlier.endLine] };
}

/** What was observed, as a clause. */
export function describeDuplicateId({ from, node, to }: DuplicateId): string {
  const [first, last] = [from, to].map((at) => new Date(at).toISOString());
  return `by their own times, two processes ran as node ${node} at once, from ${first} to ${last}`;
}

const CAUSES: readonly Cause<null>[] = [
  {
    id: "duplicate-id",
    when: () => "possible",
    text:
      "Two processes were started with one `id`, as after a machine or its storage was cloned. They can vote twice " +
      "in a term. Stop the copy, and give a new node its own id and an empty storage.",
  },
  {
    id: "clock-set-back",
    when: () => "possible",
    text: "The node restarted with a clock that was set back, and without some of its data or its peers.",
  },
];

export const DUPLICATE_ID_DIAGNOSIS: Diagnosis = diagnose(CAUSES, null);
