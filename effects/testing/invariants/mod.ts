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
export {
  acknowledgementsAreVerified,
  allChecks,
  type Bounds,
  type Check,
  type ClusterView,
  type Commits,
  commitsHaveMajorities,
  type Committed,
  type CommittedEntries,
  committedStays,
  electionSafety,
  electionsHaveMajorities,
  everyRoleChangeIsExplained,
  type HostView,
  leaderAppendOnly,
  leaderCompleteness,
  leadersCountTheirOwnTerm,
  logMatching,
  lostEntriesAreProtected,
  matchesOnlyGrow,
  nobodyObjects,
  nothingGoesBack,
  oneChangeAtATime,
  oneLeaseAtATime,
  oneVotePerTerm,
  onlyDurableIsApplied,
  onlyVotersCampaign,
  promisesAreKept,
  queuesEnd,
  type ReadOptions,
  readsAreLinearizable,
  type Recovered,
  stateMachineSafety,
  type Stepped,
  unfitNodesNeverLead,
  Violation,
  votersAreLoyal,
  votersWait,
} from "../../checks/invariants/mod.ts";
