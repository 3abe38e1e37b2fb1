/**
 * Writes a keyframe's log in slices, so that a long log does not block the event loop.
 *
 * @module
 */
import type { EntryId } from "../../../core/entry.ts";
import type { Log } from "../../../core/log.ts";
import type { Writer } from "../../runtime/wire/writer.ts";
import type { PayloadStripper } from "./payload.ts";
import { writeEntriesRecord, writeFramed } from "./record_codec.ts";

const MAX_SLICE_ENTRIES = 2048;
const MAX_SLICE_BYTES = 1 << 18;

/** The entries of one version of a log that are still to be written. */
export class LogSlices {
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
    const [log, prev] = [this.#log, this.#prev];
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
