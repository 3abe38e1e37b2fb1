// Describes and classifies the reasons for which a node moves leadership to another. A planned move, such as the
// transfer before a shutdown, is no problem unless clients have noticed it.
import type { NodeId } from "../../../core/entry.ts";
import type { MoveReason, PlannedReason } from "../../../core/leadership/reasons.ts";
import { THRESHOLDS } from "./thresholds.ts";
import type { Finding } from "./finding.ts";

const WHY_PLANNED: Readonly<Record<PlannedReason, string>> = {
  Requested: "a transfer was requested",
  Shutdown: "it is shutting down",
  Removal: "it is being removed from the cluster",
  Deploy: "it is an ephemeral member that is leaving, or that waits for a rollout",
  HigherPriority: "its successor has a higher priority",
  JobAbsent: "its successor has the job that it lacks",
  TieBreaker: "it is a tie-breaker",
};

/** The wording of each reason. "It" is the leader that is replaced. */
export const WHY_MOVED: Readonly<Record<MoveReason, string>> = {
  ...WHY_PLANNED,
  SlowToMajority: "its round trips to a majority are slow",
  MissesMember: "it reaches a member late or not at all",
  AppliesLate: "it applies entries much later than its followers",
  WorkInterrupted: "its lease keeps lapsing, which aborts its work",
  DiskStalled: "its disk is stalled",
  StateMachineStalled: "its state machine is stalled",
  RecentStall: "its priority is suspended after a stall",
  DiskFull: "its disk is nearly full",
  Damaged: "its data is damaged",
  LeaseRevoked: "its work needs a new term after a failed transfer",
  JobFailed: "its job has failed",
  JobStuck: "its job has not returned after an abort",
  UnreadableState: "its release cannot read the state",
  SnapshotOutrun: "it makes snapshots too slowly for a member to catch up",
};

/** No node sends this reason. `explain` reads it from the state of a leader that has become a learner. */
export const DEMOTION = "Demotion";

/** Quotes a recorded reason. One that only a later release knows is shown by its name. */
export function quoteReason(reason: string): string {
  const reasons = { ...WHY_MOVED, [DEMOTION]: "it is no longer a voter" };
  return JSON.stringify(Object.entries(reasons).find(([name]) => name === reason)?.[1] ?? reason);
}

/** Says why `node` has become the leader. */
export function describeMove(node: NodeId, reason: string): string {
  return `Node ${node} replaced the previous leader for the recorded reason ${quoteReason(reason)}.`;
}

const JOB_REASONS: readonly MoveReason[] = ["JobFailed", "JobStuck"];

/** The reasons that cannot result from a stall or a network fault, so the diagnosis does not blame one for the move. */
export const INDEPENDENT_REASONS: readonly MoveReason[] = [
  ...JOB_REASONS,
  "Deploy",
  "HigherPriority",
  "JobAbsent",
  "DiskFull",
  "Damaged",
  "UnreadableState",
];

/** Whether a finding is only a note: a planned move that no client has suffered from. */
export function isPlannedMove(finding: Finding): boolean {
  return isHarmlessMove(finding, Object.keys(WHY_PLANNED));
}

/** Like `isPlannedMove`, but includes the moves that the job causes, for screens that show the job separately. */
export function isRoutineMove(finding: Finding): boolean {
  return isHarmlessMove(finding, [...Object.keys(WHY_PLANNED), ...JOB_REASONS]);
}

function isHarmlessMove({ cause, effects }: Finding, reasons: readonly string[]): boolean {
  if (cause.type !== "HandedOver" && cause.type !== "LeaderChanged") return false;
  // Every move delays writes briefly.
  const notable = effects.filter((effect) => effect.type !== "WritesWaited" || effect.ms >= THRESHOLDS.longDelayMs);
  const parts = cause.type === "LeaderChanged" ? [cause, ...notable] : notable;
  return parts.length > 0 && parts.every((part) => "moveReason" in part && reasons.includes(part.moveReason ?? ""));
}
