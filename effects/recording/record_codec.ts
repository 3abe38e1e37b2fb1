// The binary form of records: each is the payload of a frame.
//
// ```text
// segment  format header (8) · frames
// frame    kind (1) · record fields
// ```
//
// Kinds from 128 on are for records that a reader which does not know them can skip.
import * as O from "fp-ts/lib/Option.js";
import type { Entry, EntryId } from "../../core/entry.ts";
import type { Message } from "../../core/message.ts";
import { beginFrame, endFrame } from "../wire/frame.ts";
import { readEntries, readEntryId, writeEntries, writeEntryId } from "../wire/entry.ts";
import { Enumeration } from "../wire/enumeration.ts";
import { readMessage } from "../wire/message.ts";
import { readNode, writeNode } from "../wire/node.ts";
import { readOption, readOptionalNumber, writeOption, writeOptionalNumber } from "../wire/option.ts";
import type { Reader } from "../wire/reader.ts";
import { FORMATS, type Version } from "../wire/version.ts";
import type { Writer } from "../wire/writer.ts";
import type { Hash } from "../wire/hash.ts";
import { entriesWithPlaceholders, type Payloads, withPlaceholders } from "../wire/payload.ts";
import type {
  EndRecord,
  EntriesRecord,
  GapRecord,
  KeyframeCause,
  KeyframeRecord,
  SegmentRecord,
  StepsRecord,
  WrittenRecord,
} from "./record.ts";
import { withoutEntries } from "./state_hash.ts";
import type { Hashes } from "./step_checks.ts";

/** Record kinds. */
export const SEGMENT = 1;
export const KEYFRAME = 2;
export const ENTRIES = 3;
export const STEPS = 4;
export const GAP = 5;
export const END = 6;

/** Readers skip unknown kinds from this value on. */
export const FIRST_SKIPPABLE = 128;

const PAYLOAD_MODES = new Enumeration<Payloads>("payload mode", { full: 0, hash: 1, none: 2 });
const KEYFRAME_CAUSES = new Enumeration<KeyframeCause>("keyframe cause", { start: 0, segment: 1, interval: 2, gap: 3 });

/** The minimum encoded size of a step: a message tag and a checksum. */
const MIN_STEP_BYTES = 5;

/** `version` must match the file header. */
export function writeSegment(
  writer: Writer,
  segment: Omit<SegmentRecord, "type" | "version">,
  version: Version = FORMATS.recording.newest,
): void {
  writer.u8(SEGMENT);
  writer.varint(segment.sequence);
  writer.varint(segment.run);
  writer.varint(segment.before);
  writer.varint(segment.node);
  PAYLOAD_MODES.write(writer, segment.payloads);
  writeOption(writer, segment.cluster, writeString);
  writer.string(segment.program);
  writeOption(writer, segment.began, writeString);
  if (version.minor === 0) return;
  writer.varint(version.minor);
  writeOptionalNumber(writer, O.fromNullable(segment.found));
}

/** Writes a `Keyframe` without its log entries. */
export function writeKeyframe(
  writer: Writer,
  { cause, before, node, last, applies }: Omit<KeyframeRecord, "type">,
): void {
  writer.u8(KEYFRAME);
  KEYFRAME_CAUSES.write(writer, cause);
  writer.varint(before);
  writeNode(writer, withoutEntries(node));
  writeEntryId(writer, last);
  writer.varint(applies);
}

/** Writes `Entries` that follow `prev`. Omitted payloads must already be replaced by notes. */
export function writeEntriesRecord(writer: Writer, prev: EntryId, entries: readonly Entry[]): void {
  writer.u8(ENTRIES);
  writeEntryId(writer, prev);
  writeEntries(writer, entries, prev);
}

/** Starts a `Steps` record and returns the offset of its step count. The caller appends messages and checksums. */
export function beginSteps(writer: Writer, before: number, ms: number): number {
  writer.u8(STEPS);
  writer.varint(before);
  writer.varint(ms);
  writer.u32(0);
  return writer.length - 4;
}

/** Finishes a `Steps` record: patches the count at offset `at`, then writes the hashes and the time between steps. */
export function endSteps(
  writer: Writer,
  at: number,
  hashes: Hashes,
  waits: readonly number[],
): void {
  writer.setU32(at, waits.length);
  writeHash(writer, hashes.outboxes);
  writeHash(writer, hashes.states);
  writeOption(writer, hashes.state, writeHash);
  for (let i = 0; i < waits.length; i++) writer.varint(waits[i]);
}

/** Writes a record in a frame of its own. */
export function writeFramed(writer: Writer, write: () => void): void {
  const at = beginFrame(writer);
  write();
  endFrame(writer, at);
}

export function writeGap(writer: Writer, { before, steps }: Omit<GapRecord, "type">): void {
  writer.u8(GAP);
  writer.varint(before);
  writer.varint(steps);
}

export function writeEnd(writer: Writer, { before, why }: Omit<EndRecord, "type">): void {
  writer.u8(END);
  writer.varint(before);
  writeOption(writer, O.fromNullable(why), writeString);
}

/** Reads one record. Returns null for an unknown, skippable kind. */
export function readRecord(reader: Reader, version: Version, payloads: Payloads): WrittenRecord | null {
  const kind = reader.u8();
  if (kind >= FIRST_SKIPPABLE) {
    reader.remaining();
    return null;
  }
  const record = readRecordOfKind(reader, kind, version, payloads);
  // A newer minor version may append fields.
  if (version.minor > FORMATS.recording.newest.minor) reader.remaining();
  return record;
}

function readRecordOfKind(reader: Reader, kind: number, version: Version, payloads: Payloads): WrittenRecord {
  switch (kind) {
    case SEGMENT:
      return readSegment(reader, version);
    case KEYFRAME:
      return readKeyframe(reader);
    case ENTRIES:
      return readEntriesRecord(reader, payloads);
    case STEPS:
      return readSteps(reader, version, payloads);
    case GAP:
      return { type: "Gap", before: reader.varint(), steps: reader.varint() };
    case END:
      return {
        type: "End",
        before: reader.varint(),
        ...(version.minor < 2 ? {} : readStopReason(reader)),
      };
  }
  throw reader.failure(`unknown record kind ${kind}`);
}

function readSegment(reader: Reader, version: Version): SegmentRecord {
  return {
    type: "Segment",
    version,
    sequence: reader.varint(),
    run: reader.varint(),
    before: reader.varint(),
    node: reader.varint(),
    payloads: PAYLOAD_MODES.read(reader),
    cluster: readOption(reader, readString),
    program: reader.string(),
    began: readOption(reader, readString),
    ...(version.minor === 0 ? {} : readPreviousSize(reader, version)),
  };
}

/** The file header has no checksum, so the segment record repeats the minor version. */
function readPreviousSize(reader: Reader, { major, minor }: Version): Pick<SegmentRecord, "found"> {
  const repeated = reader.varint();
  if (repeated !== minor) {
    throw reader.failure(
      `the file header has version ${major}.${minor}, but the segment record has ${major}.${repeated}`,
    );
  }
  const found = readOptionalNumber(reader);
  return O.isNone(found) ? {} : { found: found.value };
}

function readStopReason(reader: Reader): Pick<EndRecord, "why"> {
  const why = readOption(reader, readString);
  return O.isNone(why) ? {} : { why: why.value };
}

function readKeyframe(reader: Reader): KeyframeRecord {
  return {
    type: "Keyframe",
    cause: KEYFRAME_CAUSES.read(reader),
    before: reader.varint(),
    node: readNode(reader),
    last: readEntryId(reader),
    applies: reader.varint(),
  };
}

function readEntriesRecord(reader: Reader, payloads: Payloads): EntriesRecord {
  const prev = readEntryId(reader);
  return { type: "Entries", prev, entries: entriesWithPlaceholders(readEntries(reader, prev), payloads, reader) };
}

function readSteps(reader: Reader, version: Version, payloads: Payloads): StepsRecord {
  const before = reader.varint();
  const ms = reader.varint();
  const count = reader.u32();
  if (count * MIN_STEP_BYTES > reader.rest) throw reader.failure(`${count} steps do not fit in the remaining bytes`);
  const messages = new Array<Message>(count);
  const checks = new Array<number>(count);
  for (let i = 0; i < count; i++) {
    messages[i] = withPlaceholders(readMessage(reader), payloads, reader);
    checks[i] = reader.u32();
  }
  const hashes: Hashes = {
    outboxes: readHash(reader),
    states: readHash(reader),
    state: readOption(reader, readHash),
  };
  if (version.minor < 2) return { type: "Steps", before, ms, messages, checks, hashes };
  const times = new Array<number>(count);
  let time = ms;
  for (let i = 0; i < count; i++) {
    time += reader.varint();
    times[i] = time;
  }
  return { type: "Steps", before, ms, times, messages, checks, hashes };
}

function writeHash(writer: Writer, { high, low }: Hash): void {
  writer.u32(high);
  writer.u32(low);
}

function readHash(reader: Reader): Hash {
  return { high: reader.u32(), low: reader.u32() };
}

function writeString(writer: Writer, text: string): void {
  writer.string(text);
}

function readString(reader: Reader): string {
  return reader.string();
}
