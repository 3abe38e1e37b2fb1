// The reasons for a move of leadership, in words.
import type { MoveReason } from "../../../core/leadership/reasons.ts";

/** "It" is the leader that is replaced. */
export const WHY_MOVED: Readonly<Record<MoveReason, string>> = {
  SlowToMajority: "its round trips to a majority are slow",
  MissesMember: "it reaches a member late or not at all",
  AppliesLate: "it applies entries much later than its followers",
  WorkInterrupted: "its lease keeps lapsing, which aborts its work",
  TieBreaker: "it is a tie-breaker",
  JobFailed: "its job has failed",
  JobStuck: "its job has not returned after an abort",
  SnapshotOutrun: "it makes snapshots too slowly for a member to catch up",
};
