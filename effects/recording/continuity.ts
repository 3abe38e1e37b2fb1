// Checks that no record of a recording is missing, duplicated or out of order. Both readers, of binary segments and of
// JSON Lines, pass every record through it. A run has this form, in which each record states the number of steps before
// it:
//
//   Segment Keyframe (Entries | Steps | Keyframe | Gap Keyframe | Segment Keyframe)* (End | Cut)
//
// `Entries` records carry the log of the latest keyframe. Whole segments may be missing, because each begins with a
// keyframe.
import * as O from "fp-ts/lib/Option.js";
import type { EntryId } from "../../core/entry.ts";
import type {
  CutRecord,
  EntriesRecord,
  GapRecord,
  KeyframeRecord,
  Place,
  PlacedRecord,
  SegmentRecord,
  StepsRecord,
} from "./record.ts";
import { RecordingError } from "../base/input/recording_error.ts";

/** The type of record that may come next. */
type ExpectedRecord = "Segment" | "Keyframe" | "Steps";

/** The part of a keyframe's log that has not been read yet. */
interface UnreadEntries {
  readonly prev: EntryId;
  readonly last: EntryId;
}

/** Checks the records of one node, one by one, while they are read. */
export class Continuity {
  #segment: SegmentRecord | null = null;
  #steps = 0;
  /** Null if the log of the latest keyframe is complete. */
  #unreadEntries: UnreadEntries | null = null;
  #expected: ExpectedRecord = "Segment";
  #afterGap = false;
  #ended = true;

  /** Whether the last run has ended, or none has started. */
  get complete(): boolean {
    return this.#ended;
  }

  /** The number of steps in the current run so far. */
  get before(): number {
    return this.#steps;
  }

  /** The number of the last segment; 0 before the first one. */
  get sequence(): number {
    return this.#segment?.sequence ?? 0;
  }

  /** Whether `segment` continues the current run. */
  continuesRun(segment: SegmentRecord): boolean {
    return this.#segment !== null && !this.#ended && this.#segment.run === segment.run &&
      this.#missingBefore(segment) === 0;
  }

  /** Adds to the next segment how many are missing before it, if any are. */
  withMissing(segment: SegmentRecord): SegmentRecord {
    const missing = this.#missingBefore(segment);
    return missing > 0 ? { ...segment, missing } : segment;
  }

  #missingBefore({ sequence }: SegmentRecord): number {
    return this.#segment === null ? 0 : Math.max(0, sequence - this.#segment.sequence - 1);
  }

  /** Accounts for a file without any record, so that it does not count as missing. */
  skipEmptySegment(sequence: number): void {
    if (this.#segment !== null) this.#segment = { ...this.#segment, sequence };
  }

  /** Checks the next record. Throws {@linkcode RecordingError} if it is out of sequence. */
  check({ record, place }: PlacedRecord): void {
    switch (record.type) {
      case "Segment":
        return this.#beginSegment(record, place);
      case "Keyframe":
        return this.#checkKeyframe(record, place);
      case "Entries":
        return this.#checkEntries(record, place);
      case "Steps":
        return this.#checkSteps(record, place);
      case "Gap":
        return this.#checkGap(record, place);
      case "End":
        this.#requireNext("Steps", record.type, record.before, place);
        if (this.#unreadEntries !== null) throw this.#logIncomplete(place);
        return this.#endRun();
      case "Cut":
        return this.#endRun();
    }
  }

  /** Creates the record that marks a run without an end record. */
  cut(bytes: number, whole: boolean): CutRecord {
    return { type: "Cut", before: this.#ended ? 0 : this.#steps, bytes, whole };
  }

  #beginSegment(segment: SegmentRecord, place: Place): void {
    const last = this.#segment;
    if (last !== null) requireSameRecording(last, segment, place);
    if (this.continuesRun(segment)) {
      if (segment.before !== this.#steps) throw this.#stepsMissing(segment.before, place);
      if (segment.payloads !== last?.payloads) {
        throw new RecordingError(place, "the payload mode changes within the run");
      }
    } else {
      const followsPrevious = last !== null && this.#missingBefore(segment) === 0;
      if (followsPrevious && (segment.run !== segment.sequence || segment.before !== 0)) {
        throw new RecordingError(place, `the beginning of the run is missing: it began with segment ${segment.run}`);
      }
      this.#steps = segment.before;
      this.#unreadEntries = null;
    }
    this.#segment = segment;
    this.#expected = "Keyframe";
    this.#afterGap = false;
    this.#ended = false;
  }

  #checkKeyframe(keyframe: KeyframeRecord, place: Place): void {
    const { before, cause, last, node } = keyframe;
    if (this.#expected === "Segment") throw this.#outOfPlace("Keyframe", place);
    if (before !== this.#steps) throw this.#stepsMissing(before, place);
    // A gap may swallow the rest of the previous keyframe's log.
    if (this.#unreadEntries !== null && !this.#afterGap) throw this.#logIncomplete(place);
    const isFirstOfRun = before === 0 && this.#expected === "Keyframe";
    if (cause === "start" && !isFirstOfRun) throw this.#outOfPlace("Keyframe", place);
    if (node.id !== this.#segment?.node) throw new RecordingError(place, `the keyframe belongs to node ${node.id}`);
    requireValidLogRange(keyframe, place);
    const prev = node.log.snapshot;
    this.#unreadEntries = last.index === prev.index ? null : { prev, last };
    this.#expected = "Steps";
    this.#afterGap = false;
  }

  #checkEntries(record: EntriesRecord, place: Place): void {
    if (this.#expected !== "Steps" || this.#unreadEntries === null) throw this.#outOfPlace("Entries", place);
    this.#unreadEntries = unreadAfter(record, this.#unreadEntries, place);
  }

  #checkSteps({ before, messages }: StepsRecord, place: Place): void {
    this.#requireNext("Steps", "Steps", before, place);
    this.#steps += messages.length;
  }

  // A gap may precede a segment's keyframe, because the recorder starts a new segment after a write error.
  #checkGap({ before, steps }: GapRecord, place: Place): void {
    if (this.#expected === "Segment") throw this.#outOfPlace("Gap", place);
    if (before !== this.#steps) throw this.#stepsMissing(before, place);
    this.#steps += steps;
    this.#expected = "Keyframe";
    this.#afterGap = true;
  }

  #endRun(): void {
    this.#ended = true;
    this.#unreadEntries = null;
    this.#expected = "Segment";
  }

  #requireNext(expected: ExpectedRecord, type: string, before: number, place: Place): void {
    if (this.#expected !== expected) throw this.#outOfPlace(type, place);
    if (before !== this.#steps) throw this.#stepsMissing(before, place);
  }

  #outOfPlace(type: string, place: Place): RecordingError {
    return new RecordingError(place, `a record of type ${type} is out of place: ${this.#expected} was expected`);
  }

  #stepsMissing(before: number, place: Place): RecordingError {
    return new RecordingError(place, `step ${this.#steps + 1} was expected here, but found step ${before + 1}`);
  }

  #logIncomplete(place: Place): RecordingError {
    return new RecordingError(place, "the log of the last keyframe is not complete");
  }
}

function requireValidLogRange({ applies, cause, last, node }: KeyframeRecord, place: Place): void {
  const snapshotIndex = node.log.snapshot.index;
  if (last.index < snapshotIndex) throw new RecordingError(place, "the log ends before it begins");
  // `applies` is the index up to which a starting node applies its log again, or 0 if it applies nothing.
  const canApply = cause === "start" && applies <= last.index && node.applied >= snapshotIndex;
  if (applies > 0 && !canApply) throw new RecordingError(place, `the log cannot be applied up to ${applies}`);
}

/** Throws unless the record is the next piece of `unread`. Returns the rest, or null if the log is complete. */
function unreadAfter({ prev, entries }: EntriesRecord, unread: UnreadEntries, place: Place): UnreadEntries | null {
  const isNextPiece = prev.index === unread.prev.index && prev.term === unread.prev.term && entries.length > 0;
  if (!isNextPiece) {
    throw new RecordingError(place, `the log of the keyframe continues after ${unread.prev.index}, not ${prev.index}`);
  }
  entries.forEach(({ index }, i) => {
    const expected = prev.index + 1 + i;
    if (index !== expected) throw new RecordingError(place, `entry ${expected} is missing`);
  });
  const { last } = unread;
  const { index, term } = entries[entries.length - 1];
  if (index < last.index) return { prev: { index, term }, last };
  if (index === last.index && term === last.term) return null;
  throw new RecordingError(place, `the log of the keyframe does not end at ${last.index}`);
}

/** Throws unless `segment` is a later one of the same node and cluster. */
function requireSameRecording(last: SegmentRecord, segment: SegmentRecord, place: Place): void {
  const { cluster, node, sequence } = segment;
  if (sequence <= last.sequence) {
    throw new RecordingError(place, `the segments are out of order: this is ${sequence}, after ${last.sequence}`);
  }
  if (node !== last.node) {
    const reason = `this is a recording of node ${node}, but the previous segments are of node ${last.node}`;
    throw new RecordingError(place, reason);
  }
  if (O.isSome(cluster) && O.isSome(last.cluster) && cluster.value !== last.cluster.value) {
    throw new RecordingError(place, "this recording belongs to a different cluster than the previous ones");
  }
}
