/**
 * Builds a timeline from the records of several recordings. Uses no file system, so it also runs in browsers.
 *
 * @module
 */
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { Node } from "../../../core/node.ts";
import { step as coreStep } from "../../../core/step.ts";
import { Replayer } from "../recording/replayer.ts";
import { entriesWithHashes, withHashes } from "../recording/payload.ts";
import type { Difference } from "../recording/replayed.ts";
import {
  Disagreement,
  type Place,
  type PlacedRecord,
  RecordingError,
  type SegmentRecord,
} from "../recording/record.ts";
import { BadInput } from "../../runtime/input/bad_input.ts";
import { attempt } from "../../runtime/problem.ts";
import type { NodeRecording } from "../open/read_recordings.ts";
import type { RunEnd, Timeline, TimelineError, TimelineOptions } from "./timeline.ts";
import { MessageKeys } from "./message_keys.ts";
import { orderByPlaces, orderSteps } from "./order.ts";
import { Track } from "./track.ts";
import { assembleTimeline } from "./packed_timeline.ts";

/** The default number of steps between stored states of a node. */
export const KEEP_EVERY = 256;

export type { NodeRecording as TimelineSource } from "../open/read_recordings.ts";

/** Replays `sources` and merges them into a timeline. Returns the first error as a `Left`. */
export function buildTimeline(
  sources: readonly NodeRecording[],
  options: TimelineOptions = {},
): Promise<Either<TimelineError, Timeline>> {
  return attempt(() => readTimeline(sources, options))();
}

async function readTimeline(sources: readonly NodeRecording[], options: TimelineOptions): Promise<Timeline> {
  const keys = new MessageKeys();
  const tracks: Track[] = [];
  const cluster: SeenRecordings = { name: null, nodes: new Set() };
  for (const source of sources) {
    if (source.sharesId) cluster.nodes.clear();
    const reading = new TrackBuilder(keys, cluster, options);
    for await (const some of source.records(options.count)) for (const placed of some) reading.take(placed);
    const track = reading.finish();
    if (track !== null) tracks.push(track);
  }
  if (tracks.length === 0) throw new BadInput("No recording contains an initial state to replay from.");
  const { step = coreStep } = options;
  const timed = sources.every(({ timed }) => timed ?? true);
  // Record order reflects real order only within a single file.
  const files = new Set(tracks.map(({ runs }) => runs[0].place.file));
  const inOrder = files.size === 1 && sources.every(({ sequenced }) => sequenced);
  return assembleTimeline(tracks, (inOrder ? orderByPlaces : orderSteps)(tracks, keys.size), { inOrder, timed, step });
}

/** The cluster name and node ids of the recordings read so far. */
interface SeenRecordings {
  name: string | null;
  readonly nodes: Set<NodeId>;
}

/** Replays one node's records into a track. */
class TrackBuilder {
  readonly #replayer: Replayer;
  #track: Track | null = null;
  #segment: SegmentRecord | null = null;
  /** The start of the run in Unix milliseconds, if recorded. */
  #began: number | null = null;
  /** Whether an initial state has been read since the run started or the last gap. */
  #known = false;
  /** Whether the next state follows a zero-step gap, which replaces the state without ending the run. */
  #replacesState = false;
  readonly #cluster: SeenRecordings;
  readonly #options: TimelineOptions;

  constructor(keys: MessageKeys, cluster: SeenRecordings, options: TimelineOptions) {
    this.#cluster = cluster;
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
          const payloads = this.#segment?.payloads ?? "full";
          const isExact = (this.#segment?.version.minor ?? 0) >= 2;
          this.#track.begin({ run, before, state: node, outbox, began: this.#began, isExact, payloads, place });
        },
        stepped: (stepped) => this.#track?.add(stepped),
      },
    });
  }

  take(read: PlacedRecord): void {
    this.#options.watch?.(read);
    const placed = this.#options.withoutPayloads === true ? withoutPayloads(read) : read;
    const { record } = placed;
    if (record.type === "Segment") this.#segmentBegins(record, placed.place);
    this.#replayer.take(placed);
    const [difference] = this.#replayer.differences;
    if (difference !== undefined) throw disagreementError(difference);
    if (record.type === "Gap") this.#replacesState = this.#known && record.steps === 0;
    if (record.type === "Gap" && !this.#replacesState) this.#end("gap", { leftOut: record.steps });
    if (record.type === "End") this.#end("closed", { why: record.why });
    if (record.type === "Cut") this.#end("cut");
  }

  #setState(node: Node): void {
    this.#replacesState = false;
    this.#track?.set(node);
  }

  #end(end: RunEnd, more?: Parameters<Track["end"]>[1]): void {
    if (this.#known) this.#track?.end(end, more);
    this.#known = false;
  }

  finish(): Track | null {
    this.#track?.finish();
    return this.#track;
  }

  #segmentBegins(segment: SegmentRecord, place: Place): void {
    const cluster = this.#cluster;
    const isSameRun = this.#segment?.run === segment.run;
    if (this.#segment === null && cluster.nodes.has(segment.node)) {
      throw new RecordingError(
        place,
        `this is another recording of node ${segment.node}: pass one recording per node. If both nodes ran at the ` +
          "same time, there are two clusters: pass the recordings of one, and run doctor with a node of each",
      );
    }
    if (O.isSome(segment.cluster)) {
      cluster.name ??= segment.cluster.value;
      if (cluster.name !== segment.cluster.value) {
        throw new RecordingError(place, "this recording belongs to a different cluster than the previous ones");
      }
    }
    this.#segment = segment;
    cluster.nodes.add(segment.node);
    if (isSameRun) return;
    const began = O.isSome(segment.began) ? Date.parse(segment.began.value) : NaN;
    this.#began = Number.isNaN(began) || segment.before > 0 ? null : began;
  }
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
