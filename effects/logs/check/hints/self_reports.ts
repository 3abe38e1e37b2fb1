// Finds what nodes report about themselves, such as lost data. These hints do not argue from a missing line.
import type { NodeId } from "../../../../core/entry.ts";
import type { LogEvent, LogGroup, Remark } from "../../events/log_event.ts";
import { campaignOf, leaderOf } from "./campaigns.ts";
import type { FoundHint } from "./hint_facts.ts";
import { Streak } from "./streak.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";
import type { Quote } from "../../events/notes.ts";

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
    [...leaders].flatMap(([node, leader]): readonly FoundHint[] => {
      const { kind, minCount } = FAILED_REPAIRS[type];
      const streak = failures[type].get(node);
      if (streak === undefined || streak.count < minCount) return [];
      return [{
        facts: { kind, leader, node, count: streak.count },
        quotes: [[streak.first, "the first failure"], [streak.last, "the last one"]],
      }];
    })
  );
}

export function findLostDataHints(group: LogGroup): readonly FoundHint[] {
  /** The line on which each node last showed a term in which it took part in an election or followed a leader. */
  const shown = new Map<NodeId, { readonly term: number; readonly line: number }>();
  const started = new Map<NodeId, number>();
  const emptied = new Map<NodeId, { readonly line: number; readonly quotes: readonly Quote[] }>();
  const confirmed = new Map<NodeId, readonly Quote[]>();
  for (const { happened, line, node } of group.events) {
    if (happened.kind === "remark" && happened.remark.type === "lostEntries" && !confirmed.has(node)) {
      const before = emptied.get(node)?.quotes ?? [[started.get(node) ?? 0, "it starts"]];
      confirmed.set(node, [...before, [line, "its log lacks entries that it acknowledged"]]);
    }
    if (happened.kind !== "status") continue;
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
  return [...confirmed].map(([node, quotes]) => ({ facts: { kind: "lost-data", node }, quotes }));
}
