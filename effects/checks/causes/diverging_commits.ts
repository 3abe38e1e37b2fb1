// Finds the bugs that may explain why two nodes commit or apply different entries at one index.
//
// The violation comes with a `divergence`, which says what the messages show about that index: for example, that a node
// never accepted the leader's entry, or did not replace its own. Each kind of divergence has its own suspects.
import type { EntryId, NodeId } from "../../../core/entry.ts";
import { orElse, type Suspect, suspect, suspectAt } from "./bugs.ts";
import { causesOfCommit, commitOf } from "./counting_replicas.ts";
import { highest, type History, until } from "./history.ts";
import { endOf, hasRealTerm, isFromLeader, isRefusal, ofType, type Transit } from "./transit.ts";
import { type Inquiry, restartSuspects } from "./inquiry.ts";
import { causesOfKeptEntry, offsetSuspect } from "./lost_entries.ts";

type DivergenceInquiry = Inquiry<"applied-differ" | "commits-differ">;
type DivergenceOf<K> = Extract<DivergenceInquiry["facts"]["divergence"], { readonly kind: K }>;

export function causesOfDivergence(inquiry: DivergenceInquiry): readonly Suspect[] {
  const { divergence, index, node, other } = inquiry.facts;
  if (divergence === undefined) return causesOfOverwrite();
  switch (divergence.kind) {
    case "changedOwn":
      return causesOfChangedEntry(inquiry);
    case "neverAccepted":
      return causesOfUnacceptedEntry(inquiry, divergence);
    case "notReplaced":
      return causesOfUnreplacedEntry(inquiry, divergence);
    case "sameEntry":
      return causesOfMisreadEntry(inquiry);
    case "differentEntries":
    case "unknown": {
      const early = [other, node].flatMap((id) => causesOfEarlyCommit(inquiry, id, index));
      const unannounced = suspect("uncommitted-entry-applied", true);
      if (divergence.kind !== "differentEntries") return orElse(early, unannounced, ...causesOfMisreadEntry(inquiry));
      return divergence.areCommitted ? orElse(early, ...causesOfOverwrite()) : orElse(early, unannounced);
    }
  }
}

/** When `culprit`, one of the two nodes, applied the index. `Infinity` if the history does not show it. */
function timeOfApply({ facts, history, line }: DivergenceInquiry, culprit: NodeId): number {
  const applies = history.eventsOf("apply", culprit);
  return applies.find((event) => culprit === facts.node ? event.line === line : event.index === facts.index)?.at ??
    Infinity;
}

/** One node has applied two different commands at the index. */
function causesOfChangedEntry(inquiry: DivergenceInquiry): readonly Suspect[] {
  const { facts: { index, node }, history } = inquiry;
  const by = timeOfApply(inquiry, node);
  const earlier = history.eventsOf("apply", node, until(by - 1)).findLast((event) => event.index === index);
  const restart = restartSuspects("log-not-persisted", history, node, { after: earlier?.at ?? -Infinity, by });
  return orElse([restart.known], restart.hidden, suspect("applied-entry-replaced", true));
}

/** A follower has committed the index without accepting the leader's entry there. */
function causesOfUnacceptedEntry(
  inquiry: DivergenceInquiry,
  { coversIndex, line, node }: DivergenceOf<"neverAccepted">,
): readonly Suspect[] {
  const { facts: { index }, history } = inquiry;
  const snapshot = ofType(history.receivedBy(node, until(timeOfApply(inquiry, node))), "InstallSnapshot").at(-1);
  const keptBySnapshot = suspectAt("snapshot-keeps-conflict", snapshot, `node ${node} gets a snapshot`);
  const request = history.messageAt(line);
  if (request?.message.type === "InstallSnapshot") return [keptBySnapshot];
  if (request?.message.type === "Heartbeat") return causesOfHeartbeatCommit(history, request, index);

  // Undefined if the log does not show the reply.
  const isAccepted = history.replyTo(request)?.isPositive;
  const mayHaveMatched = coversIndex && isAccepted !== false;
  const suspects = [
    suspect("consistency-check-missing", mayHaveMatched),
    suspect("commit-beyond-verified", !coversIndex || isAccepted !== true),
  ];
  return mayHaveMatched ? [keptBySnapshot, ...suspects] : suspects;
}

/** A follower was sent the right entry, but has applied an older one in its place. */
function causesOfUnreplacedEntry(
  inquiry: DivergenceInquiry,
  { isOldEntryShown, node, term }: DivergenceOf<"notReplaced">,
): readonly Suspect[] {
  const { facts: { index }, history } = inquiry;
  const appliedAt = timeOfApply(inquiry, node);
  const appends = ofType(history.receivedBy(node), "Append");
  const isEntry = (id: EntryId): boolean => id.index === index && id.term === term;
  const withEntry = appends.filter(({ message }) => message.entries.some(isEntry));

  // If one append has both the entry and its commit, the node may have committed before it stored the entry.
  const comesWithCommit = withEntry.every(({ at, message }) => at > appliedAt || message.commit >= index);
  // A node that later accepts an append after the entry has stored it by then.
  const nextAppend = appends.find(({ at, message }) => at > appliedAt && isEntry(message.prev));
  const isStoredLater = history.replyTo(nextAppend)?.isPositive;
  const earlyCommit = suspect("commit-beyond-verified", comesWithCommit && isStoredLater !== false);
  if (comesWithCommit && isStoredLater === true) return [earlyCommit];

  // A handler that applies entries prints them before its own line.
  const storedBy = Math.max(appliedAt, withEntry.at(0)?.at ?? appliedAt);
  const suspects = [...causesOfKeptEntry(history, node, { index, term }, storedBy), earlyCommit];
  return isOldEntryShown ? suspects : [...suspects, suspect("wrong-apply-index", true)];
}

/** Both nodes may hold the same entry, and one of them reads or prints another. */
function causesOfMisreadEntry(
  { facts: { node, other }, history, isDriven, line }: DivergenceInquiry,
): readonly Suspect[] {
  const by = history.timeOf(node, line) ?? Infinity;
  return [
    offsetSuspect(history, node, by),
    offsetSuspect(history, other, by),
    suspect("wrong-apply-index", true),
    suspect("command-text-differs", !isDriven),
  ];
}

/** A heartbeat may commit what its receiver has acknowledged, so the acknowledgement may be the wrong step. */
function causesOfHeartbeatCommit(history: History, heartbeat: Transit, index: number): readonly Suspect[] {
  const { from: leader, term, to: node } = heartbeat.message;
  const acks = ofType(history.receivedBy(leader, until(heartbeat.sentBy)), "AppendResponse")
    .filter(({ message }) => message.from === node && !isRefusal(message) && message.index >= index);
  const ack = acks.find(({ message }) => message.term === term);
  if (ack === undefined) {
    return [
      suspect("heartbeat-commit-beyond-match", true),
      suspectAt("match-index-not-reset", acks.at(-1), `node ${node} acknowledges that index in an earlier term`),
    ];
  }
  const request = ack.trigger?.message;
  if (request?.type === "InstallSnapshot" && request.snapshot.index >= ack.message.index) {
    return [suspectAt("snapshot-keeps-conflict", ack.trigger, `node ${node} gets a snapshot`)];
  }
  const isMatched = request?.type === "Append" && endOf(request).index >= ack.message.index;
  const note = `node ${node} acknowledges up to index ${ack.message.index}`;
  return [suspectAt(isMatched ? "consistency-check-missing" : "ack-of-own-length", ack, note)];
}

/**
 * The ways in which a committed entry can be overwritten. A log that is partial, or not checked by the rules for
 * majorities, cannot tell them apart.
 */
export function causesOfOverwrite(): readonly Suspect[] {
  return (["older-term-committed", "committed-without-majority", "elected-without-entry"] as const)
    .map((id) => suspect(id, true));
}

/** A leader that is deposed at once may apply an entry without ever announcing its commit. */
function causesOfEarlyCommit(inquiry: Inquiry, node: NodeId, index: number): readonly Suspect[] {
  const { history, quorum } = inquiry;
  const applied = history.eventsOf("apply", node).find((event) => event.index >= index);
  if (applied === undefined || quorum === null || !history.knows.hasAllDeliveries) return [];
  const life = history.lifeUntil(node, applied.at);
  const sent = history.sentBy(node).filter(({ sentBy }) => sentBy > life.after && sentBy <= life.by);
  const known = [...history.receivedBy(node, life), ...sent].filter(({ message }) => hasRealTerm(message));
  const term = highest(known.map(({ message }) => message.term));
  if (!sent.some(({ message }) => message.term === term && isFromLeader(message))) return [];

  const isReplicated = commitOf(history, { node, term, commit: index }).holders.size + 1 >= quorum;
  if (!isReplicated) return causesOfCommit(inquiry, { node, term, commit: index, quorum });

  // A majority holds the entry. It is committed only if a majority also holds an entry of the leader's own term.
  const acks = ofType(history.receivedBy(node, life), "AppendResponse")
    .filter(({ message }) => message.term === term && !isRefusal(message));
  const ownEntries = ofType(sent, "Append").flatMap(({ message }) =>
    message.entries.find((entry) => entry.term === term) ?? []
  );
  const firstOwn = ownEntries.reduce((min, entry) => Math.min(min, entry.index), Infinity);
  const holders = new Set(acks.flatMap(({ message }) => message.index >= firstOwn ? message.from : []));
  return [suspect("older-term-committed", holders.size + 1 < quorum)];
}
