// Replays the records of one node through the reducer, and stores the steps as a `Track`. It also notes where runs begin and
// end, and where the recording has gaps.
import * as O from "fp-ts/lib/Option.js";
import type { Node } from "../../../core/node.ts";
import { tagShell } from "../../json/shell_tags.ts";
import { type Difference, Disagreement, type PlacedRecord, Replayer, type SegmentRecord } from "../../recording/mod.ts";
import { entriesWithHashes, withHashes } from "../../wire/payload.ts";
import type { MessageKeys } from "../../wire/message_keys.ts";
import type { NodeRecording } from "../open/read_recordings.ts";
import type { RunEnd, TimelineOptions } from "./timeline.ts";
import { Track } from "./track.ts";
import type { TrackRun } from "./track_run.ts";
import { mayOmitAppends } from "./superseded.ts";

/** The default number of steps between stored states of a node. */
export const KEEP_EVERY = 256;

/** Whether the states in a recording may be corrections of the reducer's, as in the run of another implementation. */
export function hasInferredStates({ report, sequenced = false }: NodeRecording): boolean {
  return report?.isIllustration ?? sequenced;
}

interface RunStart extends Pick<TrackRun, "before" | "outbox" | "place" | "run"> {
  readonly node: Node;
}

/** Replays one node's records into a track. */
export class TrackBuilder {
  readonly #replayer: Replayer;
  #track: Track | null = null;
  #segment: SegmentRecord | null = null;
  /** The start of the run in Unix milliseconds, if recorded. */
  #began: number | null = null;
  /** The date of the oldest segment, if it continues a run and its first step has not been read yet. */
  #segmentDate = NaN;
  /** Whether an initial state has been read since the run started or the last gap. */
  #isInRun = false;
  /** Whether segments are missing before the next initial state. */
  #followsMissing = false;
  /** Whether the next state follows a zero-step gap, which replaces the state without ending the run. */
  #replacesState = false;
  readonly #keys: MessageKeys;
  readonly #source: NodeRecording;
  readonly #options: TimelineOptions;

  constructor(keys: MessageKeys, source: NodeRecording, options: TimelineOptions) {
    this.#source = source;
    this.#options = options;
    this.#keys = keys;
    const { step, verify = true } = options;
    this.#replayer = new Replayer({
      step,
      verify,
      watch: {
        started: (start) => this.#replacesState ? this.#setState(start.node) : this.#beginRun(start),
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
    if (record.type === "Gap") this.#replacesState = this.#isInRun && record.steps === 0;
    if (record.type === "Gap" && !this.#replacesState) {
      // A message log does not say how many steps it lacks.
      this.#end("gap", { leftOut: this.#source.report === undefined ? record.steps : 0 });
    }
    if (record.type === "End") this.#end("closed", { why: record.why });
    if (record.type === "Cut") this.#end("cut");
  }

  #beginRun({ before, node, outbox, place, run }: RunStart): void {
    const segment = this.#segment;
    this.#track ??= new Track(node.id, this.#keys, this.#options.keepEvery ?? KEEP_EVERY);
    this.#isInRun = true;
    if (isOfStartNode(segment, node)) tagShell(node.options, "startNode");
    // Since format 1.2, each step has a time of its own.
    const isExact = (segment?.version.minor ?? 0) >= 2;
    this.#track.begin({
      run,
      before,
      followsMissing: this.#followsMissing,
      state: node,
      outbox,
      began: this.#began,
      clusterName: O.toUndefined(segment?.cluster ?? O.none),
      isExact,
      // Without times, as in the runs of a script, nothing shows that one append has followed another at once.
      mayOmitAppends: isExact && mayOmitAppends(this.#source, segment),
      payloads: segment?.payloads ?? "full",
      place,
    });
    this.#followsMissing = false;
  }

  #setState(node: Node): void {
    this.#replacesState = false;
    this.#track?.set(node, !hasInferredStates(this.#source));
  }

  #end(end: RunEnd, more?: Parameters<Track["end"]>[1]): void {
    if (this.#isInRun) this.#track?.end(end, more);
    this.#isInRun = false;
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
