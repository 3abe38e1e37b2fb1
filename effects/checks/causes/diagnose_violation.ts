// Finds the likely causes of a violation. `CAUSES` maps each kind of violation to a function that inspects the run's
// history, and returns "suspects": bugs from the catalog in `bugs.ts`, each marked as proven, possible or refuted. The
// longer ones are in the other files of this directory.
import { diagnose, type Diagnosis } from "../diagnosis.ts";
import type { FoundViolation, ViolationKind } from "../safety/violation.ts";
import { isSupported, orElse, type Suspect, suspect } from "./bugs.ts";
import { causesOfCommit } from "./counting_replicas.ts";
import { causesOfElection } from "./counting_votes.ts";
import { causesOfDivergence, causesOfOverwrite } from "./diverging_commits.ts";
import {
  causesOfDifferentEntries,
  causesOfFalseAck,
  causesOfMisorderedEntries,
  causesOfRepeatedEntry,
} from "./diverging_logs.ts";
import { causesOfSharedVoter, causesOfTwoVotes } from "./granting_votes.ts";
import { causesOfStaleVote } from "./stale_vote.ts";
import type { Circumstances, Inquiry } from "./inquiry.ts";
import { causesOfLostEntry, offsetSuspect } from "./lost_entries.ts";
import {
  causesOfOlderRestore,
  causesOfRepeatedCommand,
  causesOfSkippedCommand,
  causesOfWrongRestore,
} from "./state_machines.ts";
import { causesOfForgottenTerm, causesOfHighLastTerm, causesOfOldAppend } from "./terms.ts";
import { causesOfStep } from "./traced_steps.ts";

const CAUSES: { readonly [Kind in ViolationKind]: (inquiry: Inquiry<Kind>) => readonly Suspect[] } = {
  "two-leaders": causesOfTwoLeaders,
  "leader-without-majority": ({ facts, history }) => causesOfElection(history, facts.node, facts.term, facts.quorum),
  "two-votes": causesOfTwoVotes,
  "stale-vote": causesOfStaleVote,
  "entry-lost": causesOfLostEntry,
  "loss-reported": () => [suspect("log-not-persisted", true)],
  "false-ack": causesOfFalseAck,
  "commit-without-majority": (inquiry) => [
    suspect("leader-counts-itself", inquiry.facts.voters !== null),
    ...causesOfCommit(inquiry, inquiry.facts),
  ],
  // A heartbeat may announce less than the leader's commit index, which could then be wrong for another reason.
  "commit-of-older-term": ({ facts, history, line }) => {
    const isExact = history.messageAt(line, facts.node)?.message.type === "Append";
    return [suspect("older-term-committed", isExact && history.knows.hasAllSends ? "proven" : "possible")];
  },
  "entries-differ": (inquiry) => orElse(causesOfRepeatedEntry(inquiry), ...causesOfDifferentEntries(inquiry)),
  "entries-out-of-order": causesOfMisorderedEntries,
  "wrong-snapshot-term": ({ facts: { node, snapshot }, history, line }) => {
    const { message, sentBy = Infinity } = history.messageAt(line, node) ?? {};
    const wrongTerm = suspect("wrong-snapshot-term", true);
    // If the snapshot has the sender's current term, the sender has simply used that, and looked up no entry.
    return message?.term === snapshot.term ? [wrongTerm] : [wrongTerm, offsetSuspect(history, node, sentBy)];
  },
  "term-forgotten": causesOfForgottenTerm,
  "last-term-too-high": causesOfHighLastTerm,
  "old-request-granted": () => [suspect("old-request-accepted", true)],
  "old-append-accepted": causesOfOldAppend,
  "wrong-restore": causesOfWrongRestore,
  "restore-goes-back": causesOfOlderRestore,
  "applied-again": causesOfRepeatedCommand,
  "apply-skipped": causesOfSkippedCommand,
  "applied-differ": (inquiry) => orElse(causesOfRepeatedEntry(inquiry), ...causesOfDivergence(inquiry)),
  "commits-differ": causesOfDivergence,
  "leader-lacks-commit": causesOfOverwrite,
  "traced-step": ({ facts }) => causesOfStep(facts.mistake, facts.step),
  "unsent-message": ({ evidence }) => [suspect("input-missing", true), suspect("message-changed", evidence.length > 0)],
  "reducer-invariant": () => [suspect("impossible-input", true)],
};

/** The causes that the run supports, most likely first. */
export function suspectsOf(found: FoundViolation, circumstances: Circumstances): readonly Suspect[] {
  const causesOf = <Kind extends ViolationKind>(kind: Kind, inquiry: Inquiry<Kind>) => CAUSES[kind](inquiry);
  const own = causesOf(found.facts.kind, { ...circumstances, ...found }).filter(isSupported);
  const { violations } = circumstances;
  const earlier = violations.slice(0, Math.max(0, violations.indexOf(found)));
  const isLater = earlier.some(({ line, rule }) => rule !== found.rule && line !== found.line);
  // One broken rule breaks the assumptions of the others, so nothing is proven after it.
  return isLater ? [suspect("earlier-violation", true), ...own.map(asPossible)] : own;
}

export function diagnoseViolation(found: FoundViolation, circumstances: Circumstances): Diagnosis {
  return diagnose(suspectsOf(found, circumstances), null);
}

function asPossible(one: Suspect): Suspect {
  return { ...one, when: () => "possible" };
}

/** Either one of the leaders lacks a majority, or some node has voted for both. */
function causesOfTwoLeaders(inquiry: Inquiry<"two-leaders">): readonly Suspect[] {
  const { facts: { node, term }, history, violations } = inquiry;
  for (const { facts } of violations) {
    if (facts.kind !== "leader-without-majority" || facts.term !== term) continue;
    return causesOfElection(history, facts.node, term, facts.quorum);
  }
  for (const found of violations) {
    const { facts } = found;
    if (facts.kind === "two-votes" && facts.term === term) return causesOfTwoVotes({ ...inquiry, ...found, facts });
  }
  const shared = causesOfSharedVoter(inquiry);
  if (shared !== null) return shared;
  // The log is partial, and has neither the votes of one node for both, nor all the votes of either.
  const mayHaveCrashed = !history.knows.hasAllCrashes ||
    history.all.some(({ message }) => history.eventsOf("crash", message.from).length > 0);
  return [
    ...causesOfElection(history, node, term, null).map((one) => isSupported(one) ? asPossible(one) : one),
    suspect("vote-not-checked", true),
    suspect("vote-cleared-in-term", true),
    suspect("vote-not-persisted", mayHaveCrashed),
  ];
}
