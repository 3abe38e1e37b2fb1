// Assembles a keyframe's state from its record and the log entries that are interleaved with later steps.
import type { Log } from "../../core/log.ts";
import type { Node } from "../../core/node.ts";
import type { EntriesRecord, KeyframeRecord } from "./record.ts";

/** A keyframe whose log may not be complete yet. */
export class Keyframe {
  /** The keyframe record, without log entries. */
  readonly record: KeyframeRecord;
  #log: Log;

  /** Starts assembling the state of `record`. */
  constructor(record: KeyframeRecord) {
    this.record = record;
    this.#log = record.node.log;
  }

  /** Whether all log entries have been added. */
  get complete(): boolean {
    return this.#log.last.index === this.record.last.index;
  }

  /** Appends the next log entries. */
  add({ entries }: EntriesRecord): void {
    this.#log = this.#log.append(entries);
  }

  /** The state, which must be {@linkcode complete}. */
  node(): Node {
    return { ...this.record.node, log: this.#log };
  }
}
