// Checks single steps of another implementation against Figure 2, given the node's state before and after each step.
// The rules for each role are in `steps/`.
//
// A step is checked on its own, so it does not matter how a test built the node or who made up the message. Requests
// are run through the reducer from the same state. Responses and local messages are checked against the rules for
// candidates and leaders. Only a step that endangers safety is a violation. Any other difference is a deviation.
import type { NodeId } from "../../../core/entry.ts";
import type { Append, RequestVote } from "../../../core/message.ts";
import { isFromPeer } from "../../../core/message_origin.ts";
import type { TracedState, TracedStep } from "./traced_step.ts";
import { type FoundViolation, violation } from "./violation.ts";
import { type CheckedStep, type Report, StepFindings } from "./steps/findings.ts";
import { checkLeaderStep } from "./steps/leader.ts";
import { checkAppend, checkHeartbeatCommit, checkLeaderContact } from "./steps/follower.ts";
import { checkCampaign, checkVoteRequest, ElectionCheck } from "./steps/election.ts";

/** The violation of a node that is in `term`, but answers an older request positively. */
export function requestOfOldTerm(request: Append | RequestVote, term: number, line: number): FoundViolation {
  const { term: requestTerm, to: node, type } = request;
  return violation(line, { kind: "old-request-granted", node, term, requestTerm, request: type });
}

/** Checks the steps of one group in order. */
export class StepChecker {
  readonly #elections = new ElectionCheck();
  /** Each node's state after its latest step. */
  readonly #states = new Map<NodeId, TracedState>();

  check(traced: TracedStep): CheckedStep {
    const { after, before, node } = traced;
    const step = { ...traced, before, after }; // `traced` may parse its states on each read
    const findings = new StepFindings(step);
    this.#applyRules(step, findings.report);
    this.#states.set(node, after);
    // A node that is not a member, or not initialized yet, may ignore everything.
    return { violations: findings.violations, deviations: before.match.has(node) ? findings.deviations : [] };
  }

  #applyRules(step: TracedStep, report: Report): void {
    const { after, before, message } = step;
    checkTerm(step, report);
    if (message.type === "RequestVote") checkVoteRequest(step, message, report);
    if (message.type === "Append") checkAppend(step, message, report);
    if (message.type === "Append" || message.type === "Heartbeat") checkLeaderContact(step, message, report);
    if (message.type === "Campaign" && before.role !== "leader") checkCampaign(step, report);
    this.#elections.check(step, report);
    if (message.type === "Heartbeat") checkHeartbeatCommit(step, message, this.#states.get(message.from), report);
    if (after.role === "leader") checkLeaderStep(step, report);
  }
}

/**
 * The rules for all servers: a term never falls, an older message changes nothing, and a newer one makes a follower.
 */
function checkTerm({ after, before, message }: TracedStep, report: Report): void {
  if (after.term < before.term) report("term-decreases", `goes back from term ${before.term} to term ${after.term}`);
  if (after.term === before.term && before.vote !== 0 && after.vote === 0) {
    report("vote-cleared", `forgets its vote for node ${before.vote} in term ${before.term}`);
  }
  if (!isFromPeer(message)) return;
  const isChanged = after.role !== before.role || after.vote !== before.vote || after.lead !== before.lead;
  if (message.term > 0 && message.term < before.term && isChanged) {
    report("old-message-obeyed", `is in term ${before.term}, but acts on a ${message.type} of term ${message.term}`);
  }
  if (message.term <= before.term || message.type === "TimeoutNow") return;
  if (after.term >= message.term && after.role === "follower") return;
  report(
    "higher-term-ignored",
    `is a ${after.role} in term ${after.term} after a ${message.type} of term ${message.term}`,
  );
}
