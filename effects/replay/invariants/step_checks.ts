/**
 * The invariants that compare a node before a step with the node after it, and remember nothing of earlier steps.
 *
 * @module
 */
import type { Check } from "../check.ts";
import { queuesEnd } from "./bounds.ts";
import { oneVotePerTerm } from "./elections.ts";
import { leaderAppendOnly, leadersCountTheirOwnTerm, matchesOnlyGrow, oneChangeAtATime } from "./leaders.ts";
import { nothingGoesBack, onlyDurableIsApplied } from "./monotonic.ts";
import { acknowledgementsAreVerified, everyRoleChangeIsExplained, nobodyObjects } from "./outboxes.ts";
import { onlyVotersCampaign, votersAreLoyal, votersWait } from "./voters.ts";
import { logsSayWhatTheyWrote, ownCommitsStay } from "./whole_logs.ts";

/** Their `stepped` can be asked about any step of any run, in any order. */
export const STEP_CHECKS: readonly Check[] = [
  nobodyObjects(),
  nothingGoesBack(),
  oneVotePerTerm(),
  ownCommitsStay(),
  leaderAppendOnly(),
  logsSayWhatTheyWrote(),
  onlyDurableIsApplied(),
  leadersCountTheirOwnTerm(),
  matchesOnlyGrow(),
  oneChangeAtATime(),
  acknowledgementsAreVerified(),
  everyRoleChangeIsExplained(),
  onlyVotersCampaign(),
  votersAreLoyal(),
  votersWait(),
  queuesEnd(),
];
