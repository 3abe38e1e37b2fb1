// Sorts recorded runs into clusters. A node id identifies neither a cluster nor a data directory: a node can lose its
// volume, and two clusters can number their nodes alike. Terms and indexes are comparable only within one cluster.
//
// Runs belong together unless something proves otherwise: different cluster ids, two nodes that used one id at the same
// time, or a bootstrap after other nodes had committed entries.
import { groupBy } from "../../base/group_by.ts";
import { MESSAGE_TYPES } from "../../wire/message_table.ts";
import { RecordingError } from "../../base/input/recording_error.ts";
import type { Replacement } from "./timeline.ts";
import type { Track } from "./track.ts";
import type { TrackRun } from "./track_run.ts";
import { beginsEmpty, byStart, dateOf, type Incarnation, incarnationsOf, overlap } from "./incarnations.ts";
import { replicationPairs } from "./replication_pairs.ts";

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
  const sorted = incarnations.toSorted(byStart);
  const allPairs = sorted.flatMap((later, i) => sorted.slice(0, i).map((earlier) => [earlier, later] as const));

  // From the strongest evidence to the weakest: a common cluster id, replication, and finally the absence of a conflict.
  const singles = sorted.map((incarnation) => [incarnation]);
  const byId = mergeGroups(singles, allPairs.filter(([a, b]) => sharesId([a], [b]) || isCopy(a, b)), () => false);
  const byReplication = mergeGroups(byId, replicationPairs(incarnations, keys), areIncompatible);
  const groups = mergeGroups(
    byReplication,
    allPairs,
    (a, b) => areIncompatible(a, b) || isFoundedAfter(a, b) || isFoundedAfter(b, a),
  );
  return groups.map((group) => ({
    tracks: tracksOf(incarnations.filter((incarnation) => group.includes(incarnation))),
    replacements: groups.filter((other) => other !== group).flatMap((other) => replacementsIn(other, group)),
  }));
}

/** Merges the groups of each pair, unless they are already one or `areApart` forbids it. */
function mergeGroups(
  initial: readonly Group[],
  pairs: readonly (readonly [Incarnation, Incarnation])[],
  areApart: (a: Group, b: Group) => boolean,
): readonly Group[] {
  let groups = initial;
  for (const pair of pairs) {
    const [a, b] = groups.filter((group) => pair.some((incarnation) => group.includes(incarnation)));
    if (b === undefined || areApart(a, b)) continue;
    groups = groups.filter((group) => group !== b).map((group) => group === a ? [...a, ...b] : group);
  }
  return groups;
}

function sharesId(a: Group, b: Group): boolean {
  return a.some(({ clusterIds }) => clusterIds.some((id) => b.some((other) => other.clusterIds.includes(id))));
}

function haveDifferentIds(a: Group, b: Group): boolean {
  const haveIds = [a, b].every((group) => group.some(({ clusterIds }) => clusterIds.length > 0));
  const names = new Set([...a, ...b].flatMap(({ name }) => name ?? []));
  return names.size > 1 || (haveIds && !sharesId(a, b));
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
  const ignored = MESSAGE_TYPES.code("MessageIgnored");
  for (const run of runs) {
    for (let step = run.first; step < run.afterLast; step++) {
      const hearsNode = track.senders.at(step) === node && track.tags.at(step) !== ignored;
      if (track.node !== node && !hearsNode) continue;
      const at = dateOf(track, run, step);
      if (at > from && at < to) return true;
    }
  }
  return false;
}
