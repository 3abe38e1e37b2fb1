// Finds the causes of a traced step that breaks Figure 2. A trace has the node's state before and after each step, so
// the step alone shows the bug, and no history is needed.
//
// The result lists bugs from the catalog in `bugs.ts`, the most likely first. The second argument of `suspect` says
// what the step shows: that the bug is `"proven"`, possible (true) or refuted (false).
import { lastEntry } from "../safety/figure_2.ts";
import type { TracedStep, UnsafeKind } from "../safety/traced_step.ts";
import { type Suspect, suspect } from "./bugs.ts";

export function causesOfStep(kind: UnsafeKind, { after, before, message }: TracedStep): readonly Suspect[] {
  switch (kind) {
    case "term-decreases": {
      const hasTermOfMessage = "term" in message && message.term === after.term;
      return [suspect("lower-term-adopted", hasTermOfMessage ? "proven" : false)];
    }
    case "second-vote":
      return [suspect("vote-not-checked", true), suspect("vote-cleared-in-term", true)];
    case "vote-in-old-term":
    case "stale-append-applied":
      return [suspect("old-request-accepted", "proven")];
    case "vote-for-stale-log": {
      const own = lastEntry(before);
      const last = message.type === "RequestVote" ? message.last : null;
      const isKnown = own !== null && last !== null;
      return [
        suspect("up-to-date-index-first", isKnown && last.term < own.term && last.index >= own.index),
        suspect("up-to-date-index-ignored", isKnown && last.term === own.term),
        suspect("up-to-date-check-missing", true),
      ];
    }
    case "vote-not-stored":
      return [suspect("vote-not-stored", "proven")];
    case "mismatch-accepted":
      return [suspect("consistency-check-missing", "proven")];
    case "entries-truncated":
      return [suspect("truncation-without-conflict", "proven")];
    case "entries-not-stored": {
      const entries = message.type === "Append" ? message.entries : [];
      const overlaps = entries.some(({ index }) => index <= before.last);
      const end = Math.max(before.last, entries.at(-1)?.index ?? 0);
      return [
        suspect("entries-stored-twice", overlaps && after.last > end),
        suspect("conflict-kept", overlaps),
        suspect("entries-not-stored", !overlaps || after.last < end),
      ];
    }
    case "commit-too-high":
      return [suspect(message.type === "Heartbeat" ? "heartbeat-commit-beyond-match" : "commit-beyond-verified", true)];
    case "conflict-committed":
      return [suspect("heartbeat-commit-beyond-match", true)];
    case "leader-without-majority": {
      const isGranted = "granted" in message && message.granted;
      const isOld = isGranted && message.term > 0 && message.term < before.term;
      return [
        suspect("old-vote-counted", isOld),
        suspect("refusal-counted", !isGranted),
        suspect("vote-quorum-too-small", !isOld),
        suspect("tally-not-reset", !isOld && before.term > 1),
      ];
    }
    case "commit-without-majority":
      return [suspect("commit-quorum-too-small", true)];
    case "commit-of-older-term":
      return [suspect("older-term-committed", "proven")];
  }
}
