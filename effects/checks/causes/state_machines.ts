// Finds the causes of violations in a node's state machine: it restores a wrong or an old snapshot, applies a command
// twice, or skips one. Only a run of `fuzz` shows these. Each `causesOf…` function returns suspects from `bugs.ts`, the
// most likely first. `suspectAt(bug, event, note)` is possible only if that event was found, and quotes its line.
import type { NodeId } from "../../../core/entry.ts";
import type { MachineEvent } from "../safety/violation.ts";
import { type BugId, orElse, type Suspect, suspect, suspectAt } from "./bugs.ts";
import { type History, type Span, until } from "./history.ts";
import { acknowledgedBy, hasRealTerm, type MessageOf, ofType, type Transit } from "./transit.ts";
import type { Inquiry } from "./inquiry.ts";
import { causesOfKeptEntry, offsetSuspect } from "./lost_entries.ts";

/** The bug that leaves the wrong applied index after each event. */
const WRONG_INDEX: Readonly<Record<MachineEvent, BugId>> = {
  apply: "apply-loop",
  crash: "applied-index-after-restart",
  restart: "applied-index-after-restart",
  compaction: "applied-index-after-compaction",
  restore: "applied-index-after-snapshot",
};

function snapshotsFor(history: History, node: NodeId, span: Span): readonly Transit<MessageOf<"InstallSnapshot">>[] {
  return ofType(history.receivedBy(node, span), "InstallSnapshot");
}

/** The node's life up to the violation. */
function lifeOf({ facts: { node }, history, line }: Inquiry): Span {
  return history.lifeUntil(node, history.timeOf(node, line) ?? line);
}

export function causesOfWrongRestore(inquiry: Inquiry<"wrong-restore">): readonly Suspect[] {
  const { facts: { index, node }, history } = inquiry;
  const life = lifeOf(inquiry);
  const offer = snapshotsFor(history, node, life).at(-1);
  // The data was already wrong on the node that sent it, or that read it from its own storage.
  const holder = offer?.message.from ?? node;
  const by = offer?.sentBy ?? life.by;
  const compaction = history.eventsOf("compaction", holder, until(by)).findLast((one) => one.index === index);
  const installed = snapshotsFor(history, holder, until(by)).findLast(({ message }) =>
    message.snapshot.index === index
  );
  const since = { after: compaction?.at ?? installed?.at ?? -Infinity, by };
  const losses = [
    suspectAt("snapshot-not-persisted", history.latest("crash", holder, since), `node ${holder} crashes`),
    suspectAt("snapshot-data-not-kept", compaction ? undefined : installed, `node ${holder} gets that snapshot`),
  ];
  return orElse(losses, suspect("wrong-snapshot-data", true));
}

export function causesOfOlderRestore(inquiry: Inquiry<"restore-goes-back">): readonly Suspect[] {
  const { facts: { index, node }, history } = inquiry;
  const life = lifeOf(inquiry);
  const offer = snapshotsFor(history, node, life).at(-1);
  const passed = (["apply", "restore"] as const).flatMap((kind) => history.eventsOf(kind, node, life))
    .filter((one) => one.index > index);
  // A snapshot that was still new when it arrived has been overtaken on its way to the state machine.
  const wasStale = offer !== undefined && passed.some(({ at }) => at < offer.at);
  return [
    suspect("snapshot-applied-late", !wasStale),
    suspectAt("stale-snapshot-installed", offer, `node ${node} gets a snapshot`),
  ];
}

export function causesOfRepeatedCommand(inquiry: Inquiry<"applied-again">): readonly Suspect[] {
  const { facts: { after, index, node, reached }, history } = inquiry;
  if (after !== "apply") return [suspect(WRONG_INDEX[after], true)];
  const life = lifeOf(inquiry);
  const since = { after: history.latest("apply", node, until(life.by - 1))?.at ?? life.after, by: life.by };
  const snapshot = snapshotsFor(history, node, since).findLast(({ message }) => message.snapshot.index < reached);
  // A node that lowers its commit index to just before the command applies it again.
  const lowering = ofType(history.receivedBy(node, since), "Append", "Heartbeat")
    .findLast(({ message }) => commitIndexFrom(message) === index - 1);
  const lateAck = finalLateAck(history, node, { after: life.after, by: since.after });
  return [
    suspectAt("old-ack-counted", lateAck, `node ${node} gets an acknowledgement for a term that it no longer leads`),
    suspectAt("stale-snapshot-installed", snapshot, `node ${node} gets an older snapshot`),
    suspectAt("commit-index-falls", lowering, `node ${node} gets a message that commits only up to index ${index - 1}`),
    suspect("apply-loop", true),
  ];
}

/** The commit index that a follower may take from a message: no more than the message verifies. */
function commitIndexFrom(message: MessageOf<"Append" | "Heartbeat">): number {
  if (message.type === "Heartbeat") return message.commit;
  return Math.min(message.commit, message.prev.index + message.entries.length);
}

/** The last message that the node received in `span`, if it acknowledges an append of a term that the node had left. */
function finalLateAck(history: History, node: NodeId, span: Span): Transit | undefined {
  const received = history.receivedBy(node, span);
  const last = received.at(-1);
  if (last === undefined || !history.knows.hasExactArrivals || acknowledgedBy(last) === 0) return undefined;
  return received.some(({ message }) => hasRealTerm(message) && message.term > last.term) ? last : undefined;
}

export function causesOfSkippedCommand(inquiry: Inquiry<"apply-skipped">): readonly Suspect[] {
  const { facts: { after, node, skipped }, history } = inquiry;
  const life = lifeOf(inquiry);
  const covers = ({ message }: Transit<MessageOf<"InstallSnapshot">>): boolean => message.snapshot.index >= skipped;
  const offer = snapshotsFor(history, node, life).find(covers);
  const earlier = until(life.after);
  const saved = history.eventsOf("compaction", node, earlier).findLast(({ index }) => index >= skipped) ??
    snapshotsFor(history, node, earlier).findLast(covers);
  const hasRestarted = after === "crash" || after === "restart";
  const unrestored = [
    suspectAt("snapshot-not-applied", offer, `node ${node} gets a snapshot that covers that command`),
    suspectAt(
      "snapshot-not-persisted",
      hasRestarted ? saved : undefined,
      `the snapshot of node ${node} covers that command`,
    ),
  ];
  const offsets = after === "compaction" || after === "restore" ? [offsetSuspect(history, node, life.by)] : [];
  return [
    ...causesOfSilentEntry(inquiry, life.by),
    ...orElse(unrestored, suspect(WRONG_INDEX[after], true), ...offsets),
  ];
}

/** A node that once had an entry without a command at the skipped index may have applied that, and not reported it. */
function causesOfSilentEntry({ facts: { node, skipped }, history }: Inquiry<"apply-skipped">, by: number): Suspect[] {
  const copiesIn = (transits: readonly Transit[]) =>
    ofType(transits, "Append").flatMap(({ message }) => message.entries.filter(({ index }) => index === skipped));
  const received = history.receivedBy(node, until(by));
  const copies = copiesIn([...received, ...history.sentBy(node).filter(({ sentBy }) => sentBy <= by)]);
  const commands = copiesIn(history.all).filter(({ data }) => data.length > 0);
  const wanted = commands.findLast(({ term }) => copies.some((one) => one.term === term)) ?? commands.at(-1);
  if (wanted === undefined) return [];
  const hadEmptyEntry = copies.some(({ data, term }) => data.length === 0 && term !== wanted.term);
  if (!hadEmptyEntry) return [];

  const gotCommand = copies.some(({ term }) => term === wanted.term);
  const kept = gotCommand ? causesOfKeptEntry(history, node, wanted, by) : [];
  return [...kept, suspect("commit-beyond-verified", true)];
}
