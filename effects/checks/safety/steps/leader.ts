// Checks a traced step of a leader against Figure 2: what it commits, how it counts responses, and whether it sends
// what it must. In a traced state, `last` is the last index of the log, and `match` has the match index of every voter.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { AppendResponse } from "../../../../core/message.ts";
import { nodesInWords } from "../../../base/words.ts";
import { addressed } from "../../../describe/describe.ts";
import type { TracedStep } from "../traced_step.ts";
import type { Report } from "./findings.ts";
import { isConsecutive, peersWithout, quorumOf, termAt } from "./queries.ts";

/** Checks a step after which the node leads. */
export function checkLeaderStep(step: TracedStep, report: Report): void {
  const { after, before, message } = step;
  const malformed = step.sent.find(({ message }) => message.type === "Append" && !isConsecutive(message));
  if (malformed !== undefined) {
    report("wrong-append", `sends a malformed ${addressed(malformed.message)}`, malformed.line);
  }
  if (after.commit > before.commit) checkNewCommit(step, report);
  if (before.role !== "leader") return checkNewLeader(step, report);

  if (message.type === "Propose" && after.last > before.last) {
    checkCommitAdvances(step, report);
    checkSentToAll(peersWithoutEntries(step), "append", report);
  }
  if (message.type === "AppendResponse") {
    if (O.isNone(message.hint) && message.term === before.term) checkCommitAdvances(step, report);
    checkAppendResponse(step, message, report);
  }
  if (message.type === "Beat") checkSentToAll(peersWithout(step, "Heartbeat"), "heartbeat", report);
  if (message.type === "HeartbeatResponse" && message.term === before.term) checkCatchUp(step, message.from, report);
}

/** A leader commits only an entry of its own term that a majority holds (§5.4.2), and then informs its peers. */
function checkNewCommit(step: TracedStep, report: Report): void {
  const { after, message } = step;
  const replicated = replicatedIndex(step);
  const term = termAt(after, after.commit);
  const isOfOlderTerm = term !== null && term !== after.term;
  if (after.commit > replicated) {
    report(
      "commit-without-majority",
      `commits index ${after.commit}, although a majority matches only up to index ${replicated}`,
    );
  } else if (isOfOlderTerm && after.match.size > 1) {
    report("commit-of-older-term", `leads term ${after.term} and commits index ${after.commit}, of term ${term}`);
  }
  if (message.type !== "AppendResponse") return;
  const uninformed = peersWithoutEntries(step).length;
  if (uninformed > 0 && uninformed === matchesOfPeers(step).length) {
    report("commit-not-announced", `commits index ${after.commit} and sends no append`);
  }
}

function checkNewLeader(step: TracedStep, report: Report): void {
  const { after, before } = step;
  if (after.last === before.last) {
    report("no-entry-of-term", `becomes leader of term ${after.term} and appends nothing`);
  }
  const [peer, match] = matchesOfPeers(step).find(([, match]) => match > 0) ?? [];
  if (peer !== undefined) report("match-not-reset", `becomes leader with match index ${match} for node ${peer}`);
}

function checkCommitAdvances(step: TracedStep, report: Report): void {
  const { after } = step;
  const replicated = replicatedIndex(step);
  const canCommit = replicated > after.commit && termAt(after, replicated) === after.term;
  if (!canCommit) return;
  const text = `leaves its commit index at ${after.commit}, although a majority holds index ${replicated} of its term`;
  report("commit-not-advanced", text);
}

function checkAppendResponse(step: TracedStep, { from, hint, index, term }: AppendResponse, report: Report): void {
  const { after, before } = step;
  const oldMatch = before.match.get(from);
  const match = after.match.get(from);
  if (oldMatch === undefined || match === undefined) return;
  if (term < before.term) {
    if (match <= oldMatch) return;
    report("old-response-counted", `leads term ${after.term} and counts an acknowledgement of term ${term}`);
  } else if (O.isNone(hint)) {
    if (match === Math.max(oldMatch, index)) return;
    report(
      "match-not-updated",
      `has match index ${match} for node ${from} after its acknowledgement of index ${index}`,
    );
  } else if (match < after.last && peersWithoutEntries(step).includes(from)) {
    report("no-retry", `sends nothing to node ${from} after its rejection`);
  }
}

function checkSentToAll(skipped: readonly NodeId[], what: "append" | "heartbeat", report: Report): void {
  if (skipped.length > 0) report("not-sent-to-all", `sends no ${what} to ${nodesInWords(skipped)}`);
}

/** A leader that hears from a follower whose log is behind must send it entries. */
function checkCatchUp(step: TracedStep, follower: NodeId, report: Report): void {
  const { last, match: matches } = step.after;
  const match = matches.get(follower) ?? last;
  if (match >= last || !peersWithoutEntries(step).includes(follower)) return;
  const text = `hears from node ${follower}, which matches up to index ${match} of ${last}, and sends no append`;
  report("follower-left-behind", text);
}

/** The highest index that a majority holds, by the leader's own account. */
function replicatedIndex(step: TracedStep): number {
  const { after } = step;
  const descending = [after.last, ...matchesOfPeers(step).map(([, match]) => match)].sort((a, b) => b - a);
  return descending[quorumOf(after) - 1];
}

function matchesOfPeers({ after, node }: TracedStep): readonly (readonly [peer: NodeId, match: number])[] {
  return [...after.match].filter(([id]) => id !== node);
}

function peersWithoutEntries(step: TracedStep): readonly NodeId[] {
  return peersWithout(step, "Append", "InstallSnapshot");
}
