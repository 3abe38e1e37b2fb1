// Finds hints in what nodes report about themselves in a server's default log (etcd, Consul and the like): that they
// cannot take part in the cluster, or cannot repair a follower. The reader has turned each such line into a `Remark`.
// These hints do not argue from a missing line, so they apply to incomplete logs too.
import type { NodeId } from "../../../../core/entry.ts";
import type { LogEvent, LogGroup, Remark } from "../../events/log_event.ts";
import { campaignOf, leaderOf } from "./campaigns.ts";
import type { FoundHint } from "./hint_facts.ts";
import { Streak } from "./streak.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";

type Complaint = "not-a-voter" | "other-cluster" | "bad-certificate" | "removed";

const COMPLAINTS: Partial<Record<Remark["type"], Complaint>> = {
  notVoter: "not-a-voter",
  otherCluster: "other-cluster",
  badCertificate: "bad-certificate",
  removed: "removed",
};

/** The complaints that are still valid at the end of the log, because no leader has appeared since. */
export function findComplaints(group: LogGroup): readonly FoundHint[] {
  const open = new Map<Remark["type"], LogEvent>();
  for (const event of group.events) {
    const { happened } = event;
    if (happened.kind === "remark") open.set(happened.remark.type, event);
    if (leaderOf(event) !== null) open.clear();
    // A node that campaigns has become a voter.
    if (happened.kind === "status" && campaignOf(event)?.candidate === open.get("notVoter")?.node) {
      open.delete("notVoter");
    }
  }
  return [...open].flatMap(([type, { line, node }]): readonly FoundHint[] => {
    const kind = COMPLAINTS[type];
    return kind === undefined ? [] : [{ facts: { kind, node }, quotes: [[line, "it says so"]] }];
  });
}

/** A leader goes back one entry for each rejection, so an ordinary conflict already causes several. */
const FAILED_REPAIRS = {
  rejectedAppend: { kind: "rejections-reported", minCount: 100 },
  failedSnapshot: { kind: "snapshots-failed", minCount: 5 },
} as const;

/** The followers that a leader keeps failing to bring up to date, by its own account, until the log ends. */
export function findFailedRepairs({ events }: LogGroup): readonly FoundHint[] {
  const failures = { rejectedAppend: new Map<NodeId, Streak>(), failedSnapshot: new Map<NodeId, Streak>() };
  /** The leader that has reported the latest failure of each peer. */
  const leaders = new Map<NodeId, NodeId>();
  for (const { happened, line, node } of events) {
    if (happened.kind !== "remark") continue;
    const { remark } = happened;
    if (remark.type === "reachable") {
      for (const streaks of Object.values(failures)) streaks.delete(remark.peer);
    } else if (remark.type === "rejectedAppend" || remark.type === "failedSnapshot") {
      entryOf(failures[remark.type], remark.peer, () => new Streak()).add(line);
      leaders.set(remark.peer, node);
    }
  }
  return (["failedSnapshot", "rejectedAppend"] as const).flatMap((type) =>
    [...leaders].flatMap(([node, leader]) => repairHint(type, leader, node, failures[type].get(node)) ?? [])
  );
}

function repairHint(
  type: keyof typeof FAILED_REPAIRS,
  leader: NodeId,
  node: NodeId,
  failures: Streak | undefined,
): FoundHint | null {
  const { kind, minCount } = FAILED_REPAIRS[type];
  if (failures === undefined || failures.count < minCount) return null;
  return {
    facts: { kind, leader, node, count: failures.count },
    quotes: [[failures.first, "the first failure"], [failures.last, "the last one"]],
  };
}
