// The types that 0.10.0 added or corrected, as programs write and infer them. This file is only type-checked.
import * as raft from "../../../../mod.ts";

type LocalOptions = Extract<raft.StartJobOptions, { local: string }>;
type ClusterOptions = Exclude<raft.StartJobOptions, LocalOptions>;
type LeaderOptions = Parameters<typeof raft.runOnLeader>[0];

/** An interface can extend each form of the options. */
interface OwnLocal extends LocalOptions {
  readonly team: string;
}
interface OwnLeader extends Extract<LeaderOptions, { id: number }> {
  readonly team: string;
}

export const started = (local: OwnLocal, leader: OwnLeader) => [
  raft.startJob(local, () => {}),
  raft.runOnLeader(leader, () => {}),
];

/** `jobGraceMs` is a field of these options, and not of `MemberOptions`. */
export const graces: [keyof LocalOptions, keyof ClusterOptions, keyof LeaderOptions] = [
  "jobGraceMs",
  "jobGraceMs",
  "jobGraceMs",
];
export const isMemberOption: "jobGraceMs" extends keyof raft.MemberOptions ? true : false = false;
