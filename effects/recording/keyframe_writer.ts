// Writes the keyframes of a recording for the file recorder. A keyframe is a node's complete state, from which a replay
// can start. Its log may be large, so the rest of the state is written at once, and the log follows in slices between
// later steps. That keeps the event loop responsive.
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
  readonly #stripper: PayloadStripper;
  readonly #every: number;
  #slices: LogSlices | null = null;
  /** The number of steps before the current keyframe, and its size so far. */
  #stepsBefore = 0;
  #bytes = 0;
  /** The bytes of other records since it began. Its own bytes are subtracted, because `written` counts them too. */
  #bytesSince = 0;

  /** `every` is the minimum number of steps between periodic keyframes. */
  constructor(out: Writer, stripper: PayloadStripper, every: number) {
    this.#out = out;
    this.#stripper = stripper;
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
    this.#stepsBefore = before;
    this.#bytes = this.#out.length - at;
    this.#bytesSince = -this.#bytes;
    const slices = new LogSlices(log, this.#stripper);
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
    return steps - this.#stepsBefore >= this.#every && this.#bytesSince >= KEYFRAME_SPACING_FACTOR * this.#bytes;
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

const MAX_SLICE_ENTRIES = 2048;
const MAX_SLICE_BYTES = 1 << 18;

/** The entries of one version of a log that are still to be written. */
class LogSlices {
  #prev: EntryId;
  readonly #log: Log;
  readonly #stripper: PayloadStripper;

  /** `log` is immutable, so the node can keep running while it is written. */
  constructor(log: Log, stripper: PayloadStripper) {
    this.#log = log;
    this.#stripper = stripper;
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
      to++;
      bytes += log.at(to).data.length;
    }
    writeFramed(writer, () => writeEntriesRecord(writer, prev, this.#stripper.entries(log.slice(from, to))));
    this.#prev = log.idAt(to);
  }
}
