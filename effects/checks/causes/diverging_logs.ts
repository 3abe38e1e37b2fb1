// Finds the bugs that may explain why two logs differ where they must agree: a false acknowledgement, entries out of
// order or repeated, and different entries with the same index and term. `diagnose_violation.ts` calls one function
// here for each of these violations. Each returns its suspects in order of likelihood.
import type { Entry, NodeId } from "../../../core/entry.ts";
import { digestOf } from "../safety/evidence.ts";
import { orElse, type Suspect, suspect, suspectAt, unless } from "./bugs.ts";
import { type History, until } from "./history.ts";
import { endOf, ofType, type Transit } from "./transit.ts";
import { type Inquiry, restartSuspects } from "./inquiry.ts";
import { causesOfKeptEntry, offsetSuspect } from "./lost_entries.ts";

/** Why a follower acknowledges an index although it lacks an entry up to there. */
export function causesOfFalseAck({ facts, history, line }: Inquiry<"false-ack">): readonly Suspect[] {
  const { index, leader, missing, node, term } = facts;
  const ack = history.messageAt(line, node);
  const appends = ofType(history.receivedBy(node, until(ack?.sentBy ?? Infinity)), "Append")
    .filter(({ message }) => message.from === leader && message.term === term);
  const request = appends.find((other) => other === ack?.trigger) ??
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

/** Why the indexes of two neighboring entries in an append are not consecutive. */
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

/** Why two entries with the same index and term have different data, or follow different entries. */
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
  // If one leader has sent both, either its log has changed, or it reads its log wrongly.
  if (first !== undefined && first.message.from === node && first.message.term === second?.message.term) {
    const { changes, hiddenRestart } = suspectLogChanges(history, [first, second], entry.index);
    return [...orElse(changes, ...misplaced), hiddenRestart];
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

/** What may have changed a leader's entry at `index` between two of its appends. */
function suspectLogChanges(
  history: History,
  [first, second]: readonly [Transit, Transit],
  index: number,
): { readonly changes: readonly Suspect[]; readonly hiddenRestart: Suspect } {
  const { from: node, term } = first.message;
  const by = Math.max(first.sentBy, second.sentBy);
  const after = Math.max(Math.min(first.sentAfter, second.sentAfter), history.campaignOf(node, term).after);
  const whileLeading = { after: Math.max(after, history.firstAsLeader(node, term)?.sentBy ?? by), by };

  const restart = restartSuspects("term-not-persisted", history, node, { after, by });
  const compaction = history.eventsOf("compaction", node, { after, by }).findLast((event) => event.index < index);
  const accepted = ofType(history.receivedBy(node, whileLeading), "Append")
    .find((append) => history.replyTo(append)?.isPositive);
  const changes = [
    restart.known,
    suspectAt("compaction-drops-entries", compaction, `node ${node} compacts its log`),
    suspectAt("old-request-accepted", accepted, `node ${node} accepts an append after it has begun to lead`),
  ];
  return { changes, hiddenRestart: restart.hidden };
}

/** Whether the node has received or written an entry of `term` at `index`. */
function mayHaveHeld(history: History, node: NodeId, index: number, term: number, by: number): boolean {
  return !history.knows.hasAllDeliveries || history.firstAsLeader(node, term) !== undefined ||
    ofType(history.receivedBy(node, until(by)), "Append")
      .some(({ message }) => message.entries.some((other) => other.index === index && other.term === term));
}

/** Why an append has one command twice. Each command of `fuzz` is unique, and empty entries differ in their terms. */
export function causesOfRepeatedEntry({ history, isDriven }: Inquiry): readonly Suspect[] {
  const appends = ofType(isDriven ? history.all : [], "Append");
  const keyOf = ({ data, term }: Entry): string => `${term} ${digestOf(data)}`;
  const countDistinct = (entries: readonly Entry[]): number => new Set(entries.map(keyOf)).size;
  const firstEntries = appends.flatMap(({ message }) => message.entries.slice(0, 1));
  // Otherwise the log may give every entry the same data, or none.
  if (countDistinct(firstEntries) <= new Set(firstEntries.map(({ term }) => term)).size) return [];
  const append = appends.find(({ message: { entries } }) => {
    const commands = entries.filter(({ data }) => data.length > 0);
    return countDistinct(commands) < commands.length;
  });
  if (append === undefined) return [];
  // A shared loop variable makes all entries of every append equal.
  if (appends.every(({ message }) => countDistinct(message.entries) <= 1)) {
    const isAlwaysTwice = appends.every(({ message }) => message.entries.length !== 1);
    const id = isAlwaysTwice ? "entry-sent-twice" : "entries-aliased";
    return [suspectAt(id, append, "all entries of this append have the same command")];
  }
  // A node that has received these entries may hold them twice, which its own causes cover.
  const isOwn = append.message.entries.every(({ term }) => term === append.message.term);
  return [suspectAt("entry-sent-twice", isOwn ? append : undefined, "this append has one command twice")];
}
