// Decides from the members' samples which voters are full or excused, and whose disk limits writes. Each node decides by itself.
// docs/maintainers/disk-space.md defines the terms, and has the invariants.
import { type Configuration, isLearner } from "../configuration.ts";
import type { NodeId } from "../entry.ts";
import { voteResult } from "../quorum.ts";
import {
  AMPLIFICATION,
  isAmple,
  LEVELS,
  roomAbove,
  type Space,
  usableRoom,
  type Volume,
  withReserve,
} from "./reserve.ts";

/** A voter that has been silent for this long takes no writes, so its disk must not block them. */
const MAX_SILENCE_MS = 5_000;

/** A peer is asked for a new sample once writes have taken this share of the room for a burst. */
const REFRESH_SHARE = 0.0625;

/** What a member, this node included, has last reported. */
export interface MemberReport {
  /** Each measurement is a new object. */
  readonly space: Space | undefined;
  readonly silentMs: number;
  readonly isStalled: boolean;
  /** Whether the member could lead, which implies that its state is intact. */
  readonly isEligible: boolean;
  readonly applied: number;
}

/** What this node knows when it assesses the disks. */
export interface DiskObservation {
  readonly now: number;
  readonly self: NodeId;
  readonly leader: NodeId | null;
  readonly configuration: Configuration;
  readonly commit: number;
  /** The state is replicated, so its size also determines the peers' reserves. */
  readonly stateBytes: number;
  /** The total size of the entries that this node has written to its log. */
  readonly writtenBytes: number;
  readonly reports: ReadonlyMap<NodeId, MemberReport>;
}

/** One measurement of a member's volume, with what follows from it. */
export interface Sample {
  readonly id: NodeId;
  readonly space: Space;
  readonly disk: Volume;
  /** The value of `writtenBytes` when the sample arrived. */
  readonly writtenBytes: number;
  /** The value of `writtenBytes` at which a burst would have used up half of the reserve. */
  readonly burstLimit: number;
  /** Whether the volume is below its reserve, or has not yet risen to the level at which writes resume. */
  readonly isFull: boolean;
  /** This node's commit index when the sample arrived, and when the previous one did. */
  readonly commit: number;
  readonly earlierCommit: number;
}

export interface DiskVerdict {
  readonly samples: ReadonlyMap<NodeId, Sample>;
  /** The voters that are below their reserve and block writes. */
  readonly full: readonly NodeId[];
  /** The voters that are below their reserve, but that the cluster can do without. */
  readonly excused: readonly NodeId[];
  /** The member with the least room among those that must be able to store every write. */
  readonly limit: Sample | undefined;
  /** The peers to ask for a new sample. */
  readonly outdated: readonly NodeId[];
  /** When to assess again, unless a report, a write or a new configuration comes first. */
  readonly nextAt: number;
}

/** The verdict before the first assessment. */
export function noVerdict(): DiskVerdict {
  return { samples: new Map(), full: [], excused: [], limit: undefined, outdated: [], nextAt: -Infinity };
}

/**
 * What the cluster requires of a member's disk. A `needed` member must store every write. A `spare` one is a voter that the
 * others can replace. An `uninvolved` one has no part in commits.
 */
type Role = "needed" | "spare" | "uninvolved";

export function assessDisks(before: DiskVerdict, seen: DiskObservation): DiskVerdict {
  const samples = collectSamples(before, seen);
  const members = Array.from(samples.values(), (sample) => ({ sample, role: roleOf(sample, before, samples, seen) }));
  const fullWithRole = (wanted: Role): readonly NodeId[] =>
    members.filter(({ role, sample }) => sample.isFull && role === wanted).map(({ sample }) => sample.id);
  // A leader cannot postpone its own entries, so its disk limits writes until it has a successor.
  const limiting = members.filter(({ role, sample }) => role === "needed" || sample.id === seen.leader)
    .map(({ sample }) => sample);
  const outdated = limiting.filter((sample) => sample.id !== seen.self && isOutdated(sample, seen)).map(({ id }) => id);
  const isUrgent = outdated.length > 0 || members.some(({ sample }) => !isAmple(sample.disk));
  const waitMs = Math.min(isUrgent ? 0 : Infinity, msUntilNextSilence(seen));
  return {
    samples,
    full: fullWithRole("needed"),
    excused: fullWithRole("spare"),
    limit: withLeastRoom(limiting),
    outdated,
    nextAt: seen.now + waitMs,
  };
}

function withLeastRoom(samples: readonly Sample[]): Sample | undefined {
  if (samples.length === 0) return undefined;
  return samples.reduce((least, sample) => sample.burstLimit < least.burstLimit ? sample : least);
}

/** Whether the writes since a sample have taken a noticeable share of the room that it showed. */
function isOutdated({ burstLimit, writtenBytes }: Sample, seen: DiskObservation): boolean {
  return seen.writtenBytes - writtenBytes > (burstLimit - writtenBytes) * REFRESH_SHARE;
}

/** While all disks are ample, time changes only which members count as silent. */
function msUntilNextSilence({ reports }: DiskObservation): number {
  return Math.min(...Array.from(reports.values(), ({ silentMs }) => MAX_SILENCE_MS - silentMs));
}

/** Whether a majority with ample room could take over from this node. */
export function isDispensable({ excused, samples }: DiskVerdict, seen: DiskObservation): boolean {
  return excused.includes(seen.self) || hasMajority(seen, (id) => id !== seen.self && isAmple(samples.get(id)?.disk));
}

function collectSamples(before: DiskVerdict, seen: DiskObservation): DiskVerdict["samples"] {
  const samples = new Map<NodeId, Sample>();
  for (const id of seen.configuration.members) {
    const space = currentReport(seen, id)?.space;
    const earlier = before.samples.get(id);
    if (space !== undefined) samples.set(id, space === earlier?.space ? earlier : toSample(id, space, earlier, seen));
  }
  return samples;
}

function toSample(id: NodeId, space: Space, earlier: Sample | undefined, seen: DiskObservation): Sample {
  const { commit, stateBytes, writtenBytes } = seen;
  const disk = withReserve(space, stateBytes);
  const isFull = roomAbove(earlier?.isFull ? LEVELS.resume : 1, disk) < 0;
  const burstLimit = writtenBytes + roomAbove(LEVELS.burst, disk) / AMPLIFICATION;
  return { id, space, disk, isFull, writtenBytes, burstLimit, commit, earlierCommit: earlier?.commit ?? 0 };
}

function roleOf(
  { disk, earlierCommit, id, isFull }: Sample,
  before: DiskVerdict,
  samples: DiskVerdict["samples"],
  seen: DiskObservation,
): Role {
  if (isLearner(seen.configuration, id)) return "uninvolved";
  if (isAmple(disk)) return "needed";
  // Compaction keeps a tight volume just around the ample level. So a voter stays excused until the majority is full too.
  const staysExcused = isFull && before.excused.includes(id);
  const hasRoom = (other: NodeId): boolean =>
    staysExcused ? !samples.get(other)?.isFull : isAmple(samples.get(other)?.disk);
  if (hasMajority(seen, hasRoom)) return "spare";
  // A peer that postpones entries would never see the deletes that could unblock the cluster.
  const lags = id !== seen.self && (seen.reports.get(id)?.applied ?? 0) < earlierCommit;
  return lags && usableRoom(disk) < 0 ? "uninvolved" : "needed";
}

/** Whether the working voters that meet a condition can commit alone. */
export function hasMajority(seen: DiskObservation, meets: (id: NodeId, report: MemberReport) => boolean): boolean {
  const votes = seen.configuration.members.map((id) => {
    const report = currentReport(seen, id);
    return report !== undefined && !report.isStalled && meets(id, report);
  });
  return voteResult(seen.configuration, votes) === "won";
}

function currentReport({ reports }: DiskObservation, id: NodeId): MemberReport | undefined {
  const report = reports.get(id);
  return report !== undefined && report.silentMs < MAX_SILENCE_MS ? report : undefined;
}
