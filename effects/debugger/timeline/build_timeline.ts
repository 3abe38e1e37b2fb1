// Builds a timeline from the records of several recordings. Uses no file system, so it also runs in browsers.
//
// 1. Each recording is replayed into a track, which holds one node's steps (`track_builder.ts`).
// 2. The tracks are sorted into clusters (`clusters.ts`).
// 3. The steps of each cluster are merged into one order (`order.ts`), and assembled (`packed_timeline.ts`).
import type { Either } from "fp-ts/lib/Either.js";
import type { NodeId } from "../../../core/entry.ts";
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
import { assembleTimeline } from "./packed_timeline.ts";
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
  const tracks: Track[] = [];
  // A message log has no dates and no cluster ids, so it is taken as it is.
  const isLog = sources.some(({ report, sequenced }) => sequenced || report !== undefined);
  const nodes = new Set<NodeId>();
  for (const source of sources) {
    const builder = new TrackBuilder(keys, source, options);
    for await (const batch of source.records(options.count)) for (const placed of batch) builder.take(placed);
    const track = builder.finish();
    if (track === null) continue;
    if (isLog && nodes.has(track.node)) throw duplicateError(track);
    nodes.add(track.node);
    tracks.push(track);
  }
  if (tracks.length === 0) throw new BadInput("No recording contains an initial state to replay from.");
  const { step = coreStep } = options;
  const timed = sources.every(({ timed }) => timed ?? true);
  // Record order reflects real order only within a single file.
  const files = new Set(tracks.map(({ runs }) => runs[0].place.file));
  const inOrder = files.size === 1 && sources.every(({ sequenced }) => sequenced);
  const duplicateId = sources.flatMap(({ story }) => story?.groups ?? []).map(({ result }) => result.duplicateId)
    .find((found) => found !== undefined);
  return {
    tracks,
    clusters: isLog ? [{ tracks, replacements: [] }] : sortIntoClusters(tracks, keys.size),
    assemble: (cluster) => {
      const ordered = (inOrder ? orderByPlaces : orderSteps)(cluster.tracks, keys.size);
      const logged = inOrder ? sources[0].story?.disruptions : undefined;
      const stated = logged && placeDisruptions(logged, cluster.tracks, ordered.fates, keys);
      const isOpenEnded = isLog && !sources.some(hasInferredStates);
      return assembleTimeline(cluster, ordered, { duplicateId, inOrder, isOpenEnded, stated, timed, step });
    },
  };
}
