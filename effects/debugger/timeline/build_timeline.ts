// Builds a timeline from the records of several recordings. Uses no file system, so it also runs in browsers.
//
// 1. Each recording is replayed into a track, which holds one node's steps (`track_builder.ts`).
// 2. The tracks are sorted into clusters (`clusters.ts`).
// 3. The steps of each cluster are merged into one order (`order.ts`), and assembled (`assemble_timeline.ts`).
import type { Either } from "fp-ts/lib/Either.js";
import { step as coreStep } from "../../../core/step.ts";
import { decodeOrThrow, type OptionTable } from "../../base/options/decode.ts";
import { BOOLEAN, FUNCTION, NON_NEGATIVE, STRING } from "../../base/options/types.ts";
import { MessageKeys } from "../../wire/message_keys.ts";
import { RecordingError } from "../../base/input/recording_error.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import { attempt } from "../../base/problem.ts";
import type { NodeRecording } from "../open/read_recordings.ts";
import type { Timeline, TimelineError, TimelineOptions } from "./timeline.ts";
import { type ClusterTracks, duplicateError, sortIntoClusters } from "./clusters.ts";
import { placeDisruptions } from "./logged_disruptions.ts";
import { orderByPlaces, orderSteps } from "./order.ts";
import type { Track } from "./track.ts";
import { assembleTimeline } from "./assemble_timeline.ts";
import { hasInferredStates, TrackBuilder } from "./track_builder.ts";

export const TIMELINE_OPTIONS: OptionTable<TimelineOptions> = {
  verify: BOOLEAN,
  step: FUNCTION,
  withoutPayloads: BOOLEAN,
  keepEvery: NON_NEGATIVE,
  run: STRING,
  watch: FUNCTION,
  count: { name: "an object with the number `bytes`", is: (value) => typeof Object(value).bytes === "number" },
};

/** Replays `sources` and merges them into a timeline. Returns the first error as a `Left`. */
export function buildTimeline(
  sources: readonly NodeRecording[],
  given: TimelineOptions = {},
): Promise<Either<TimelineError, Timeline>> {
  const options = decodeOrThrow(given, TIMELINE_OPTIONS);
  return attempt(async () => {
    const { assemble, clusters, tracks } = await readTracks(sources, options);
    if (clusters.length === 1) return assemble(clusters[0]);
    // Nodes that were wiped and bootstrapped again still have one recording each, which can be shown in one piece.
    const clash = tracks.find((track, i) => tracks.slice(0, i).some((earlier) => cannotShareTimeline(earlier, track)));
    if (clash === undefined) {
      return assemble({
        tracks,
        replacements: clusters.flatMap(({ replacements }) => replacements),
      });
    }
    throw new RecordingError(
      clash.runs[0].place,
      "this recording belongs to a different cluster than the previous ones",
    );
  })();
}

function cannotShareTimeline(a: Track, b: Track): boolean {
  const nameA = a.runs[0].clusterName;
  const nameB = b.runs[0].clusterName;
  return a.node === b.node || (nameA !== undefined && nameB !== undefined && nameA !== nameB);
}

/** Like {@linkcode buildTimeline}, but builds one timeline for each cluster, the oldest first. */
export function buildTimelines(
  sources: readonly NodeRecording[],
  options: TimelineOptions = {},
): Promise<Either<TimelineError, readonly Timeline[]>> {
  return attempt(async () => {
    const { assemble, clusters } = await readTracks(sources, options);
    const hasSteps = ({ tracks }: ClusterTracks): boolean => tracks.some(({ length }) => length > 0);
    return (clusters.length === 1 ? clusters : clusters.filter(hasSteps)).map(assemble);
  })();
}

interface ReadTracks {
  /** One per recording. */
  readonly tracks: readonly Track[];
  readonly clusters: readonly ClusterTracks[];
  readonly assemble: (cluster: ClusterTracks) => Timeline;
}

async function readTracks(sources: readonly NodeRecording[], options: TimelineOptions): Promise<ReadTracks> {
  const keys = new MessageKeys();
  const tracks = await replaySources(sources, keys, options);
  return {
    tracks,
    clusters: isMessageLog(sources) ? [{ tracks, replacements: [] }] : sortIntoClusters(tracks, keys.size),
    assemble: assemblerFor(sources, tracks, keys, options),
  };
}

/** A message log has no dates and no cluster ids, so its tracks always form one cluster. */
function isMessageLog(sources: readonly NodeRecording[]): boolean {
  return sources.some(({ report, sequenced }) => sequenced || report !== undefined);
}

async function replaySources(
  sources: readonly NodeRecording[],
  keys: MessageKeys,
  options: TimelineOptions,
): Promise<readonly Track[]> {
  const tracks: Track[] = [];
  for (const source of sources) {
    const track = await replaySource(source, keys, options);
    if (track === null) continue;
    if (isMessageLog(sources) && tracks.some(({ node }) => node === track.node)) throw duplicateError(track);
    tracks.push(track);
  }
  if (tracks.length === 0) throw new BadInput("No recording contains an initial state to replay from.");
  return tracks;
}

async function replaySource(source: NodeRecording, keys: MessageKeys, options: TimelineOptions): Promise<Track | null> {
  const builder = new TrackBuilder(keys, source, options);
  for await (const batch of source.records(options.count)) {
    for (const placed of batch) builder.take(placed);
  }
  return builder.finish();
}

/** Returns the function that merges the tracks of one cluster into its timeline. */
function assemblerFor(
  sources: readonly NodeRecording[],
  tracks: readonly Track[],
  keys: MessageKeys,
  { step = coreStep }: TimelineOptions,
): (cluster: ClusterTracks) => Timeline {
  const timed = sources.every(({ timed }) => timed ?? true);
  // Record order reflects real order only within a single file.
  const files = new Set(tracks.map(({ runs }) => runs[0].place.file));
  const inOrder = files.size === 1 && sources.every(({ sequenced }) => sequenced);
  const groups = sources.flatMap(({ story }) => story?.groups ?? []);
  const duplicateId = groups.find(({ result }) => result.duplicateId !== undefined)?.result.duplicateId;
  const isOpenEnded = isMessageLog(sources) && !sources.some(hasInferredStates);
  const disruptions = inOrder ? sources[0].story?.disruptions : undefined;
  return (cluster) => {
    const ordered = inOrder ? orderByPlaces(cluster.tracks, keys.size) : orderSteps(cluster.tracks, keys.size);
    const stated = disruptions && placeDisruptions(disruptions, cluster.tracks, ordered.fates, keys);
    return assembleTimeline(cluster, ordered, { duplicateId, inOrder, isOpenEnded, stated, timed, step });
  };
}
