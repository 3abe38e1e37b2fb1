// The standard set of invariant checks.
import { type Bounds, queuesEnd } from "./bounds.ts";
import type { Check } from "./check.ts";
import { CommittedEntries } from "./committed.ts";
import { promisesAreKept } from "./durable_promises.ts";
import { electionSafety, oneVotePerTerm } from "./elections.ts";
import { lostEntriesAreProtected, unfitNodesNeverLead } from "./fitness.ts";
import {
  leaderAppendOnly,
  leaderCompleteness,
  leadersCountTheirOwnTerm,
  matchesOnlyGrow,
  oneChangeAtATime,
} from "./leaders.ts";
import { logMatching } from "./log_matching.ts";
import { commitsHaveMajorities, electionsHaveMajorities } from "./majorities.ts";
import { acknowledgementsAreVerified, everyRoleChangeIsExplained, nobodyObjects } from "./outboxes.ts";
import { committedStays, nothingGoesBack, onlyDurableIsApplied } from "./monotonic.ts";
import { readsAreLinearizable } from "./reads.ts";
import { stateMachineSafety } from "./state_machine_safety.ts";
import { onlyVotersCampaign, votersAreLoyal, votersWait } from "./voters.ts";

/** Creates the checks for one run of one cluster. They keep history, so do not share them between runs. */
export function allChecks(bounds: Bounds = {}): readonly Check[] {
  const committed = new CommittedEntries();
  return [
    electionSafety(),
    leaderAppendOnly(),
    logMatching(),
    leaderCompleteness(committed),
    stateMachineSafety(),
    nothingGoesBack(),
    onlyDurableIsApplied(),
    oneVotePerTerm(),
    committedStays(committed),
    electionsHaveMajorities(),
    commitsHaveMajorities(),
    leadersCountTheirOwnTerm(),
    oneChangeAtATime(),
    promisesAreKept(committed),
    acknowledgementsAreVerified(),
    everyRoleChangeIsExplained(),
    nobodyObjects(),
    readsAreLinearizable({ committed }),
    votersWait(),
    votersAreLoyal(),
    onlyVotersCampaign(),
    unfitNodesNeverLead(),
    lostEntriesAreProtected(),
    matchesOnlyGrow(),
    queuesEnd(bounds),
  ];
}
