// Checks how a traced node handles its leader's appends and heartbeats (Figure 2). An append is also run through the
// reducer from the same state, which shows whether the logs match and what the log must be afterwards. In a traced
// state, `last` is the last index of the log.
import * as O from "fp-ts/lib/Option.js";
import type { Log } from "../../../../core/log.ts";
import type { Append, PeerMessage } from "../../../../core/message.ts";
import { describePosition } from "../leader_logs.ts";
import type { TracedState, TracedStep } from "../traced_step.ts";
import type { Report } from "./findings.ts";
import { isConsecutive, lastEntry, replyOf, type Sent, termAt } from "./queries.ts";
import { logFrom, type ReducerOutcome, runReducer } from "./reducer.ts";

/** An append, the node's answer, and what the reducer does with it from the same state. */
interface AppendCase {
  readonly step: TracedStep;
  readonly append: Append;
  readonly reply: Sent<"AppendResponse">;
  readonly expected: ReducerOutcome;
}

export function checkAppend(step: TracedStep, append: Append, report: Report): void {
  const { before } = step;
  const { prev } = append;
  if (append.term < before.term) return checkStaleAppend(step, append, report);
  // The sender is to blame for a malformed append, whatever its receiver makes of it.
  if (!isConsecutive(append)) return;
  // Only a test sends a previous entry at index 0 with a term, and either answer passes it.
  if (prev.index === 0 && prev.term > 0) return;
  const log = logFrom(before, Math.min(prev.index, before.last));
  const expected = log === null ? null : runReducer(step, log, append);
  if (log === null || expected?.reply?.type !== "AppendResponse") return;

  const reply = replyOf(step, "AppendResponse");
  if (reply === undefined) {
    return report("no-reply", `does not answer ${describeAppend(append)} from node ${append.from}`);
  }
  const shouldAccept = O.isNone(expected.reply.hint);
  if (shouldAccept) checkMatchingAppend({ step, append, reply, expected }, report);
  else checkMismatchingAppend({ step, append, reply, expected }, log, report);
}

function checkStaleAppend({ after, before }: TracedStep, { term }: Append, report: Report): void {
  const isApplied = after.last !== before.last || after.commit > before.commit;
  // Tests leave the term at 0 where it does not matter to them.
  if (term === 0 || !isApplied) return;
  report("stale-append-applied", `applies an append of term ${term}, although it is in term ${before.term}`);
}

/** The node's `log` lacks the append's previous entry, so the node must not accept the append. */
function checkMismatchingAppend({ append, expected, reply, step }: AppendCase, log: Log, report: Report): void {
  const { after, before } = step;
  const { prev } = append;
  if (O.isSome(reply.message.hint)) return;
  // Some solutions answer an outdated append with their commit index, and a forged one can conflict with that.
  const isOutdated = prev.index < before.commit;
  const acknowledgesOnlyEarlierEntries = reply.message.index < prev.index && after.last <= before.last;
  if (isOutdated || acknowledgesOnlyEarlierEntries) return;
  const own = prev.index > before.last ? `ends at index ${before.last}` : `has term ${log.termAt(prev.index)} there`;
  report("mismatch-accepted", `accepts ${describeAppend(append)}, although its log ${own}`, reply.line, expected.text);
}

/** The node has the append's previous entry, so it must store and acknowledge the entries, and adopt the commit index. */
function checkMatchingAppend({ append, expected, reply, step }: AppendCase, report: Report): void {
  const { after, before } = step;
  // Entries up to the commit index match anyway, so a solution need not look at such an append.
  if (append.prev.index < before.commit && after.last === before.last) return;
  if (O.isSome(reply.message.hint)) {
    const text = `rejects ${describeAppend(append)}, although it has that entry`;
    return report("match-rejected", text, reply.line, expected.text);
  }
  checkStoredEntries(step, expected.node.log, report);
  const { index } = reply.message;
  if (index < endOf(append) || !isKnownToMatch(step, append, index)) {
    const text = `acknowledges index ${index}, but the append shows a match up to index ${endOf(append)}`;
    report("wrong-ack", text, reply.line, expected.text);
  }
  checkAdoptedCommit(step, append, report);
}

function checkStoredEntries({ after, before }: TracedStep, expected: Log, report: Report): void {
  const actual = lastEntry(after);
  if (actual === null) return;
  const wanted = expected.last;
  const end = `its log ends at ${describePosition(actual)} instead of ${describePosition(wanted)}`;
  const shouldKeepEnd = wanted.index === before.last && termAt(before, wanted.index) === wanted.term;
  if (shouldKeepEnd && actual.index < wanted.index) {
    return report("entries-truncated", `deletes entries that do not conflict with the append: ${end}`);
  }
  if (actual.index !== wanted.index || actual.term !== wanted.term) {
    return report("entries-not-stored", `accepts an append, but ${end}`);
  }
  const wrong = after.entries.find(({ index, term }) =>
    term > 0 && expected.knows(index) && !expected.matches(index, term)
  );
  if (wrong !== undefined) report("entries-not-stored", `accepts an append, but keeps ${describePosition(wrong)}`);
}

function checkAdoptedCommit(step: TracedStep, append: Append, report: Report): void {
  const { after, before } = step;
  const expected = Math.max(before.commit, Math.min(append.commit, endOf(append)));
  if (after.commit === expected) return;
  const reason = `the leader has committed index ${append.commit} and the append ends at index ${endOf(append)}`;
  const isSafe = after.commit < expected ||
    (after.commit <= append.commit && isKnownToMatch(step, append, after.commit));
  if (isSafe) report("wrong-commit", `has commit index ${after.commit} instead of ${expected}: ${reason}`);
  else report("commit-too-high", `commits index ${after.commit}, although ${reason}`);
}

/** Whether the node's log equals the leader's up to `index`. An entry of the leader's own term shows that too. */
function isKnownToMatch({ after, before }: TracedStep, append: Append, index: number): boolean {
  return index <= Math.max(endOf(append), before.commit) || termAt(after, index) === append.term;
}

function endOf({ entries, prev }: Append): number {
  return prev.index + entries.length;
}

function describeAppend({ prev }: Append): string {
  return `an append after ${describePosition(prev)}`;
}

/** A node that hears from the leader of its term follows that leader, and answers its heartbeat. */
export function checkLeaderContact(step: TracedStep, { from, term, type }: PeerMessage, report: Report): void {
  const { after, before } = step;
  if (term < before.term) return;
  if (term === before.term && after.role === "candidate") {
    report("leader-not-accepted", `stays a candidate after node ${from} has shown that it leads term ${term}`);
  }
  const followsInTerm = after.role === "follower" && after.term === term;
  const hasOtherLeader = after.lead !== null && after.lead !== from;
  if (followsInTerm && hasOtherLeader && before.match.has(from)) {
    report("leader-not-recorded", `hears from leader ${from} of term ${term}, but has r.Lead = ${after.lead}`);
  }
  if (type !== "Heartbeat" || after.role !== "follower") return;
  if (after.elapsed > 0) {
    report("timer-not-reset", `gets a heartbeat from leader ${from}, but its election timer stays at ${after.elapsed}`);
  }
  if (replyOf(step, "HeartbeatResponse") === undefined) {
    report("no-reply", `does not answer leader ${from}'s heartbeat`);
  }
  if (after.commit > Math.max(before.commit, after.last)) {
    report("commit-too-high", `commits index ${after.commit}, although its log ends at index ${after.last}`);
  }
}

/** A leader never changes its own entries, so any of its states in the term shows what a follower may commit. */
export function checkHeartbeatCommit(
  { after, before }: TracedStep,
  { from, term }: PeerMessage,
  leader: TracedState | undefined,
  report: Report,
): void {
  if (after.commit <= before.commit || leader?.role !== "leader" || leader.term !== term) return;
  const ownTerm = termAt(after, after.commit);
  const leaderTerm = termAt(leader, after.commit);
  if (ownTerm === null || leaderTerm === null || ownTerm === leaderTerm) return;
  const entry = describePosition({ index: after.commit, term: ownTerm });
  report(
    "conflict-committed",
    `commits its ${entry} on a heartbeat of leader ${from}, whose entry there has term ${leaderTerm}`,
  );
}
