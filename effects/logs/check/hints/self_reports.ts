// Finds hints in what nodes report about themselves in a server's default log (etcd, Consul and the like): that they
// are not voters, cannot repair a follower, or have lost their data. These hints do not argue from a missing line, so
// they apply to incomplete logs too.
import type { NodeId } from "../../../../core/entry.ts";
import type { LogEvent, LogGroup, NodeStatus, Remark } from "../../events/log_event.ts";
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

/** The nodes that have lost their data directory or acknowledged entries. */
export function findLostDataHints(group: LogGroup): readonly FoundHint[] {
  const finder = new LostDataFinder(group);
  for (const { happened, line, node } of group.events) {
    if (happened.kind === "remark" && happened.remark.type === "lostEntries") finder.takeAdmission(node, line);
    if (happened.kind === "status") finder.takeStatus(node, happened.status, line);
  }
  return [...finder.confirmed].map(([node, quotes]) => ({ facts: { kind: "lost-data", node }, quotes }));
}

class LostDataFinder {
  /** The proof for each node whose loss is certain. */
  readonly confirmed = new Map<NodeId, readonly Quote[]>();
  /** The latest term in which each node has led or followed a leader. */
  readonly #lastTerms = new Map<NodeId, { readonly term: number; readonly line: number }>();
  readonly #startLines = new Map<NodeId, number>();
  /** The nodes that have restarted empty. `activeLine` shows the term that they had before. */
  readonly #emptied = new Map<NodeId, { readonly activeLine: number; readonly quotes: readonly Quote[] }>();

  constructor(readonly group: LogGroup) {}

  /** The node itself says that entries are missing from its log. */
  takeAdmission(node: NodeId, line: number): void {
    if (this.confirmed.has(node)) return;
    const before = this.#emptied.get(node)?.quotes ?? [[this.#startLines.get(node) ?? 0, "it starts"]];
    this.confirmed.set(node, [...before, [line, "its log lacks entries that it acknowledged"]]);
  }

  takeStatus(node: NodeId, { isStart, last, leader, role, term = 0 }: NodeStatus, line: number): void {
    if (isStart) this.#startLines.set(node, line);
    const earlier = this.#lastTerms.get(node);
    const startsEmpty = isStart && last?.index === 0 && term === 0;
    if (startsEmpty && earlier !== undefined) {
      const quotes: Quote[] = [
        [earlier.line, `it is in term ${earlier.term}`],
        [line, "it restarts with an empty log"],
      ];
      this.#emptied.set(node, { activeLine: earlier.line, quotes });
      this.#lastTerms.delete(node);
    } else if (term > 0 && (leader || role === "leader")) {
      this.#lastTerms.set(node, { term, line });
    }
    if (leader && leader !== node) this.#checkRejoin(node, leader, line);
  }

  /** An empty restart is harmless if the whole cluster was created again. It was not if the leader has kept running. */
  #checkRejoin(node: NodeId, leader: NodeId, line: number): void {
    const emptied = this.#emptied.get(node);
    if (emptied === undefined || this.confirmed.has(node) || this.#emptied.has(leader)) return;
    const leaderHasSurvived = (this.#startLines.get(leader) ?? Infinity) < emptied.activeLine;
    if (!leaderHasSurvived) return;
    this.confirmed.set(node, [...emptied.quotes, [line, `it rejoins under leader ${this.group.nameOf(leader)}`]]);
  }
}
