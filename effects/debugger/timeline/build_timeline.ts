// Builds a timeline from the records of several recordings. Uses no file system, so it also runs in browsers.
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { Node } from "../../../core/node.ts";
import { step as coreStep } from "../../../core/step.ts";
import { decodeOrThrow, type OptionTable } from "../../base/options/decode.ts";
import { BOOLEAN, FUNCTION, NON_NEGATIVE, STRING } from "../../base/options/types.ts";
import { markShell } from "../../json/shell_marks.ts";
import { type Difference, Disagreement, type PlacedRecord, Replayer, type SegmentRecord } from "../../recording/mod.ts";
import { entriesWithHashes, withHashes } from "../../wire/payload.ts";
import { MessageKeys } from "../../wire/message_keys.ts";
import { RecordingError } from "../../base/input/recording_error.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import { attempt } from "../../base/problem.ts";
import type { NodeRecording } from "../open/read_recordings.ts";
import type { RunEnd, Timeline, TimelineError, TimelineOptions } from "./timeline.ts";
import { type ClusterTracks, duplicateError, sortIntoClusters } from "./clusters.ts";
import { placeDisruptions } from "./logged_disruptions.ts";
import { orderByPlaces, orderSteps } from "./order.ts";
import { mayOmitAppends } from "./superseded.ts";
import { Track } from "./track.ts";
import { assembleTimeline } from "./packed_timeline.ts";

/** The default number of steps between stored states of a node. */
export const KEEP_EVERY = 256;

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
    const clash = tracks.find(({ node, runs: [{ clusterName }] }, i) =>
      tracks.slice(0, i).some(({ node: other, runs: [run] }) =>
        other === node || (run.clusterName ?? clusterName) !== (clusterName ?? run.clusterName)
      )
    );
    if (clash === undefined) return assemble({ tracks, replacements: clusters.flatMap((one) => one.replacements) });
    throw new RecordingError(
      clash.runs[0].place,
      "this recording belongs to a different cluster than the previous ones",
    );
  })();
}

/** Like {@linkcode buildTimeline}, but builds one timeline for each cluster, the oldest first. */
export function buildTimelines(
  sources: readonly NodeRecording[],
  options: TimelineOptions = {},
): Promise<Either<TimelineError, readonly Timeline[]>> {
  return attempt(async () => {
    const { assemble, clusters } = await readTracks(sources, options);
    return clusters.filter(({ tracks }) => clusters.length === 1 || tracks.some(({ length }) => length > 0)).map(
      assemble,
    );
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
    const reading = new TrackBuilder(keys, source, options);
    for await (const some of source.records(options.count)) for (const placed of some) reading.take(placed);
    const track = reading.finish();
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
    .find((one) => one !== undefined);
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

/** Whether the states in a recording may be corrections of the reducer's, as in the run of another implementation. */
export function hasInferredStates({ report, sequenced = false }: NodeRecording): boolean {
  return report?.isIllustration ?? sequenced;
}

/** Replays one node's records into a track. */
class TrackBuilder {
  readonly #replayer: Replayer;
  #track: Track | null = null;
  #segment: SegmentRecord | null = null;
  /** The start of the run in Unix milliseconds, if recorded. */
  #began: number | null = null;
  /** The date of the oldest segment, if it continues a run and its first step has not been read yet. */
  #segmentDate = NaN;
  /** Whether an initial state has been read since the run started or the last gap. */
  #known = false;
  /** Whether segments are missing before the next initial state. */
  #followsMissing = false;
  /** Whether the next state follows a zero-step gap, which replaces the state without ending the run. */
  #replacesState = false;
  readonly #source: NodeRecording;
  readonly #options: TimelineOptions;

  constructor(keys: MessageKeys, source: NodeRecording, options: TimelineOptions) {
    this.#source = source;
    this.#options = options;
    const { keepEvery = KEEP_EVERY, step, verify = true } = options;
    this.#replayer = new Replayer({
      step,
      verify,
      watch: {
        started: ({ run, before, node, outbox, place }) => {
          if (this.#replacesState) return this.#setState(node);
          this.#track ??= new Track(node.id, keys, keepEvery);
          this.#known = true;
          if (isOfStartNode(this.#segment, node)) markShell(node.options, "startNode");
          const payloads = this.#segment?.payloads ?? "full";
          const isExact = (this.#segment?.version.minor ?? 0) >= 2;
          const began = this.#began;
          const clusterName = O.toUndefined(this.#segment?.cluster ?? O.none);
          this.#track.begin({
            run,
            before,
            followsMissing: this.#followsMissing,
            state: node,
            outbox,
            began,
            clusterName,
            isExact,
            // Without times, as in the runs of a script, nothing shows that one append has followed another at once.
            mayOmitAppends: isExact && mayOmitAppends(source, this.#segment),
            payloads,
            place,
          });
          this.#followsMissing = false;
        },
        stepped: (stepped) => this.#track?.add(stepped),
      },
    });
  }

  take(read: PlacedRecord): void {
    this.#options.watch?.(read);
    const placed = this.#options.withoutPayloads === true ? withoutPayloads(read) : read;
    const { record } = placed;
    if (record.type === "Segment") this.#segmentBegins(record);
    if (record.type === "Steps" && !Number.isNaN(this.#segmentDate)) this.#inferStart(record.ms);
    this.#replayer.take(placed);
    const [difference] = this.#replayer.differences;
    if (difference !== undefined) throw disagreementError(difference);
    if (record.type === "Gap") this.#replacesState = this.#known && record.steps === 0;
    if (record.type === "Gap" && !this.#replacesState) {
      // A message log does not say how many steps it lacks.
      this.#end("gap", { leftOut: this.#source.report === undefined ? record.steps : 0 });
    }
    if (record.type === "End") this.#end("closed", { why: record.why });
    if (record.type === "Cut") this.#end("cut");
  }

  #setState(node: Node): void {
    this.#replacesState = false;
    this.#track?.set(node, !hasInferredStates(this.#source));
  }

  #end(end: RunEnd, more?: Parameters<Track["end"]>[1]): void {
    if (this.#known) this.#track?.end(end, more);
    this.#known = false;
  }

  finish(): Track | null {
    this.#track?.finish();
    return this.#track;
  }

  /**
   * Dates a run whose first segments were deleted. A segment's first `Steps` count from its creation. Before 0.16.0 they
   * count from their first step, which is up to one tick later.
   */
  #inferStart(segmentMs: number): void {
    this.#began = this.#segmentDate - segmentMs;
    this.#segmentDate = NaN;
    const run = this.#track?.runs.at(-1);
    if (run !== undefined) run.began = this.#began;
  }

  #segmentBegins(segment: SegmentRecord): void {
    if (segment.missing !== undefined) this.#end("gap");
    this.#followsMissing ||= this.#segment === null ? segment.sequence > 1 : segment.missing !== undefined;
    const isSameRun = this.#segment?.run === segment.run;
    this.#segment = segment;
    if (isSameRun) return;
    const date = O.isSome(segment.began) ? Date.parse(segment.began.value) : NaN;
    this.#began = Number.isNaN(date) || segment.before > 0 ? null : date;
    this.#segmentDate = segment.before > 0 ? date : NaN;
  }
}

/** A handwritten host may use the same recorder, but does not get these options unless it copies them. */
function isOfStartNode(segment: SegmentRecord | null, { options }: Node): boolean {
  return Boolean(segment?.program) && options.disableProposalForwarding && options.maxUncommittedSize < Infinity;
}

/** The record as if its recording had kept only the hashes of payloads. */
function withoutPayloads({ place, record }: PlacedRecord): PlacedRecord {
  switch (record.type) {
    case "Segment":
      return { place, record: record.payloads === "full" ? { ...record, payloads: "hash" } : record };
    case "Steps":
      return { place, record: { ...record, messages: record.messages.map(withHashes) } };
    case "Entries":
      return { place, record: { ...record, entries: entriesWithHashes(record.entries) } };
    default:
      return { place, record };
  }
}

function disagreementError({ details, node, place, run, step }: Difference): Disagreement {
  return new Disagreement(place, `run ${run} of node ${node}, step ${step}: ${details}`);
}
