// The invariants that need only the node before and after one step.
import type { Check } from "./check.ts";
import { queuesEnd } from "./bounds.ts";
import { oneVotePerTerm } from "./elections.ts";
import { lostEntriesAreProtected, unfitNodesNeverLead } from "./fitness.ts";
import { leaderAppendOnly, leadersCountTheirOwnTerm, matchesOnlyGrow, oneChangeAtATime } from "./leaders.ts";
import { nothingGoesBack, onlyDurableIsApplied } from "./monotonic.ts";
import { acknowledgementsAreVerified, everyRoleChangeIsExplained, nobodyObjects } from "./outboxes.ts";
import { onlyVotersCampaign, votersAreLoyal, votersWait } from "./voters.ts";
import { logWritesAreReported, ownCommitsAreImmutable } from "./whole_logs.ts";

/** Checks whose `stepped` is stateless, so it can be called for steps of any run in any order. */
export const STEP_CHECKS: readonly Check[] = [
  nobodyObjects(),
  nothingGoesBack(),
  oneVotePerTerm(),
  ownCommitsAreImmutable(),
  leaderAppendOnly(),
  logWritesAreReported(),
  onlyDurableIsApplied(),
  leadersCountTheirOwnTerm(),
  matchesOnlyGrow(),
  oneChangeAtATime(),
  acknowledgementsAreVerified(),
  everyRoleChangeIsExplained(),
  onlyVotersCampaign(),
  unfitNodesNeverLead(),
  lostEntriesAreProtected(),
  votersAreLoyal(),
  votersWait(),
  queuesEnd(),
];
