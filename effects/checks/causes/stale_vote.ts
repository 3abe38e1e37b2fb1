// Finds the bugs that may explain why a node votes for a candidate whose log is older than its own (§5.4.1). Either the
// voter compares the two logs wrongly, or it has lost entries, so that its log really was the older one.
//
// The suspects are in order of likelihood. Of the causes of a loss, the run has evidence for those in `shown`, and
// could not reveal those in `hidden`.
import { isSupported, type Suspect, suspect, suspectAt, unless } from "./bugs.ts";
import { until } from "./history.ts";
import type { Inquiry } from "./inquiry.ts";
import { causesOfLoss } from "./lost_entries.ts";
import { refusesOlderLog } from "./correct_refusals.ts";

/** Why a node has voted for a candidate whose log is older than its own. */
export function causesOfStaleVote(inquiry: Inquiry<"stale-vote">): readonly Suspect[] {
  const { facts, history, line, violations } = inquiry;
  const votedBy = history.messageAt(line, facts.node)?.sentBy ?? Infinity;
  const losses = causesOfLoss(inquiry, votedBy, "atMost");
  // A voter whose log is empty after a compaction must take its last term from the snapshot, which is easy to forget.
  const compaction = history.latest("compaction", facts.node, until(votedBy));
  const emptying = compaction?.index === facts.held.index ? compaction : undefined;
  // A wrong comparison must explain every stale vote of the run, unless the voters may have lost entries instead.
  const others = losses.shown.some(isSupported) ? [] : violations.map(({ facts }) => facts);
  const votes = [facts, ...others.filter((other) => other.kind === "stale-vote")];
  const isLongEnough = votes.every(({ held, last }) => last.term < held.term && last.index >= held.index);
  const comparisons = [
    suspect("up-to-date-index-ignored", votes.every(({ held, last }) => last.term === held.term)),
    suspect("up-to-date-check-missing", !refusesOlderLog(history)),
  ];
  return [
    suspectAt("wrong-offset-after-compaction", emptying, `node ${facts.node} compacts its log up to that entry`),
    suspect("up-to-date-index-first", isLongEnough),
    ...losses.shown,
    ...comparisons,
    ...unless([...losses.shown, ...comparisons], suspect("up-to-date-wrong-entry", !isLongEnough)),
    ...losses.hidden,
  ];
}
