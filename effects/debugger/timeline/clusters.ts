// Sorts recorded runs into clusters. A node id identifies neither a cluster nor a data directory: a node can lose its
// volume, and two clusters can number their nodes alike. Terms and indexes are comparable only within one cluster.
//
// Runs belong together unless something proves otherwise: different cluster ids, two nodes that used one id at the same
// time, or a bootstrap after other nodes had committed entries.
import { groupBy } from "../../base/group_by.ts";
import { MESSAGE_TYPES } from "../../wire/message_table.ts";
import { RecordingError } from "../../base/input/recording_error.ts";
import type { Replacement } from "./timeline.ts";
import type { Track, TrackRun } from "./track.ts";

/** The runs of a track that used one data directory. Times are Unix milliseconds, or NaN without dates. */
interface Incarnation {
  readonly track: Track;
  readonly runs: readonly TrackRun[];
  readonly from: number;
  readonly to: number;
  readonly clusterIds: readonly string[];
  readonly name: string | undefined;
  /** When the node was elected with an empty log, or Infinity. */
  readonly foundedAt: number;
  /** When the node first knew of a committed entry, or Infinity. */
  readonly committedAt: number;
}

/** Incarnations that are known to belong to one cluster. */
type Group = readonly Incarnation[];

export interface ClusterTracks {
  /** One track per node. */
  readonly tracks: readonly Track[];
  /** The nodes that went on to a second cluster, with times in Unix milliseconds. */
  readonly replacements: readonly Replacement[];
}

/** Returns the clusters, the oldest first. Throws if two recordings of a node cannot be put in order. */
export function sortIntoClusters(tracks: readonly Track[], keys: number): readonly ClusterTracks[] {
  const incarnations = tracks.flatMap(incarnationsOf);
  let groups: readonly Group[] = incarnations.toSorted(byStart).map((incarnation) => [incarnation]);
  // Merges the groups of each pair, unless they are already one or `areApart` forbids it.
  const mergeGroups = (
    pairs: readonly (readonly [Incarnation, Incarnation])[],
    areApart: (a: Group, b: Group) => boolean,
  ): void => {
    for (const pair of pairs) {
      const [a, b] = groups.filter((group) => pair.some((incarnation) => group.includes(incarnation)));
      if (b === undefined || areApart(a, b)) continue;
      groups = groups.filter((group) => group !== b).map((group) => group === a ? [...a, ...b] : group);
    }
  };

  // From the strongest evidence to the weakest: a common cluster id, replication, and finally the absence of a conflict.
  const allPairs = groups.flatMap(([a], i) => groups.slice(0, i).map(([b]) => [b, a] as const));
  mergeGroups(allPairs.filter(([a, b]) => sharesId([a], [b]) || isCopy(a, b)), () => false);
  mergeGroups(replicationPairs(incarnations, keys), areIncompatible);
  mergeGroups(allPairs, (a, b) => areIncompatible(a, b) || isFoundedAfter(a, b) || isFoundedAfter(b, a));
  return groups.map((group) => ({
    tracks: tracksOf(incarnations.filter((incarnation) => group.includes(incarnation))),
    replacements: groups.filter((other) => other !== group).flatMap((other) => replacementsIn(other, group)),
  }));
}

function incarnationsOf(track: Track): readonly Incarnation[] {
  const parts: TrackRun[][] = [];
  for (const run of track.runs) {
    if (parts.length === 0 || beginsEmpty(run)) parts.push([]);
    parts[parts.length - 1].push(run);
  }
  return parts.map((runs): Incarnation => {
    const last = runs[runs.length - 1];
    const firstTime = (stepOf: (run: TrackRun) => number | undefined): number =>
      Math.min(...runs.map((run) => {
        const step = stepOf(run);
        return step === undefined ? Infinity : dateOf(track, run, step);
      }));
    return {
      track,
      runs,
      from: dateOf(track, runs[0], runs[0].first),
      to: dateOf(track, last, last.afterLast - 1),
      clusterIds: runs.flatMap(({ clusterIds }) => clusterIds),
      name: runs.find(({ clusterName }) => clusterName !== undefined)?.clusterName,
      foundedAt: firstTime(({ founding }) => founding),
      committedAt: firstTime((run) => firstCommit(track, run)),
    };
  });
}

/** Whether a run started on an empty data directory. */
export function beginsEmpty({ before, state }: Pick<TrackRun, "before" | "state">): boolean {
  return before === 0 && state.term === 0 && state.log.last.index === 0;
}

function firstCommit({ commits }: Track, { afterLast, first }: TrackRun): number | undefined {
  for (let step = first; step < afterLast; step++) if (commits.at(step) > 0) return step;
  return undefined;
}

function dateOf({ times }: Track, { afterLast, began, first }: TrackRun, step: number): number {
  return (began ?? NaN) + (afterLast > first ? times.at(step) : 0);
}

function byStart(a: Incarnation, b: Incarnation): number {
  return a.track === b.track ? a.runs[0].first - b.runs[0].first : a.from - b.from || 0;
}

function sharesId(a: Group, b: Group): boolean {
  return a.some(({ clusterIds }) => clusterIds.some((id) => b.some((other) => other.clusterIds.includes(id))));
}

function haveDifferentIds(a: Group, b: Group): boolean {
  const haveIds = [a, b].every((group) => group.some(({ clusterIds }) => clusterIds.length > 0));
  const names = new Set([...a, ...b].flatMap(({ name }) => name ?? []));
  return names.size > 1 || (haveIds && !sharesId(a, b));
}

/** Whether two nodes may have used one id at the same time. */
function overlap(a: Incarnation, b: Incarnation): boolean {
  return a.track !== b.track && a.track.node === b.track.node && !(a.to < b.from || b.to < a.from);
}

/** Whether two recordings of a node are copies of the same one, as far as can be known. */
function isCopy(a: Incarnation, b: Incarnation): boolean {
  if (!overlap(a, b) || haveDifferentIds([a], [b])) return false;
  const lacksDates = Number.isNaN(a.from) || Number.isNaN(b.from);
  return lacksDates || a.runs.some((runOfA) => b.runs.some((runOfB) => shareSteps(a.track, runOfA, b.track, runOfB)));
}

/** Whether two runs are parts of the same one. Copies that were taken at different times begin and end differently. */
function shareSteps(a: Track, runOfA: TrackRun, b: Track, runOfB: TrackRun): boolean {
  // A step at position `i` of `a` is at position `i + shift` of `b`.
  const shift = (runOfB.first - runOfB.before) - (runOfA.first - runOfA.before);
  const from = Math.max(runOfA.first, runOfB.first - shift);
  const to = Math.min(runOfA.afterLast, runOfB.afterLast - shift);
  for (let i = from; i < to; i++) {
    if (a.times.at(i) !== b.times.at(i + shift) || a.receives.at(i) !== b.receives.at(i + shift)) return false;
  }
  return from < to;
}

function areIncompatible(a: Group, b: Group): boolean {
  return haveDifferentIds(a, b) || a.some((ofA) => b.some((ofB) => overlap(ofA, ofB)));
}

/** Whether `later` was bootstrapped after `earlier` had committed entries, which one cluster cannot do. */
function isFoundedAfter(later: Group, earlier: Group): boolean {
  const foundedAt = Math.min(...later.map((incarnation) => incarnation.foundedAt));
  return foundedAt < Infinity && earlier.some(({ committedAt }) => committedAt < foundedAt);
}

/** The only message types that identify a cluster. Messages of other types are often equal in two clusters. */
const REPLICATION = [MESSAGE_TYPES.code("Append"), MESSAGE_TYPES.code("Heartbeat")];

/** The leaders and their followers, from the messages that only one node can have sent. */
function replicationPairs(
  incarnations: readonly Incarnation[],
  keys: number,
): readonly (readonly [Incarnation, Incarnation])[] {
  const senders = soleSendersOf(incarnations, keys);
  return incarnations.flatMap((follower) => {
    const { runs, track: { receives, tags } } = follower;
    const leaders = new Set<number>();
    for (let step = runs[0].first; step < runs[runs.length - 1].afterLast; step++) {
      if (REPLICATION.includes(tags.at(step))) leaders.add(senders[receives.at(step)]);
    }
    return [...leaders].filter((position) => position >= 0).map((position) =>
      [incarnations[position], follower] as const
    );
  });
}

const NO_SENDER = -1;
const SEVERAL_SENDERS = -2;

/** For each message key, the position in `incarnations` of the only one that has sent it, or one of the values above. */
function soleSendersOf(incarnations: readonly Incarnation[], keys: number): Int32Array {
  const senders = new Int32Array(keys).fill(NO_SENDER);
  for (const [position, { runs, track }] of incarnations.entries()) {
    const end = track.sentBefore(runs[runs.length - 1].afterLast);
    for (let sent = track.sentBefore(runs[0].first); sent < end; sent++) {
      const key = track.sends.at(sent);
      senders[key] = senders[key] === NO_SENDER || senders[key] === position ? position : SEVERAL_SENDERS;
    }
  }
  return senders;
}

/** One track for each node of a cluster. Throws if two of a node's incarnations overlap in time. */
function tracksOf(group: Group): readonly Track[] {
  return Array.from(groupBy(group, ({ track }) => track.node).values(), (unsorted) => {
    const incarnations = unsorted.toSorted(byStart);
    const clash = unsorted.find((incarnation, i) => unsorted.slice(0, i).some((other) => overlap(incarnation, other)));
    if (clash !== undefined) throw duplicateError(clash.track);
    const [{ track }] = incarnations;
    const parts = incarnations.flatMap(({ runs, track }) => runs.map((run) => ({ run, track })));
    const isWhole = parts.length === track.runs.length && parts.every((part) => part.track === track);
    return isWhole ? track : track.joined(parts);
  });
}

export function duplicateError({ node, runs }: Track): RecordingError {
  const reason = `this is another recording of node ${node}, and it may cover the same time: pass only one of them. ` +
    "If it is not a copy, two processes may have run with one id";
  return new RecordingError(runs[0].place, reason);
}

/** The nodes of `second` that started empty after their ids had fallen silent in `first`. */
function replacementsIn(second: Group, first: Group): readonly Replacement[] {
  const replacements = second.filter(({ runs }) => beginsEmpty(runs[0]))
    .map(({ from, to, track: { node } }) => ({ node, from, to }));
  const isIndependent = replacements.some((replacement) =>
    first.some((incarnation) => wasActive(replacement, incarnation))
  );
  return isFoundedAfter(second, first) && !isIndependent ? replacements : [];
}

/** Whether `incarnation` used the id `node`, or heard from it, during a time. */
function wasActive({ from, node, to }: Replacement, { runs, track }: Incarnation): boolean {
  return runs.some((run) => {
    for (let step = run.first; step < run.afterLast; step++) {
      const usesId = track.node === node || (track.senders.at(step) === node && track.tags.at(step) !== IGNORED);
      if (usesId && dateOf(track, run, step) > from && dateOf(track, run, step) < to) return true;
    }
    return false;
  });
}

const IGNORED = MESSAGE_TYPES.code("MessageIgnored");
