// The JSON Lines form of recordings. Each line is an object whose first field names its kind. Every step has a line,
// and each batch of steps is followed by a line of hashes.
import * as t from "io-ts";
import type { Option } from "fp-ts/lib/Option.js";
import type { Message } from "../../core/message.ts";
import { checksumCodec, node, RECORDING_CODECS } from "./json_dialect.ts";
import { hash } from "../json/left_out.ts";
import { type JsonCodec, nonNegativeInteger, option } from "../json/values.ts";
import type { CutRecord, EndRecord, EntriesRecord, GapRecord, KeyframeRecord, SegmentRecord } from "./record.ts";
import { avalanche, type Hash, HIGH_SEED } from "../wire/hash.ts";
import { FORMATS, type Version } from "../wire/version.ts";

/** The version that is written, which the binary form shares. 1.1 added text checksums and the final line. */
export const JSON_VERSION: Version = FORMATS.recording.newest;

/** The first line. */
export interface HeaderLine {
  /** The version of the JSON form. */
  readonly recording: Version;
}

/** See {@linkcode SegmentRecord}. */
export interface SegmentLine {
  /** `version` is that of the binary segment that was exported. */
  readonly segment: Omit<SegmentRecord, "type">;
}

/** A state, as in {@linkcode KeyframeRecord}. */
export interface KeyframeLine {
  readonly keyframe: Omit<KeyframeRecord, "type">;
}

/** Entries of the last state's log, as in {@linkcode EntriesRecord}. */
export interface EntriesLine {
  readonly entries: Omit<EntriesRecord, "type">;
}

export interface StepLine {
  readonly step: {
    /** The step's number in its run, from 1. */
    readonly number: number;
    /** Milliseconds since the run began. */
    readonly ms: number;
    readonly message: Message;
    /** The checksum of the step's outcome. */
    readonly check: number;
  };
}

/** The hashes after a batch of steps. */
export interface HashesLine {
  /** The `ms` of the batch, if that is not the time of its first step. */
  readonly ms?: number;
  readonly hashes: {
    /** The hash chain over outboxes. */
    readonly outboxes: Hash;
    /** The hash chain over state digests. */
    readonly states: Hash;
    /** The hash of the complete state. */
    readonly state: Option<Hash>;
  };
}

/** Steps that were left out, as in {@linkcode GapRecord}. */
export interface GapLine {
  readonly gap: Omit<GapRecord, "type">;
}

/** The end of a run, as in {@linkcode EndRecord}. */
export interface EndLine {
  readonly end: Omit<EndRecord, "type">;
}

/** A run without an end record; see {@linkcode CutRecord}. */
export interface CutLine {
  readonly cut: Omit<CutRecord, "type">;
}

/** The last line: the file is complete. */
export interface CompleteLine {
  readonly complete: true;
  /** Readers of version 1.0 ignore the line. */
  readonly skippable: true;
}

const { entries, message, position: entryId } = RECORDING_CODECS;

const version: JsonCodec<Version> = t.type({ major: nonNegativeInteger, minor: nonNegativeInteger });

const segment: JsonCodec<SegmentLine["segment"]> = t.intersection([
  t.type({
    version,
    sequence: nonNegativeInteger,
    run: nonNegativeInteger,
    before: nonNegativeInteger,
    node: nonNegativeInteger,
    payloads: t.keyof({ full: null, hash: null, none: null }),
    cluster: option(t.string),
    program: t.string,
    began: option(t.string),
  }),
  t.partial({ found: nonNegativeInteger }), // since 1.1
]);

const keyframe: JsonCodec<KeyframeLine["keyframe"]> = t.type({
  cause: t.keyof({ start: null, segment: null, interval: null, gap: null }),
  before: nonNegativeInteger,
  node,
  last: entryId,
  applies: nonNegativeInteger,
});

/** The codec of each kind of line. */
export const LINE_CODECS: {
  readonly recording: JsonCodec<HeaderLine>;
  readonly segment: JsonCodec<SegmentLine>;
  readonly keyframe: JsonCodec<KeyframeLine>;
  readonly entries: JsonCodec<EntriesLine>;
  readonly step: JsonCodec<StepLine>;
  readonly hashes: JsonCodec<HashesLine>;
  readonly gap: JsonCodec<GapLine>;
  readonly end: JsonCodec<EndLine>;
  readonly cut: JsonCodec<CutLine>;
  readonly complete: JsonCodec<CompleteLine>;
} = {
  recording: t.type({ recording: version }),
  segment: t.type({ segment }),
  keyframe: t.type({ keyframe }),
  entries: t.type({ entries: t.type({ prev: entryId, entries }) }),
  step: t.type({ step: t.type({ number: nonNegativeInteger, ms: nonNegativeInteger, message, check: checksumCodec }) }),
  hashes: t.intersection([
    t.type({ hashes: t.type({ outboxes: hash, states: hash, state: option(hash) }) }),
    t.partial({ ms: nonNegativeInteger }),
  ]),
  gap: t.type({ gap: t.type({ before: nonNegativeInteger, steps: nonNegativeInteger }) }),
  end: t.type({ end: t.intersection([t.type({ before: nonNegativeInteger }), t.partial({ why: t.string })]) }), // why: since 1.2
  cut: t.type({
    cut: t.intersection([
      t.type({ before: nonNegativeInteger, bytes: nonNegativeInteger }),
      t.partial({ whole: t.boolean }),
    ]),
  }),
  complete: t.type({ complete: t.literal(true), skippable: t.literal(true) }),
};

export const INITIAL_CHECKSUM: number = HIGH_SEED;

const ENCODER = new TextEncoder();

/** Adds the UTF-8 bytes of `text` to a running checksum, with the arithmetic of a `Hasher`'s upper lane. */
export function addToChecksum(sum: number, text: string): number {
  const bytes = ENCODER.encode(text);
  let lane = mixWord(sum, bytes.length);
  let at = 0;
  for (; at + 4 <= bytes.length; at += 4) {
    lane = mixWord(lane, bytes[at] | bytes[at + 1] << 8 | bytes[at + 2] << 16 | bytes[at + 3] << 24);
  }
  if (at === bytes.length) return lane;
  let rest = 0;
  for (; at < bytes.length; at++) rest = (rest << 8) | bytes[at];
  return mixWord(lane, rest);
}

export function finalizeChecksum(sum: number): number {
  return avalanche(sum) >>> 0;
}

function mixWord(lane: number, word: number): number {
  const mixed = lane ^ Math.imul(word, 0xcc9e2d51);
  return (Math.imul((mixed << 13) | (mixed >>> 19), 5) + 0xe6546b64) | 0;
}
