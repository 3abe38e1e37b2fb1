// Finds why a node no longer has an entry that it has acknowledged or sent. Each `causesOf…` function returns suspects
// from `bugs.ts`, the most likely first.
//
// The search has two steps. It finds the last time at which the node certainly held the entry. Then it looks, after
// that time, for an event that could have shortened the log to what the node shows later: a snapshot, a compaction, a
// restart or an append. Such a "trigger" points at the bug in its handling.
import type { EntryId, NodeId } from "../../../core/entry.ts";
import { isNewer } from "../safety/leader_logs.ts";
import { orElse, type Suspect, suspect, suspectAt, unless } from "./bugs.ts";
import { highest, type History, type Span, until } from "./history.ts";
import { endOf, isRefusal, ofType, type Transit } from "./transit.ts";
import { type Inquiry, restartSuspects } from "./inquiry.ts";

/** The causes of a loss whose trigger the log shows, and those that it merely allows. */
interface Losses {
  readonly shown: readonly Suspect[];
  readonly hidden: readonly Suspect[];
}

/** What the violation shows of the node's later log: that it ends exactly at `last`, or is at most as new. */
type LogEnd = "exactly" | "atMost";

/** The ways in which the node can have lost the entry `held` by time `by`. */
export function causesOfLoss(inquiry: Inquiry<"entry-lost" | "stale-vote">, by: number, logEnd: LogEnd): Losses {
  const { facts: { held, last, node }, history } = inquiry;
  const proofs = history.sentBy(node).filter((one) => one.sentBy <= by && shows(one, held));
  const arrival = ofType(history.receivedBy(node, until(by)), "Append").find((one) => shows(one, held));
  const span = { after: highest([arrival?.at ?? -Infinity, ...proofs.map(({ sentAfter }) => sentAfter)]), by };
  const term = highest(proofs.map(({ message }) => message.term));

  /** Whether a log that is truncated to `end` gives the violation. */
  const fits = (end: EntryId): boolean =>
    end.index < held.index && (logEnd === "exactly" ? end.index === last.index : !isNewer(end, last));
  const loss = { history, node, span, fits };

  const compaction = history.eventsOf("compaction", node, span)
    .findLast(({ index }) => index < held.index && fits({ index, term: 0 }));
  const restart = restartSuspects("log-not-persisted", history, node, span);
  const triggered = [
    ...snapshotSuspects(loss),
    suspectAt("compaction-drops-entries", compaction, `node ${node} compacts its log`),
    restart.known,
    ...appendSuspects(loss, term),
  ];
  return {
    shown: triggered,
    hidden: [
      restart.hidden,
      suspect("truncation-without-conflict", !history.knows.hasAllDeliveries),
      ...unless(triggered, offsetSuspect(history, node, by)),
    ],
  };
}

/** Where to look for the trigger of a loss. */
interface LossSearch {
  readonly history: History;
  readonly node: NodeId;
  readonly span: Span;
  readonly fits: (end: EntryId) => boolean;
}

function snapshotSuspects({ fits, history, node, span }: LossSearch): readonly Suspect[] {
  // The search begins one step earlier, because the node may have shown the entry by its answer to the snapshot.
  const snapshots = ofType(history.receivedBy(node, { ...span, after: span.after - 1 }), "InstallSnapshot");
  const snapshot = snapshots.findLast(({ message }) => fits(message.snapshot));
  const applied = snapshot && history.latest("apply", node, history.lifeUntil(node, snapshot.at - 1));
  const isStale = snapshot !== undefined && (applied?.index ?? 0) >= snapshot.message.snapshot.index;
  return [
    suspectAt("stale-snapshot-installed", isStale ? snapshot : undefined, `node ${node} gets a snapshot`),
    suspectAt("snapshot-drops-entries", snapshot, `node ${node} gets a snapshot`),
  ];
}

/** `term` is the latest one in which the node has shown the entry. */
function appendSuspects({ fits, history, node, span }: LossSearch, term: number): readonly Suspect[] {
  const appends = ofType(history.receivedBy(node, span), "Append").filter(({ message }) => fits(endOf(message)));
  const truncation = appends.findLast((one) => one.message.term >= term && history.replyTo(one)?.isPositive !== false);
  const oldAppend = appends.findLast((one) => one.message.term < term && history.replyTo(one)?.isPositive === true);
  return [
    suspectAt("truncation-without-conflict", truncation, `node ${node} gets an append that ends before that entry`),
    suspectAt("old-request-accepted", oldAppend, `node ${node} accepts an append of an earlier term`),
  ];
}

export function causesOfLostEntry(inquiry: Inquiry<"entry-lost">): readonly Suspect[] {
  const { facts: { held, last, node }, history, line } = inquiry;
  const by = history.messageAt(line, node)?.sentBy ?? Infinity;
  // A log that is long enough, but ends in an older term, still has entries that it should have replaced.
  const { hidden, shown } = last.index >= held.index
    ? { shown: causesOfKeptEntry(history, node, held, by), hidden: [] }
    : causesOfLoss(inquiry, by, "exactly");
  return [...shown, ...hidden, ...unless(shown, suspect("wrong-last-entry", true))];
}

/** Why a node has another entry than `wanted`, which it was sent, or which a snapshot for it covers. */
export function causesOfKeptEntry(history: History, node: NodeId, wanted: EntryId, by: number): readonly Suspect[] {
  const received = history.receivedBy(node, until(by));
  const append = ofType(received, "Append").findLast((one) =>
    history.replyTo(one)?.isPositive !== false &&
    one.message.entries.some(({ index, term }) => index === wanted.index && term === wanted.term)
  );
  const snapshot = ofType(received, "InstallSnapshot").findLast(({ message }) => message.term >= wanted.term);
  const sendings = history.sentBy(node).filter((one) => one.sentBy <= by && shows(one, wanted));
  const receivedAt = append?.at ?? snapshot?.at ?? -Infinity;
  const since = { after: highest([receivedAt, ...sendings.map(({ sentAfter }) => sentAfter)]), by };

  // An append of an earlier term may have overwritten the entry afterwards.
  const later = since.after > -Infinity ? history.receivedBy(node, since) : [];
  const oldAppends = ofType(later, "Append")
    .filter(({ message }) => message.term < wanted.term && message.entries.some(({ index }) => index <= wanted.index));
  const accepted = oldAppends.findLast((one) => history.replyTo(one)?.isPositive === true);
  const unanswered = oldAppends.findLast((one) => history.replyTo(one) === undefined);

  const restart = restartSuspects("log-not-persisted", history, node, since);
  const shown = [
    suspectAt("old-request-accepted", accepted, `node ${node} accepts an append of an earlier term`),
    restart.known,
    suspect("conflict-kept", append !== undefined || !history.knows.hasAllDeliveries),
    suspectAt("snapshot-keeps-conflict", snapshot, `node ${node} gets a snapshot`),
  ];
  return orElse(
    shown,
    suspectAt("old-request-accepted", unanswered, `node ${node} gets an append of an earlier term`),
    restart.hidden,
  );
}

/** Once a log has lost its prefix, every index into it needs an offset. */
export function offsetSuspect(history: History, node: NodeId, by: number): Suspect {
  const compaction = history.latest("compaction", node, until(by));
  const snapshot = ofType(history.receivedBy(node, until(by)), "InstallSnapshot").at(-1);
  return compaction === undefined
    ? suspectAt("wrong-offset-after-compaction", snapshot, `node ${node} gets a snapshot`)
    : suspectAt("wrong-offset-after-compaction", compaction, `node ${node} compacts its log`);
}

/** Whether the message shows that its sender holds `entry`, or a newer one. */
function shows({ message, trigger }: Transit, entry: EntryId): boolean {
  switch (message.type) {
    case "AppendResponse":
      return !isRefusal(message) && (trigger?.message ?? message).term >= entry.term && message.index >= entry.index;
    case "Append":
      return message.entries.length > 0 && !isNewer(entry, endOf(message));
    case "RequestVote":
      return !isNewer(entry, message.last);
    default:
      return false;
  }
}
