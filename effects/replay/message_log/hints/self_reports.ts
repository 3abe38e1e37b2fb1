// Finds what nodes report about themselves, such as lost data. These hints do not argue from a missing line.
import type { NodeId } from "../../../../core/entry.ts";
import type { Hint, LogEvent, LogGroup, Remark } from "../log_event.ts";
import { campaignOf, leaderOf } from "./campaigns.ts";
import { hint, lostDataCause, nodesIn, type Quote } from "./hint.ts";

const COMPLAINTS: Partial<Record<Remark["type"], readonly [kind: string, text: string, cause: string]>> = {
  notVoter: [
    "not-a-voter",
    "hears from no leader, and does not campaign because it is not a voter",
    "This is normal for a non-voter, and for a node that is still joining. Otherwise the node was removed, or its " +
    "id or address differs from the one in its stored configuration, as when a container gets a new host name.",
  ],
  otherCluster: [
    "peer-refused",
    "and a peer ignore each other's messages because of a cluster ID mismatch",
    "They were bootstrapped as different clusters. Remove the odd member, wipe its data directory and add it again.",
  ],
  badCertificate: [
    "peer-refused",
    "and a peer fail their TLS handshake",
    "Check the expiry, the names and the CA of both peer certificates.",
  ],
  removed: [
    "peer-refused",
    "learns from a peer that it was removed from the cluster",
    "Stop it, or wipe its data directory and add it again as a new member.",
  ],
};

/** The complaints that are still valid at the end of the log, because no leader has appeared since. */
export function findComplaints(group: LogGroup): readonly Hint[] {
  const open = new Map<Remark["type"], LogEvent>();
  for (const event of group.events) {
    const { happened } = event;
    if ("remark" in happened) open.set(happened.remark.type, event);
    if (leaderOf(event) !== null) open.clear();
    if ("status" in happened && campaignOf(event)?.candidate === open.get("notVoter")?.node) open.delete("notVoter");
  }
  return [...open].flatMap(([type, { line, node }]) => {
    const [kind, text, cause = ""] = COMPLAINTS[type] ?? [];
    return kind === undefined ? [] : [hint(kind, `${nodesIn(group, node)} ${text}`, [[line, "it says so"]], cause)];
  });
}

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
    hint("lost-data", `${nodesIn(group, node)} lost its data`, quotes, lostDataCause(group))
  );
}
