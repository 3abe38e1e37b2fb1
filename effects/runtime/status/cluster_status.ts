// The cluster overview that `GET /cluster`, the status page and `raftfold status` show.
import * as t from "io-ts";
import { type JobStatus, JobStatusCodec } from "../node/contract/job_status.ts";

/** Null means unknown in every field. */
export interface MemberOverview {
  readonly id: number;
  /** `leader`, `follower`, `learner`, `removed`, `none` for a refused empty node, or `voter` if it is unreachable. */
  readonly role: string;
  /** `up`, `stalled`, `unreachable`, or `empty` if a node without data has taken its place. */
  readonly state: string;
  readonly address: string | null;
  /** Where the member serves its status page. Present only if that is known. */
  readonly http?: string;
  readonly version: string | null;
  /** The number of committed entries that the member has yet to receive or apply. */
  readonly lag: number | null;
  readonly lastContactMs: number | null;
  /** Relative to the median of the members' clocks. */
  readonly clockOffsetMs: number | null;
  readonly freeDiskBytes: number | null;
  /** Present only for a tie-breaker. */
  readonly tieBreaker?: boolean;
  /** Present only if it is known and some member has set one. */
  readonly appVersion?: number;
}

export interface ClusterStatus {
  /** `healthy`, `degraded` or `unavailable`. */
  readonly health: string;
  /** Ongoing problems, the most severe first. */
  readonly problems: readonly string[];
  /** What to do about the problems. */
  readonly nextSteps?: readonly string[];
  /** Remarks that do not affect `health`, such as members whose HTTP port did not answer, or the job's trouble. */
  readonly notes: readonly string[];
  /** The notes about what keeps going wrong, which the screens show near the top. */
  readonly warnings?: readonly string[];
  /** The notes about a release in progress: the nodes that it waits for, and their trials. */
  readonly release?: readonly string[];
  /** The version of the machine that is in force. If it is present, each member's `appVersion` is that of its machine. */
  readonly machineVersion?: number;
  /** The latest elections and outages that are over, the newest first. They do not affect `health`. */
  readonly recent?: readonly string[];
  /** How many more voters can fail before writes stop. Null if the quorum is already lost. */
  readonly failureTolerance: number | null;
  /** The job, if a member has one. It affects neither `health` nor `problems`, so that a deploy can ship its fix. */
  readonly job?: JobStatus;
  readonly cluster: string;
  readonly leader: number | null;
  readonly term: number;
  readonly commit: number;
  /** The node from which contact is measured: the leader if it answered, otherwise the node that was asked. */
  readonly observer: number;
  readonly members: readonly MemberOverview[];
}

export const NumberOrNull: t.Type<number | null> = t.union([t.number, t.null]);
export const StringOrNull: t.Type<string | null> = t.union([t.string, t.null]);

/** Enumerations are plain strings, so that the CLI can show the status of a newer release. */
export const ClusterStatus: t.Type<ClusterStatus> = t.intersection([
  t.partial({
    job: JobStatusCodec,
    machineVersion: t.number,
    release: t.readonlyArray(t.string),
    nextSteps: t.readonlyArray(t.string),
    recent: t.readonlyArray(t.string),
    warnings: t.readonlyArray(t.string),
  }),
  t.type({
    health: t.string,
    problems: t.readonlyArray(t.string),
    notes: t.readonlyArray(t.string),
    failureTolerance: NumberOrNull,
    cluster: t.string,
    leader: NumberOrNull,
    term: t.number,
    commit: t.number,
    observer: t.number,
    members: t.readonlyArray(t.intersection([
      t.partial({ appVersion: t.number, http: t.string, tieBreaker: t.boolean }),
      t.type({
        id: t.number,
        role: t.string,
        state: t.string,
        address: StringOrNull,
        version: StringOrNull,
        lag: NumberOrNull,
        lastContactMs: NumberOrNull,
        clockOffsetMs: NumberOrNull,
        freeDiskBytes: NumberOrNull,
      }),
    ])),
  }),
]);
