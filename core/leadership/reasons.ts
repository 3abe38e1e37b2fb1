// Why leadership moves. Recordings and peers carry these names, so they must never change.

/** The ways in which a follower can find its leader worse than itself. */
export type Defect = "SlowToMajority" | "MissesMember" | "AppliesLate" | "WorkInterrupted";

export type MoveReason =
  | Defect
  | "TieBreaker"
  | "JobFailed"
  | "JobStuck"
  | "SnapshotOutrun";
