/**
 * Tracks full log segments until compaction allows deleting them.
 *
 * @module
 */
import type { Folder } from "../folder.ts";
import { segmentName } from "./segment.ts";

/** A segment that is no longer appended to. */
export interface ClosedSegment {
  readonly sequence: number;
  /** The last log index when the segment was closed. It can be deleted once that index is compacted. */
  readonly last: number;
}

/** The closed segments, oldest first. */
export class ClosedSegments {
  readonly #folder: Folder;
  #segments: readonly ClosedSegment[];
  constructor(folder: Folder, segments: readonly ClosedSegment[]) {
    this.#folder = folder;
    this.#segments = segments;
  }

  get count(): number {
    return this.#segments.length;
  }

  add({ sequence, last }: ClosedSegment): void {
    this.#segments = [...this.#segments, { sequence, last }];
  }

  /** Call when a snapshot at `index` replaces the log, which makes all earlier segments obsolete. */
  replaced(index: number): void {
    this.#segments = this.#segments.map(({ sequence, last }) => ({ sequence, last: Math.min(last, index) }));
  }

  /**
   * Deletes the oldest segment if durable compaction up to `index` covers it. Deletion is slow, so each call deletes at
   * most one.
   */
  removeOne(index: number): void {
    const [first] = this.#segments;
    if (first === undefined || first.last > index) return;
    this.#folder.remove(segmentName(first.sequence));
    this.#segments = this.#segments.slice(1);
  }
}
