// Why two logs differ where they must agree, or two nodes commit or apply different entries.
import type { Entry, NodeId } from "../../../core/entry.ts";
import { digestOf } from "../safety/evidence.ts";
import { orElse, type Suspect, suspect, suspectAt, unless } from "./bugs.ts";
import { causesOfCommit, commitOf } from "./counting_replicas.ts";
import {
  endOf,
  hasRealTerm,
  highest,
  type History,
  isFromLeader,
  isRefusal,
  ofType,
  type Transit,
  until,
} from "./history.ts";
import { type Inquiry, restartSuspects } from "./inquiry.ts";
import { causesOfKeptEntry, offsetSuspect } from "./lost_entries.ts";

export function causesOfFalseAck({ facts, history, line }: Inquiry<"false-ack">): readonly Suspect[] {
  const { index, leader, missing, node, term } = facts;
  const ack = history.messageAt(line, node);
  const appends = ofType(history.receivedBy(node, until(ack?.sentBy ?? Infinity)), "Append")
    .filter(({ message }) => message.from === leader && message.term === term);
  const request = appends.find((one) => one === ack?.trigger) ??
    appends.findLast(({ message }) => endOf(message).index === index);
  if (ack?.trigger?.message.type === "InstallSnapshot" && endOf(ack.trigger.message).index < index) {
    return [
      suspectAt("snapshot-keeps-conflict", ack.trigger, `node ${node} gets a snapshot`),
      suspect("ack-of-own-length", true),
    ];
  }
  if (request === undefined || endOf(request.message).index < missing.index) {
    return [suspect("ack-of-own-length", true)];
  }
  const { prev } = request.message;
  return [
    suspect("wrong-entries-sent", prev.index === missing.index && prev.term !== missing.term),
    suspect("consistency-check-missing", true),
    ...ofType(history.receivedBy(node, until(request.at)), "InstallSnapshot").slice(-1).map((snapshot) =>
      suspectAt("snapshot-keeps-conflict", snapshot, `node ${node} gets a snapshot`)
    ),
    offsetSuspect(history, node, request.at),
  ];
}

export function causesOfMisorderedEntries(inquiry: Inquiry<"entries-out-of-order">): readonly Suspect[] {
  const { facts: { indexes: [first, second], node }, history, line } = inquiry;
  const append = history.messageAt(line, node)?.message;
  const { entries, prev } = append?.type === "Append" ? append : { entries: [], prev: { index: 0 } };
  // A shared loop variable turns every entry into the last one.
  const isAliased = first === second && entries.every(({ index }) => index === prev.index + entries.length);
  const copies = ofType(history.receivedBy(node), "Append")
    .filter(({ message }) => message.entries.some(({ index }) => index === second));
  return [
    suspect("entries-aliased", isAliased),
    suspect("entries-stored-twice", copies.length > 1 || (first !== second && !history.knows.hasAllDeliveries)),
    suspect("entry-sent-twice", !isAliased),
  ];
}

export function causesOfDifferentEntries(inquiry: Inquiry<"entries-differ">): readonly Suspect[] {
  const { evidence, facts: { entry, node, previousTerms }, history, isDriven, line, violations } = inquiry;
  const hasRival = violations.some(({ facts }) => facts.kind === "two-leaders" && facts.term === entry.term);
  if (hasRival) return [suspect("earlier-violation", true)];
  const first = history.messageAt(evidence.at(0)?.line);
  const second = history.messageAt(line, node);
  const by = Math.max(first?.sentBy ?? -Infinity, second?.sentBy ?? Infinity);
  const misplaced = [
    suspect("wrong-entries-sent", true),
    offsetSuspect(history, node, by),
    suspect("entries-aliased", !isDriven && previousTerms === null),
  ];
  if (first !== undefined && first.message.from === node && first.message.term === second?.message.term) {
    // One leader has sent both, so either its log has changed, or it reads its log wrongly.
    const { term } = first.message;
    const after = Math.max(Math.min(first.sentAfter, second.sentAfter), history.campaignOf(node, term).after);
    const span = { after, by };
    const leading = { after: Math.max(after, history.firstAsLeader(node, term)?.sentBy ?? by), by };
    const restart = restartSuspects("term-not-persisted", history, node, span);
    const compaction = history.eventsOf("compaction", node, span).findLast(({ index }) => index < entry.index);
    const obeyed = ofType(history.receivedBy(node, leading), "Append").find((one) => history.replyTo(one)?.isPositive);
    const changes = [
      restart.known,
      suspectAt("compaction-drops-entries", compaction, `node ${node} compacts its log`),
      suspectAt("old-request-accepted", obeyed, `node ${node} accepts an append after it has begun to lead`),
    ];
    return [...orElse(changes, ...misplaced), restart.hidden];
  }
  const copies = ofType(history.receivedBy(node, until(by)), "Append")
    .filter(({ message }) => message.entries.some(({ index, term }) => index <= entry.index && term <= entry.term));
  const [expected = 0, actual = 0] = previousTerms ?? [];
  const previous = { index: entry.index - 1, term: expected };
  const kept = actual !== expected && mayHaveHeld(history, node, previous.index, actual, by)
    ? causesOfKeptEntry(history, node, previous, by)
    : [];
  return [
    ...kept,
    // In a complete log, another rule reports the acknowledgement of an entry that was never received.
    suspect("consistency-check-missing", !history.knows.hasAllDeliveries),
    ...unless(kept, suspect("entries-stored-twice", copies.length > 1), ...misplaced),
  ];
}

/** Whether the node has received or written an entry of `term` at `index`. */
function mayHaveHeld(history: History, node: NodeId, index: number, term: number, by: number): boolean {
  return !history.knows.hasAllDeliveries || history.firstAsLeader(node, term) !== undefined ||
    ofType(history.receivedBy(node, until(by)), "Append")
      .some(({ message }) => message.entries.some((one) => one.index === index && one.term === term));
}

/** Each command of `fuzz` is unique, so no correct append has one twice. Empty entries differ in their terms. */
export function causesOfRepeatedEntry({ history, isDriven }: Inquiry): readonly Suspect[] {
  const appends = ofType(isDriven ? history.all : [], "Append");
  const keyOf = ({ data, term }: Entry): string => `${term} ${digestOf(data)}`;
  const countOf = (entries: readonly Entry[]): number => new Set(entries.map(keyOf)).size;
  const firsts = appends.flatMap(({ message }) => message.entries.slice(0, 1));
  // Otherwise the log may give every entry the same data, or none.
  if (countOf(firsts) <= new Set(firsts.map(({ term }) => term)).size) return [];
  const append = appends.find(({ message: { entries } }) => {
    const commands = entries.filter(({ data }) => data.length > 0);
    return countOf(commands) < commands.length;
  });
  if (append === undefined) return [];
  // A shared loop variable makes all entries of every append equal.
  if (appends.every(({ message }) => countOf(message.entries) <= 1)) {
    const isAlwaysTwice = appends.every(({ message }) => message.entries.length !== 1);
    const id = isAlwaysTwice ? "entry-sent-twice" : "entries-aliased";
    return [suspectAt(id, append, "all entries of this append have the same command")];
  }
  // A node that has received these entries may hold them twice, which its own causes cover.
  const isOwn = append.message.entries.every(({ term }) => term === append.message.term);
  return [suspectAt("entry-sent-twice", isOwn ? append : undefined, "this append has one command twice")];
}

export function causesOfDivergence(inquiry: Inquiry<"applied-differ" | "commits-differ">): readonly Suspect[] {
  const { facts: { divergence, index, node, other }, history, isDriven, line } = inquiry;
  if (divergence === undefined) return causesOfOverwrite();
  const culprit = "node" in divergence ? divergence.node : node;
  const applied = history.eventsOf("apply", culprit).find((one) =>
    culprit === node ? one.line === line : one.index === index
  );
  const by = applied?.at ?? Infinity;
  const misplaced = [
    ...[node, other].map((id) => offsetSuspect(history, id, history.timeOf(node, line) ?? Infinity)),
    suspect("wrong-apply-index", true),
    suspect("command-text-differs", !isDriven),
  ];
  const snapshot = ofType(history.receivedBy(culprit, until(by)), "InstallSnapshot").at(-1);
  const keptBySnapshot = suspectAt("snapshot-keeps-conflict", snapshot, `node ${culprit} gets a snapshot`);
  switch (divergence.kind) {
    case "changedOwn": {
      const earlier = history.eventsOf("apply", node, until(by - 1)).findLast((one) => one.index === index);
      const restart = restartSuspects("log-not-persisted", history, node, { after: earlier?.at ?? -Infinity, by });
      return orElse([restart.known], restart.hidden, suspect("applied-entry-replaced", true));
    }
    case "neverAccepted": {
      const request = history.messageAt(divergence.line);
      const isAccepted = history.replyTo(request)?.isPositive;
      if (request?.message.type === "InstallSnapshot") return [keptBySnapshot];
      if (request?.message.type === "Heartbeat") return causesOfHeartbeatCommit(history, request, index);
      const isChecked = divergence.coversIndex && isAccepted !== false;
      return [
        ...isChecked ? [keptBySnapshot] : [],
        suspect("consistency-check-missing", isChecked),
        suspect("commit-beyond-verified", !divergence.coversIndex || isAccepted !== true),
      ];
    }
    case "notReplaced": {
      const appends = ofType(history.receivedBy(culprit), "Append");
      const carriesEntry = appends.filter(({ message }) =>
        message.entries.some((one) => one.index === index && one.term === divergence.term)
      );
      // If one append has both the entry and its commit, the node may have committed before it stored the entry.
      const isAtOnce = carriesEntry.every(({ at, message }) => at > by || message.commit >= index);
      const probes = appends.filter(({ at, message: { prev } }) =>
        at > by && prev.index === index && prev.term === divergence.term
      ).map((one) => history.replyTo(one)?.isPositive);
      const early = suspect("commit-beyond-verified", isAtOnce && probes.at(0) !== false);
      // A node that later accepts an append after the entry has stored it by then.
      if (probes.at(0) === true && isAtOnce) return [early];
      // A handler that applies entries prints them before its own line.
      const storedBy = Math.max(by, carriesEntry.at(0)?.at ?? by);
      const kept = causesOfKeptEntry(history, culprit, { index, term: divergence.term }, storedBy);
      return [...kept, early, ...divergence.isOldEntryShown ? [] : [suspect("wrong-apply-index", true)]];
    }
    case "sameEntry":
      return misplaced;
    case "differentEntries":
    case "unknown": {
      const early = [other, node].flatMap((id) => causesOfEarlyCommit(inquiry, id, index));
      const hasBoth = divergence.kind === "differentEntries" && divergence.areCommitted;
      const unproven = hasBoth ? causesOfOverwrite() : [suspect("uncommitted-entry-applied", true)];
      return orElse(early, ...unproven, ...divergence.kind === "unknown" ? misplaced : []);
    }
  }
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

/** The messages of a log that is partial, or not checked by the rules for majorities, cannot tell these apart. */
export function causesOfOverwrite(): readonly Suspect[] {
  return (["older-term-committed", "committed-without-majority", "elected-without-entry"] as const)
    .map((id) => suspect(id, true));
}

/** A leader that is deposed at once may apply an entry without ever announcing its commit. */
function causesOfEarlyCommit(inquiry: Inquiry, node: NodeId, index: number): readonly Suspect[] {
  const { history, quorum } = inquiry;
  const applied = history.eventsOf("apply", node).find((one) => one.index >= index);
  if (applied === undefined || quorum === null || !history.knows.hasAllDeliveries) return [];
  const life = history.lifeUntil(node, applied.at);
  const sent = history.sentBy(node).filter(({ sentBy }) => sentBy > life.after && sentBy <= life.by);
  const known = [...history.receivedBy(node, life), ...sent].filter(({ message }) => hasRealTerm(message));
  const term = highest(known.map(({ message }) => message.term));
  if (!sent.some(({ message }) => message.term === term && isFromLeader(message))) return [];
  const isReplicated = (commit: number): boolean =>
    commitOf(history, { node, term, commit }).holders.size + 1 >= quorum;
  if (!isReplicated(index)) return causesOfCommit(inquiry, { node, term, commit: index, quorum });
  const acks = ofType(history.receivedBy(node, life), "AppendResponse")
    .filter(({ message }) => message.term === term && !isRefusal(message));
  const own = ofType(sent, "Append").flatMap(({ message }) => message.entries.find((one) => one.term === term) ?? []);
  const firstOwn = own.reduce((min, entry) => Math.min(min, entry.index), Infinity);
  const holders = new Set(acks.flatMap(({ message }) => message.index >= firstOwn ? message.from : []));
  return [suspect("older-term-committed", holders.size + 1 < quorum)];
}
