// Reads a recording that was exported as JSON Lines (see FORMAT.md), and yields the same records as the binary reader.
//
// Each step has a line of its own, and a line of hashes closes each batch of steps. Since format 1.1, every line but a
// step is "sealed": it ends with a checksum of all text so far. Any corruption is reported with its file and line.
import * as E from "fp-ts/lib/Either.js";
import { isInstance } from "../base/realm.ts";
import { Continuity } from "./continuity.ts";
import { describeErrors } from "../json/errors.ts";
import {
  addToChecksum,
  finalizeChecksum,
  type HashesLine,
  INITIAL_CHECKSUM,
  JSON_VERSION,
  LINE_CODECS,
  type SegmentLine,
  type StepLine,
} from "./json_record.ts";
import type { JsonCodec } from "../json/values.ts";
import { isBlank } from "../base/input/text_lines.ts";
import { parseJson } from "../base/parse_json.ts";
import { FORMATS } from "../wire/version.ts";
import type { Place, PlacedRecord, RecordingRecord } from "./record.ts";
import { RecordingError } from "../base/input/recording_error.ts";

/** The last field of a line, which holds the checksum of all text before it. */
const CHECKSUM_FIELD = /,"text":"([0-9a-f]{8})"\}$/;

/** The field that identifies a recording's first line. */
export const HEADER_FIELD = "recording";

/** Parses batches of lines into records. Throws {@linkcode RecordingError}. */
export async function* readJsonLines(
  file: string,
  lines: AsyncIterable<readonly string[]> | Iterable<readonly string[]>,
): AsyncGenerator<readonly PlacedRecord[]> {
  const reader = new RecordReader(file);
  for await (const batch of lines) {
    const records: PlacedRecord[] = [];
    for (const line of batch) reader.push(line, records);
    if (records.length > 0) yield records;
  }
  reader.end();
}

/** A stateful reader that consumes one line at a time. */
class RecordReader {
  readonly #continuity = new Continuity();
  #line = 0;
  #hasHeader = false;
  /** Whether a newer release has written the file, which may then have unknown kinds of lines. */
  #isNewerMinor = false;
  /** Whether the format version requires text checksums. */
  #requiresSeals = false;
  #sum = INITIAL_CHECKSUM;
  /** The last line up to which the text was checked. */
  #checkedUpTo = 0;
  /** Whether the line that closes the file has been read. */
  #complete = false;
  #holdsSteps = false;
  /** The steps of the batch that is still open. */
  #steps: StepLine["step"][] = [];
  readonly #file: string;

  constructor(file: string) {
    this.#file = file;
  }

  push(text: string, records: PlacedRecord[]): void {
    this.#line++;
    if (isBlank(text)) return;
    const value = this.#parse(text);
    const kind = kindOf(value);
    if (kind === "recording") return this.#begin(this.#decode(LINE_CODECS.recording, value).recording, text);
    if (!this.#hasHeader) throw this.#failure("the recording header is missing");
    if (this.#complete) throw this.#failure("unexpected line after the end of the recording");
    if (kind === null) {
      if (this.#isNewerMinor && isSkippable(value)) return this.#addText(text, { needsSeal: false });
      throw this.#failure("unknown kind of line");
    }
    this.#addText(text, { needsSeal: kind !== "step" });
    const belongsToBatch = kind === "step" || kind === "hashes";
    if (this.#steps.length > 0 && !belongsToBatch) throw this.#failure("the hashes of the preceding steps are missing");
    this.#read(kind, value, records);
  }

  /** Adds a line to the checksum, and verifies the line's seal if it has one. */
  #addText(text: string, { needsSeal }: { readonly needsSeal: boolean }): void {
    const seal = CHECKSUM_FIELD.exec(text);
    this.#sum = addToChecksum(this.#sum, text.slice(0, seal?.index));
    if (seal !== null) this.#verifySeal(parseInt(seal[1], 16));
    else if (needsSeal && this.#requiresSeals) throw this.#failure('the line lacks its "text" checksum');
  }

  #verifySeal(checksum: number): void {
    if (finalizeChecksum(this.#sum) !== checksum) {
      const first = this.#checkedUpTo + 1;
      const which = first === this.#line ? "this line is" : `lines ${first} to ${this.#line} are`;
      throw this.#failure(`${which} corrupt, or a line is missing, duplicated or moved: the "text" checksum differs`);
    }
    this.#checkedUpTo = this.#line;
  }

  end(): void {
    this.#line++; // errors point after the last line
    if (!this.#hasHeader) throw this.#failure("the file is empty");
    const isWithinRun = this.#steps.length > 0 || !this.#continuity.complete;
    const lacksClosingLine = this.#requiresSeals && !this.#complete; // format 1.0 has neither seals nor that line
    if (isWithinRun || lacksClosingLine) throw this.#failure("the recording is truncated here");
    if (!this.#holdsSteps) throw this.#failure("the recording is empty: it holds no steps");
  }

  #begin({ major, minor }: { readonly major: number; readonly minor: number }, text: string): void {
    if (this.#hasHeader) throw this.#failure("another recording begins here. Put each in its own file");
    if (major > JSON_VERSION.major) {
      const known = `${JSON_VERSION.major}.x`;
      throw this.#failure(`recording format ${major}.${minor} is newer than ${known}, which this version reads`);
    }
    if (major < JSON_VERSION.major) throw this.#failure(`recording format ${major}.${minor} is no longer supported`);
    this.#hasHeader = true;
    this.#isNewerMinor = minor > JSON_VERSION.minor;
    this.#requiresSeals = minor > 0;
    this.#sum = addToChecksum(this.#sum, text);
  }

  #read(kind: Exclude<keyof typeof LINE_CODECS, "recording">, value: unknown, records: PlacedRecord[]): void {
    switch (kind) {
      case "segment":
        return this.#beginSegment(this.#decode(LINE_CODECS.segment, value).segment, records);
      case "keyframe":
        return this.#add({ type: "Keyframe", ...this.#decode(LINE_CODECS.keyframe, value).keyframe }, records);
      case "entries":
        return this.#add({ type: "Entries", ...this.#decode(LINE_CODECS.entries, value).entries }, records);
      case "step":
        return this.#addStep(this.#decode(LINE_CODECS.step, value).step);
      case "hashes":
        return this.#endSteps(this.#decode(LINE_CODECS.hashes, value), records);
      case "gap":
        return this.#add({ type: "Gap", ...this.#decode(LINE_CODECS.gap, value).gap }, records);
      case "end":
        return this.#add({ type: "End", ...this.#decode(LINE_CODECS.end, value).end }, records);
      case "cut":
        return this.#add({ type: "Cut", ...this.#decode(LINE_CODECS.cut, value).cut }, records);
      case "complete":
        this.#decode(LINE_CODECS.complete, value);
        this.#complete = true;
        return;
    }
  }

  /** Rejects a segment that was exported from an unsupported major version of the binary format. */
  #beginSegment(segment: SegmentLine["segment"], records: PlacedRecord[]): void {
    const { major, minor } = segment.version;
    const { newest, oldest } = FORMATS.recording;
    if (major > newest.major) {
      throw this.#failure(`segment format ${major}.${minor} is newer than ${newest.major}.x, which this version reads`);
    }
    if (major < oldest.major) throw this.#failure(`segment format ${major}.${minor} is no longer supported`);
    this.#add({ type: "Segment", ...segment }, records);
  }

  #addStep(step: StepLine["step"]): void {
    const last = this.#steps[this.#steps.length - 1];
    if (last !== undefined && step.number !== last.number + 1) {
      throw this.#failure(`step ${last.number + 1} was expected here, but found step ${step.number}`);
    }
    if (step.number < 1) throw this.#failure("step numbers must start at 1");
    this.#steps.push(step);
  }

  #endSteps(line: HashesLine, records: PlacedRecord[]): void {
    const steps = this.#steps;
    if (steps.length === 0) throw this.#failure("there are no steps before these hashes");
    this.#steps = [];
    this.#holdsSteps = true;
    const [{ number }] = steps;
    const { hashes, ms = steps[0].ms } = line;
    const messages = steps.map(({ message }) => message);
    const checks = steps.map(({ check }) => check);
    const times = steps.map(({ ms }) => ms);
    this.#add({ type: "Steps", before: number - 1, ms, times, messages, checks, hashes }, records);
  }

  #add(decoded: RecordingRecord, records: PlacedRecord[]): void {
    const record = decoded.type === "Segment" ? this.#continuity.withMissing(decoded) : decoded;
    const placed: PlacedRecord = { record, place: this.#place };
    this.#continuity.check(placed);
    records.push(placed);
  }

  #parse(text: string): unknown {
    try {
      return parseJson(text);
    } catch (error) {
      throw this.#failure(`invalid JSON (${isInstance(error, Error) ? error.message : error})`);
    }
  }

  #decode<A>(codec: JsonCodec<A>, value: unknown): A {
    const decoded = codec.decode(value);
    if (E.isLeft(decoded)) throw this.#failure(describeErrors(decoded.left));
    return decoded.right;
  }

  get #place(): Place {
    return { file: this.#file, at: this.#line, unit: "line" };
  }

  #failure(reason: string): RecordingError {
    return new RecordingError(this.#place, reason);
  }
}

function kindOf(value: unknown): keyof typeof LINE_CODECS | null {
  if (typeof value !== "object" || value === null) return null;
  for (const name of Object.keys(value)) if (isKind(name)) return name;
  return null;
}

function isKind(name: string): name is keyof typeof LINE_CODECS {
  return Object.hasOwn(LINE_CODECS, name);
}

/** Whether a line from a newer version declares that older readers may skip it. */
function isSkippable(value: unknown): boolean {
  return typeof value === "object" && value !== null && "skippable" in value && value.skippable === true;
}
