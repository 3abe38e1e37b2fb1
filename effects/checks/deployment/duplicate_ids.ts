// Finds two processes that have run under one node id at the same time, as after a machine was cloned.
//
// Joining their logs puts them one after the other, where they look like a restart with old data and a wrong clock. So
// this looks for processes of one node whose times overlap. A clock that was set back causes an overlap too, but then
// the node keeps its data and its peers.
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
  const overlaps = findOverlaps(processes);
  // Tests that each begin at the same simulated date repeat the times of all nodes.
  const nodeCount = new Set(processes.map(({ node }) => node)).size;
  if (new Set(overlaps.map(({ next }) => next.node)).size === nodeCount) return null;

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

/** Two processes of one node whose times overlap. */
interface Overlap {
  readonly previous: DatedProcess;
  readonly next: DatedProcess;
  readonly hasLostData: boolean;
}

function findOverlaps(processes: readonly DatedProcess[]): readonly Overlap[] {
  const successions = new Map<NodeId, Succession>();
  const overlaps: Overlap[] = [];
  for (const next of processes) {
    const known = successions.get(next.node);
    let succession: Succession = { latest: next, last: next, hasLostData: false };
    if (known !== undefined) {
      const previous = known.latest;
      // A join may put other processes between two that overlap, so any start between them can show the loss.
      const hasLostData = known.hasLostData || lacksDataOf(known.last, next);
      // An empty process may stop at its first message, so it can overlap for a single instant.
      if (previous.from < next.to && next.from < previous.to) overlaps.push({ previous, next, hasLostData });
      const endsLater = next.to > previous.to;
      if (!endsLater) succession = { latest: previous, last: next, hasLostData };
    }
    successions.set(next.node, succession);
  }
  return overlaps;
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
