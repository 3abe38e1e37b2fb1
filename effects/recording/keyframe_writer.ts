// Writes keyframes: the state immediately, then its log in slices.
import type { EntryId } from "../../core/entry.ts";
import type { Log } from "../../core/log.ts";
import type { Writer } from "../wire/writer.ts";
import type { PayloadStripper } from "../wire/payload.ts";
import type { KeyframeRecord } from "./record.ts";
import { writeEntriesRecord, writeFramed, writeKeyframe } from "./record_codec.ts";

/** A periodic keyframe is due only after this multiple of the last one's size has been written. */
const KEYFRAME_SPACING_FACTOR = 4;

/** The maximum encoded size of an entry without its payload. */
const MAX_ENTRY_OVERHEAD_BYTES = 16;

/** Tracks the progress of the current keyframe. */
export class KeyframeWriter {
  readonly #out: Writer;
  readonly #notes: PayloadStripper;
  readonly #every: number;
  #slices: LogSlices | null = null;
  #before = 0;
  #bytes = 0;
  #bytesSince = 0;

  /** `every` is the minimum number of steps between periodic keyframes. */
  constructor(out: Writer, notes: PayloadStripper, every: number) {
    this.#out = out;
    this.#notes = notes;
    this.#every = every;
  }

  /** Whether a part of the log is still to be written. */
  get isUnfinished(): boolean {
    return this.#slices !== null;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Writes the state. */
  begin(keyframe: Omit<KeyframeRecord, "type" | "last">): void {
    const { before, node: { log } } = keyframe;
    const at = this.#out.length;
    writeFramed(this.#out, () => writeKeyframe(this.#out, { ...keyframe, last: log.last }));
    this.#before = before;
    this.#bytes = this.#out.length - at;
    this.#bytesSince = -this.#bytes;
    const slices = new LogSlices(log, this.#notes);
    this.#slices = slices.done ? null : slices;
  }

  /** Writes the next slice of the log. */
  advance(): void {
    if (this.#slices === null) return;
    const at = this.#out.length;
    this.#slices.write(this.#out);
    const bytes = this.#out.length - at;
    this.#bytes += bytes;
    this.#bytesSince -= bytes;
    if (this.#slices.done) this.#slices = null;
  }

  /** Abandons the unwritten part of the log. */
  abandon(): void {
    this.#slices = null;
  }

  /** Counts bytes that were flushed to disk. */
  written(bytes: number): void {
    this.#bytesSince += bytes;
  }

  /** Whether a periodic keyframe is due after `steps` steps. */
  isDue(steps: number): boolean {
    return steps - this.#before >= this.#every && this.#bytesSince >= KEYFRAME_SPACING_FACTOR * this.#bytes;
  }
}

/** Whether a keyframe of `log` would exceed the given number of bytes. */
export function isLongerThan(maxBytes: number, log: Log): boolean {
  let bytes = 0;
  for (let index = log.first; index <= log.last.index && bytes <= maxBytes; index++) {
    bytes += log.at(index).data.length + MAX_ENTRY_OVERHEAD_BYTES;
  }
  return bytes > maxBytes;
}

// ---- Log slices ----
// Writes a keyframe's log in slices, so that a long log does not block the event loop.

const MAX_SLICE_ENTRIES = 2048;
const MAX_SLICE_BYTES = 1 << 18;

/** The entries of one version of a log that are still to be written. */
class LogSlices {
  #prev: EntryId;
  readonly #log: Log;
  readonly #notes: PayloadStripper;

  /** `log` is immutable, so the node can keep running while it is written. */
  constructor(log: Log, notes: PayloadStripper) {
    this.#log = log;
    this.#notes = notes;
    this.#prev = log.snapshot;
  }

  get done(): boolean {
    return this.#prev.index === this.#log.last.index;
  }

  /** Writes the next entries in a frame. */
  write(writer: Writer): void {
    const log = this.#log;
    const prev = this.#prev;
    const from = prev.index + 1;
    let to = from;
    let bytes = log.at(from).data.length;
    while (to < log.last.index && to - from < MAX_SLICE_ENTRIES && bytes < MAX_SLICE_BYTES) {
      bytes += log.at(++to).data.length;
    }
    writeFramed(writer, () => writeEntriesRecord(writer, prev, this.#notes.entries(log.slice(from, to))));
    this.#prev = log.idAt(to);
  }
}
