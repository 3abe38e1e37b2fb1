// Why a node no longer has an entry that it has acknowledged or sent.
import type { EntryId, NodeId } from "../../../core/entry.ts";
import { isNewer } from "../safety/leader_logs.ts";
import { orElse, type Suspect, suspect, suspectAt, unless } from "./bugs.ts";
import { endOf, highest, type History, isRefusal, ofType, type Transit, until } from "./history.ts";
import { type Inquiry, restartSuspects } from "./inquiry.ts";

/** The causes of a loss whose trigger the log shows, and those that it merely allows. */
interface Losses {
  readonly shown: readonly Suspect[];
  readonly hidden: readonly Suspect[];
}

/**
 * The ways in which the node can have lost the entry `held` by time `by`. Its log then ends at `last` if `isExact`, and
 * otherwise is no newer than `last`.
 */
export function causesOfLoss(inquiry: Inquiry<"entry-lost" | "stale-vote">, by: number, isExact: boolean): Losses {
  const { facts: { held, last, node }, history } = inquiry;
  const shown = history.sentBy(node).filter((one) => one.sentBy <= by && shows(one, held));
  const arrival = ofType(history.receivedBy(node, until(by)), "Append").find((one) => shows(one, held));
  const span = { after: highest([arrival?.at ?? -Infinity, ...shown.map(({ sentAfter }) => sentAfter)]), by };
  const term = highest(shown.map(({ message }) => message.term));
  /** Whether a log that is cut back to `end` gives the violation. */
  const fits = (end: EntryId): boolean =>
    end.index < held.index && (isExact ? end.index === last.index : !isNewer(end, last));
  const appends = ofType(history.receivedBy(node, span), "Append").filter(({ message }) => fits(endOf(message)));
  const truncation = appends.findLast((one) => one.message.term >= term && history.replyTo(one)?.isPositive !== false);
  const oldAppend = appends.findLast((one) => one.message.term < term && history.replyTo(one)?.isPositive === true);
  // The node may have shown the entry by its answer to the snapshot.
  const snapshots = ofType(history.receivedBy(node, { after: span.after - 1, by }), "InstallSnapshot");
  const snapshot = snapshots.findLast(({ message }) => fits(message.snapshot));
  const applied = snapshot && history.latest("apply", node, history.lifeUntil(node, snapshot.at - 1));
  const isStale = snapshot !== undefined && (applied?.index ?? 0) >= snapshot.message.snapshot.index;
  const compaction = history.eventsOf("compaction", node, span)
    .findLast(({ index }) => index < held.index && fits({ index, term: 0 }));
  const restart = restartSuspects("log-not-persisted", history, node, span);
  const triggered = [
    suspectAt("stale-snapshot-installed", isStale ? snapshot : undefined, `node ${node} gets a snapshot`),
    suspectAt("snapshot-drops-entries", snapshot, `node ${node} gets a snapshot`),
    suspectAt("compaction-drops-entries", compaction, `node ${node} compacts its log`),
    restart.known,
    suspectAt("truncation-without-conflict", truncation, `node ${node} gets an append that ends before that entry`),
    suspectAt("old-request-accepted", oldAppend, `node ${node} accepts an append of an earlier term`),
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

export function causesOfLostEntry(inquiry: Inquiry<"entry-lost">): readonly Suspect[] {
  const { facts: { held, last, node }, history, line } = inquiry;
  const by = history.messageAt(line, node)?.sentBy ?? Infinity;
  const losses = causesOfLoss(inquiry, by, true);
  // A log that is long enough, but ends in an older term, still has entries that it should have replaced.
  const isLongEnough = last.index >= held.index;
  const shown = isLongEnough ? causesOfKeptEntry(history, node, held, by) : losses.shown;
  return [...shown, ...isLongEnough ? [] : losses.hidden, ...unless(shown, suspect("wrong-last-entry", true))];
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
  const since = {
    after: highest([append?.at ?? snapshot?.at ?? -Infinity, ...sendings.map((one) => one.sentAfter)]),
    by,
  };
  const oldAppends = ofType(since.after > -Infinity ? history.receivedBy(node, since) : [], "Append").filter((
    { message },
  ) => message.term < wanted.term && message.entries.some(({ index }) => index <= wanted.index));
  const [overwrite, unanswered] = [true, undefined].map((answer) =>
    oldAppends.findLast((one) => history.replyTo(one)?.isPositive === answer)
  );
  const restart = restartSuspects("log-not-persisted", history, node, since);
  const shown = [
    suspectAt(
      "old-request-accepted",
      overwrite,
      `node ${node} accepts an append of an earlier term`,
    ),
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
