// Raft's invariants, as checks that observe every step of every node.
export { allChecks } from "./all_checks.ts";
export { type Bounds, judgeStatus, queuesEnd } from "./bounds.ts";
export {
  type Check,
  type ClusterView,
  type HostView,
  type Recovered,
  type Stepped,
  violated,
  Violation,
} from "./check.ts";
export { type Commits, type Committed, CommittedEntries, CommittedTerms } from "./committed.ts";
export {
  assertDurableCommit,
  assertDurableLog,
  assertDurablePromise,
  assertValidWrite,
  DISK_INVARIANTS,
} from "./disks.ts";
export { promisesAreKept } from "./durable_promises.ts";
export { ELECTION_SAFETY, electionSafety, oneVotePerTerm } from "./elections.ts";
export { assertOneLease, lostEntriesAreProtected, ONE_LEASE, oneLeaseAtATime, unfitNodesNeverLead } from "./fitness.ts";
export {
  assertHasCommittedEntries,
  LEADER_COMPLETENESS,
  leaderAppendOnly,
  leaderCompleteness,
  leadersCountTheirOwnTerm,
  matchesOnlyGrow,
  oneChangeAtATime,
} from "./leaders.ts";
export { logMatching, logMatchingWithin } from "./log_matching.ts";
export { firstReplaced } from "./logs.ts";
export { commitsHaveMajorities, electionsHaveMajorities } from "./majorities.ts";
export {
  assertMatchesCommitted,
  COMMITTED_STAYS,
  committedStays,
  committedStaysIn,
  nothingGoesBack,
  onlyDurableIsApplied,
} from "./monotonic.ts";
export { acknowledgementsAreVerified, everyRoleChangeIsExplained, nobodyObjects } from "./outboxes.ts";
export { assertFreshRead, LINEARIZABLE_READS, type ReadOptions, readsAreLinearizable } from "./reads.ts";
export { stateMachineSafety } from "./state_machine_safety.ts";
export { STEP_CHECKS } from "./step_checks.ts";
export { onlyVotersCampaign, votersAreLoyal, votersWait } from "./voters.ts";
export { assertLogsMatch, logWritesAreReported, ownCommitsAreImmutable, WHOLE_LOGS_MATCH } from "./whole_logs.ts";
