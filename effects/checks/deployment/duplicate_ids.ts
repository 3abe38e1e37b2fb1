// Finds two processes that have run under one id at once. A join puts them one after the other, where they look like a restart
// with old data and a wrong clock.
import type { NodeId } from "../../../core/entry.ts";
import type { Node } from "../../../core/node.ts";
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

/** The processes of one node so far. */
interface Succession {
  /** The one that ends last by its own time. */
  readonly latest: DatedProcess;
  /** The last one in the order of the joined run. */
  readonly last: DatedProcess;
  /** Whether a process after `latest` has started without the data of the one before it. */
  readonly hasLostData: boolean;
}

/** `processes` are in the order of the joined run. */
export function findDuplicateId(processes: readonly DatedProcess[]): DuplicateId | null {
  const successions = new Map<NodeId, Succession>();
  const overlaps = processes.flatMap((next) => {
    const before = successions.get(next.node);
    // A join may put other processes between two that overlap, so any start between them can show the loss.
    const hasLostData = before !== undefined && (before.hasLostData || lacksDataOf(before.last, next));
    const isLatest = before === undefined || next.to > before.latest.to;
    successions.set(
      next.node,
      isLatest ? { latest: next, last: next, hasLostData: false } : { ...before, last: next, hasLostData },
    );
    if (before === undefined) return [];
    const previous = before.latest;
    // An empty process may stop at its first message, so it can overlap for a single instant.
    return previous.from < next.to && next.from < previous.to ? [{ previous, next, hasLostData }] : [];
  });
  // Tests that each begin at the same simulated date repeat the times of all nodes.
  if (new Set(overlaps.map(({ next }) => next.node)).size === successions.size) return null;
  // After a restart with a clock that was set back, the node has its data, and talks to its peers.
  const found = overlaps.find(({ hasLostData, next, previous }) =>
    hasLostData || next.hasHeardPeer !== previous.hasHeardPeer
  );
  if (found === undefined) return null;
  const { next, previous } = found;
  const [earlier, later] = previous.from <= next.from ? [previous, next] : [next, previous];
  return {
    node: next.node,
    from: later.from,
    to: Math.min(previous.to, next.to),
    lines: [later.line, earlier.endLine],
  };
}

function lacksDataOf({ end }: DatedProcess, { start }: DatedProcess): boolean {
  return start.term < end.term || start.log.lastIndex < end.stable;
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
