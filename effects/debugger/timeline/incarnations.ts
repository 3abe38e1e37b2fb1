// Divides a node's track into incarnations. An incarnation lasts from a start on an empty data directory to the next such
// start, so all its runs belong to one cluster. `clusters.ts` determines which.
import type { Track } from "./track.ts";
import type { TrackRun } from "./track_run.ts";

/** The runs of a track that used one data directory. Times are Unix milliseconds, or NaN without dates. */
export interface Incarnation {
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

export function incarnationsOf(track: Track): readonly Incarnation[] {
  const parts: TrackRun[][] = [];
  for (const run of track.runs) {
    if (parts.length === 0 || beginsEmpty(run)) parts.push([]);
    parts[parts.length - 1].push(run);
  }
  return parts.map((runs) => incarnationOf(track, runs));
}

function incarnationOf(track: Track, runs: readonly TrackRun[]): Incarnation {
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
}

/** Whether a run started on an empty data directory. */
export function beginsEmpty({ before, state }: Pick<TrackRun, "before" | "state">): boolean {
  return before === 0 && state.term === 0 && state.log.last.index === 0;
}

function firstCommit({ commits }: Track, { afterLast, first }: TrackRun): number | undefined {
  for (let step = first; step < afterLast; step++) if (commits.at(step) > 0) return step;
  return undefined;
}

export function dateOf({ times }: Track, { afterLast, began, first }: TrackRun, step: number): number {
  return (began ?? NaN) + (afterLast > first ? times.at(step) : 0);
}

/** Incarnations of different tracks without dates count as equal. */
export function byStart(a: Incarnation, b: Incarnation): number {
  return a.track === b.track ? a.runs[0].first - b.runs[0].first : a.from - b.from || 0;
}

/** Whether two nodes may have used one id at the same time. */
export function overlap(a: Incarnation, b: Incarnation): boolean {
  return a.track !== b.track && a.track.node === b.track.node && !(a.to < b.from || b.to < a.from);
}
