// Decides what the members' disks allow.
//
// While a majority has ample room, a voter below its reserve is a faulty minority: it gives up leadership and falls
// behind. Otherwise our own data is filling the volumes, and all nodes reject the commands that can add data, so that
// deletes still reach every replica. Nothing is replicated, and writes resume when there is space.
//
// In terms of the marks of `reserve.ts`: ample room is twice the reserve, and a node that falls behind stops taking entries
// at a quarter of it. Writes resume an eighth above the reserve, and a burst is rejected if it could use up half of it.
import { type Configuration, isLearner } from "../configuration.ts";
import type { NodeId } from "../entry.ts";
import { voteResult } from "../quorum.ts";
import {
  AMPLIFICATION,
  isAmple,
  MARKS,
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
  /** The value of `writtenBytes` at which the volume reaches the mark for bursts. */
  readonly burstLimit: number;
  /** Whether the volume is below its reserve, or has not yet risen to the mark at which writes resume. */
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

export function assessDisks(before: DiskVerdict, seen: DiskObservation): DiskVerdict {
  const samples = collectSamples(before, seen);
  const full: NodeId[] = [];
  const excused: NodeId[] = [];
  const outdated: NodeId[] = [];
  let limit: Sample | undefined;
  for (const [id, sample] of samples) {
    const duty = dutyOf(sample, before, samples, seen);
    if (sample.isFull && duty === "needed") full.push(id);
    if (sample.isFull && duty === "spare") excused.push(id);
    // A leader cannot postpone its own entries, so its disk counts until it has a successor.
    if (duty !== "needed" && id !== seen.leader) continue;
    if (limit === undefined || sample.burstLimit < limit.burstLimit) limit = sample;
    if (id !== seen.self && isOutdated(sample, seen)) outdated.push(id);
  }
  const isTight = [...samples.values()].some(({ disk }) => !isAmple(disk));
  const waitMs = Math.min(isTight || outdated.length > 0 ? 0 : Infinity, msUntilNextSilence(seen));
  return { samples, full, excused, limit, outdated, nextAt: seen.now + waitMs };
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
  const isFull = roomAbove(earlier?.isFull ? MARKS.resume : 1, disk) < 0;
  const burstLimit = writtenBytes + roomAbove(MARKS.burst, disk) / AMPLIFICATION;
  return { id, space, disk, isFull, writtenBytes, burstLimit, commit, earlierCommit: earlier?.commit ?? 0 };
}

/** Whether a member must store every write, or is a voter that the others can replace. Null if it has no part in commits. */
function dutyOf(
  { disk, earlierCommit, id, isFull }: Sample,
  before: DiskVerdict,
  samples: DiskVerdict["samples"],
  seen: DiskObservation,
): "needed" | "spare" | null {
  if (isLearner(seen.configuration, id)) return null;
  if (isAmple(disk)) return "needed";
  // A log that is compacted early keeps its volume near the mark, so an excuse lasts until the majority is full too.
  const staysExcused = isFull && before.excused.includes(id);
  const hasRoom = (other: NodeId): boolean =>
    staysExcused ? !samples.get(other)?.isFull : isAmple(samples.get(other)?.disk);
  if (hasMajority(seen, hasRoom)) return "spare";
  // A peer that postpones entries would never see the deletes that could unblock the cluster.
  const lags = id !== seen.self && (seen.reports.get(id)?.applied ?? 0) < earlierCommit;
  return lags && usableRoom(disk) < 0 ? null : "needed";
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
