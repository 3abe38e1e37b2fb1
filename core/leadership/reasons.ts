// Why leadership moves. Recordings and peers carry these names, so they must never change.

/** The ways in which a follower can find its leader worse than itself. */
export type Defect = "SlowToMajority" | "MissesMember" | "AppliesLate" | "WorkInterrupted";

/** The moves that need no attention. */
export type PlannedReason =
  | "Requested"
  | "Shutdown"
  | "Removal"
  | "Deploy"
  | "HigherPriority"
  | "JobAbsent"
  | "TieBreaker";

export type MoveReason =
  | Defect
  | PlannedReason
  | "DiskStalled"
  | "StateMachineStalled"
  | "RecentStall"
  | "DiskFull"
  | "Damaged"
  | "LeaseRevoked"
  | "JobFailed"
  | "JobStuck"
  | "UnreadableState"
  | "SnapshotOutrun";
