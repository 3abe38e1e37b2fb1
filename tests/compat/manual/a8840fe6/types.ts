// The types that 0.9.0 added, as programs write and infer them. This file is only type-checked.
import type * as E from "fp-ts/lib/Either.js";
import type * as core from "../../../../core/mod.ts";
import { foldPersists, peerMessageFor, Persist } from "../../../../effects/host/mod.ts";
import * as raft from "../../../../mod.ts";

const member = { id: 1, cluster: ["a:7001"] };
const job: raft.LeaderJob = () => {};
const add = (sum: number, by: number): number => sum + by;

type LocalOptions = Extract<raft.StartJobOptions, { local: string }>;
type LeaderOptions = Parameters<typeof raft.runOnLeader>[0];

export const local: LocalOptions = { local: "reports", jobGraceMs: 20_000 };
export const options: raft.StartJobOptions[] = [local, { ...member, jobGraceMs: 0 }];
export const ofLeader: LeaderOptions = { ...member, jobGraceMs: 20_000 };

export function graceOf(given: raft.StartJobOptions): number | undefined {
  return "jobGraceMs" in given ? given.jobGraceMs : undefined;
}

export const started = [
  raft.startJob({ local: "reports", jobGraceMs: 20_000 }, job),
  raft.runOnLeader({ ...member, jobGraceMs: 20_000 }, job),
  raft.replicate({ ...member, jobGraceMs: 20_000 }, add, 0, job),
];

/** A program may have had a field of this name before. */
const own = { ...member, jobGraceMs: "20s" };
export const ownOptions: raft.StartJobOptions = own;
export const withOwn = [raft.startJob(own, job), raft.runOnLeader(own, job), raft.replicate(own, add, 0)];

/** A complete set of the earlier options is still enough. */
export const withAll = (all: Required<raft.MemberOptions>) => raft.runOnLeader(all, job);

export const holder: raft.JobStatus["local"][] = [undefined, { name: "reports", pid: 7 }];

export function recover(stored: readonly Persist[]): core.Durable | { position: number; message: string } {
  const folded = foldPersists([1, 2, 3], stored);
  return folded._tag === "Right" ? folded.right : folded.left;
}

export const writesOf = (outbox: core.Outbox): unknown[] => outbox.filter(Persist.is).map(Persist.encode);

export const received = (json: unknown): E.Either<unknown, core.Message> => peerMessageFor(1).decode(json);
