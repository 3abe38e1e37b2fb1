// Finds the causes of a traced step that breaks Figure 2. A trace has the node's state before and after each step, so
// the step alone shows the bug, and no history is needed.
//
// The result lists bugs from the catalog in `bugs.ts`, the most likely first. The second argument of `suspect` says
// what the step shows: that the bug is `"proven"`, possible (true) or refuted (false).
import { lastEntry } from "../safety/steps/queries.ts";
import type { TracedStep, UnsafeKind } from "../safety/traced_step.ts";
import { type Suspect, suspect } from "./bugs.ts";

export function causesOfStep(kind: UnsafeKind, step: TracedStep): readonly Suspect[] {
  const { after, message } = step;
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
    case "vote-for-stale-log":
      return causesOfStaleVote(step);
    case "vote-not-stored":
      return [suspect("vote-not-stored", "proven")];
    case "mismatch-accepted":
      return [suspect("consistency-check-missing", "proven")];
    case "entries-truncated":
      return [suspect("truncation-without-conflict", "proven")];
    case "entries-not-stored":
      return causesOfWrongEntries(step);
    case "commit-too-high":
      return [suspect(message.type === "Heartbeat" ? "heartbeat-commit-beyond-match" : "commit-beyond-verified", true)];
    case "conflict-committed":
      return [suspect("heartbeat-commit-beyond-match", true)];
    case "leader-without-majority":
      return causesOfMiscountedVotes(step);
    case "commit-without-majority":
      return [suspect("commit-quorum-too-small", true)];
    case "commit-of-older-term":
      return [suspect("older-term-committed", "proven")];
  }
}

/** The two last entries show which part of the up-to-date comparison (§5.4.1) the voter got wrong. */
function causesOfStaleVote({ before, message }: TracedStep): readonly Suspect[] {
  const own = lastEntry(before);
  const last = message.type === "RequestVote" ? message.last : null;
  const isKnown = own !== null && last !== null;
  return [
    suspect("up-to-date-index-first", isKnown && last.term < own.term && last.index >= own.index),
    suspect("up-to-date-index-ignored", isKnown && last.term === own.term),
    suspect("up-to-date-check-missing", true),
  ];
}

/** After an append, the log lacks the append's entries. Its length shows whether it grew too much or too little. */
function causesOfWrongEntries({ after, before, message }: TracedStep): readonly Suspect[] {
  const entries = message.type === "Append" ? message.entries : [];
  const overlaps = entries.some(({ index }) => index <= before.last);
  const expectedLast = Math.max(before.last, entries.at(-1)?.index ?? 0);
  return [
    suspect("entries-stored-twice", overlaps && after.last > expectedLast),
    suspect("conflict-kept", overlaps),
    suspect("entries-not-stored", !overlaps || after.last < expectedLast),
  ];
}

/** The message that made the node a leader shows which response it should not have counted. */
function causesOfMiscountedVotes({ before, message }: TracedStep): readonly Suspect[] {
  const isGranted = "granted" in message && message.granted;
  const isOfEarlierTerm = isGranted && message.term > 0 && message.term < before.term;
  return [
    suspect("old-vote-counted", isOfEarlierTerm),
    suspect("refusal-counted", !isGranted),
    suspect("vote-quorum-too-small", !isOfEarlierTerm),
    suspect("tally-not-reset", !isOfEarlierTerm && before.term > 1),
  ];
}
