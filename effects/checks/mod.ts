// Checks of a run that is known only by its messages: Raft's safety rules, the likely causes of a violation, and
// mistakes in a deployment. `invariants/` checks runs whose states are known, and `cluster/` produces such runs.
export { type BugId, BUGS, type Suspect, suspect } from "./causes/bugs.ts";
export { suspectsOf } from "./causes/diagnose_violation.ts";
export { highest, History, until } from "./causes/history.ts";
export {
  acknowledgedBy,
  endOf,
  hasArrived,
  isCampaign,
  isFromLeader,
  isRefusal,
  isReplication,
  isResponse,
  type LoggedMessage,
  type NodeEvent,
  ofType,
  summaryOf,
  type Transit,
} from "./causes/transit.ts";
export { adviseAuthor, adviseOnEmptyNode, adviseUserOf } from "./deployment/advice.ts";
export {
  type DatedProcess,
  describeDuplicateId,
  DUPLICATE_ID_DIAGNOSIS,
  type DuplicateId,
  findDuplicateId,
} from "./deployment/duplicate_ids.ts";
export {
  blockingApply,
  describeWork,
  diagnoseWork,
  MIN_BLOCKING_MS,
  type ProcessEnd,
  unfinishedWork,
  type Work,
} from "./deployment/host_work.ts";
export {
  describeUndelivered,
  diagnoseUndelivered,
  type Undelivered,
  UndeliveredData,
} from "./deployment/undelivered.ts";
export {
  type Cause,
  causeIds,
  causeLine,
  describeDiagnosis,
  diagnose,
  type Diagnosis,
  NO_DIAGNOSIS,
  possibleIf,
  provenIf,
} from "./diagnosis.ts";
export { changesMembership, checkMessage, checkWithVoters } from "./safety/check_message.ts";
export { CommitProof } from "./safety/commit_proof.ts";
export { describeViolation } from "./safety/describe_violation.ts";
export { ElectionReview } from "./safety/election_review.ts";
export { castVote, checkLeader, creditVote } from "./safety/elections.ts";
export {
  type CheckResult,
  type Claim,
  digestOf,
  type Evidence,
  initialEvidence,
  isMajority,
  majorityIndex,
  nodeFacts,
  type Observed,
  type SafetyAssumptions,
  type VoterSet,
} from "./safety/evidence.ts";
export { requestOfOldTerm, StepChecker } from "./safety/figure_2.ts";
export { lastEntry } from "./safety/steps/queries.ts";
export type { Deviation, DeviationKind } from "./safety/steps/findings.ts";
export type { Gap, GapKind, SkippedRules } from "./safety/gaps.ts";
export { describePosition, isNewer } from "./safety/leader_logs.ts";
export { termsOfLostMessages } from "./safety/lost_lines.ts";
export {
  COMPLETE_LOG_RULES,
  MAJORITY_RULES,
  type ProofLine,
  type SafetyRule,
  type SafetyViolation,
} from "./safety/rules.ts";
export { Survey, TINYKV_BOOTSTRAP } from "./safety/survey.ts";
export type { TracedState, TracedStep } from "./safety/traced_step.ts";
export {
  type Divergence,
  type FoundViolation,
  type MachineEvent,
  violation,
  type ViolationFacts,
  withProof,
} from "./safety/violation.ts";
export { withQuickCampaigns } from "./unapplied_changes.ts";
