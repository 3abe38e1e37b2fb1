// Checks that a process does not take more snapshots than it has reasons for. Needless snapshots change no result, so no
// other check sees them. Only raftfold's own runs have this check.
//
// The log is divided into spans of as many entries as one compaction removes, and each span has an allowance.
import type { NodeEvent } from "../../../runtime/node/contract/raft_node.ts";
import type { Plan } from "../plan/plan.ts";

/** Compaction needs one snapshot in each span. A leader may need another when it stops keeping entries for a follower. */
const SNAPSHOTS_PER_SPAN = 2;

interface SnapshotBoundParts {
  readonly compaction: Plan["compaction"];
  /** How many snapshots the run has caused so far, by requests and by injected faults. */
  readonly causes: () => number;
  /** A node whose disk was filled compacts regardless of its limits. */
  readonly isDiskTight: () => boolean;
  readonly fail: (what: string) => void;
}

/** Resolves when the node has stopped. */
export async function boundSnapshots(events: AsyncIterable<NodeEvent>, parts: SnapshotBoundParts): Promise<void> {
  const spanEntries = parts.compaction.entries - parts.compaction.keep;
  let span = { from: -Infinity, made: 0, forPeers: 0 };
  let beyondAllowance = 0;
  for await (const event of events) {
    // A new member needs a snapshot that lists it.
    if (event.type === "SnapshotSent" || event.type === "MembershipChanged") span.forPeers++;
    if (event.type !== "SnapshotMade" || parts.isDiskTight()) continue;
    if (event.index >= span.from + spanEntries) span = { from: event.index, made: 0, forPeers: 0 };
    span.made++;
    if (span.made <= SNAPSHOTS_PER_SPAN + span.forPeers) continue;
    beyondAllowance++;
    if (beyondAllowance > parts.causes()) {
      parts.fail(`has made ${span.made} snapshots from index ${span.from} to ${event.index}`);
    }
  }
}
