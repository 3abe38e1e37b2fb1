/**
 * Raft's invariants as checks: the properties of Figure 3, and further rules on durability, elections and reads. A
 * check observes every step of every node and throws a {@linkcode Violation} when its invariant fails. In the steady
 * state, all checks together cost about a microsecond per step, whatever the log's length.
 *
 * ```ts
 * import { assertThrows } from "@std/assert";
 * import * as E from "fp-ts/lib/Either.js";
 * import { bootstrap, DEFAULT_OPTIONS, step } from "@raftfold/raftfold/core";
 * import { nothingGoesBack, Violation } from "@raftfold/raftfold/invariants";
 *
 * const check = nothingGoesBack();
 * const node = bootstrap({ id: 1, options: DEFAULT_OPTIONS }, [1, 2, 3]);
 * if (E.isRight(node)) {
 *   const message = { type: "Campaign" } as const;
 *   const [candidate, outbox] = step(node.right, message);
 *   const host = { id: 1, incarnation: 1, node: candidate, log: () => candidate.log };
 *   const cluster = { hosts: [host] };
 *   check.stepped?.({ host, before: node.right, message, after: candidate, outbox }, cluster);
 *   const back = { host, before: candidate, message, after: node.right, outbox };
 *   assertThrows(() => check.stepped?.(back, cluster), Violation, "the term of node 1 decreased from 1 to 0");
 * }
 * ```
 *
 * @module
 */
export { allChecks } from "../../replay/checks/invariants/all_checks.ts";
export { type Bounds, queuesEnd } from "../../replay/checks/invariants/bounds.ts";
export {
  type Check,
  type ClusterView,
  type HostView,
  type Recovered,
  type Stepped,
  Violation,
} from "../../replay/checks/check.ts";
export type { Commits, Committed, CommittedEntries } from "../../replay/checks/invariants/committed.ts";
export { promisesAreKept } from "../../replay/checks/invariants/durable_promises.ts";
export { electionSafety, oneVotePerTerm } from "../../replay/checks/invariants/elections.ts";
export {
  lostEntriesAreProtected,
  oneLeaseAtATime,
  unfitNodesNeverLead,
} from "../../replay/checks/invariants/fitness.ts";
export {
  leaderAppendOnly,
  leaderCompleteness,
  leadersCountTheirOwnTerm,
  matchesOnlyGrow,
  oneChangeAtATime,
} from "../../replay/checks/invariants/leaders.ts";
export { logMatching } from "../../replay/checks/invariants/log_matching.ts";
export { commitsHaveMajorities, electionsHaveMajorities } from "../../replay/checks/invariants/majorities.ts";
export {
  acknowledgementsAreVerified,
  everyRoleChangeIsExplained,
  nobodyObjects,
} from "../../replay/checks/invariants/outboxes.ts";
export { committedStays, nothingGoesBack, onlyDurableIsApplied } from "../../replay/checks/invariants/monotonic.ts";
export { type ReadOptions, readsAreLinearizable } from "../../replay/checks/invariants/reads.ts";
export { stateMachineSafety } from "../../replay/checks/invariants/state_machine_safety.ts";
export { onlyVotersCampaign, votersAreLoyal, votersWait } from "../../replay/checks/invariants/voters.ts";
