// The weight of a host's log, from which core/host/snapshots.ts decides when to take a snapshot and what to compact.
import * as O from "fp-ts/lib/Option.js";
import type { Entry } from "../../../core/entry.ts";
import { compaction, isSnapshotDue, SHORT_LOG, weightOf } from "../../../core/host/snapshots.ts";
import type { Compact } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";

export class Snapshots {
  readonly #every: O.Option<number>;
  #isPostponed = false;
  /** The weight of the entries in memory up to the last snapshot. */
  #oldWeight = 0;
  /** The weight of the applied entries after it. */
  #newWeight = 0;

  constructor(every: O.Option<number>) {
    this.#every = every;
  }

  applied(entry: Entry): void {
    this.#newWeight += weightOf(entry);
  }

  /** A received snapshot has replaced the whole log. */
  restored(): void {
    this.#oldWeight = this.#newWeight = 0;
    this.#isPostponed = false;
  }

  isDue(node: Node): boolean {
    const snapshotBytes = O.isSome(node.snapshot) ? node.snapshot.value.data.length : 0;
    const entries = node.applied - snapshotIndex(node);
    const every = this.#isPostponed ? O.some(SHORT_LOG.entries) : this.#every;
    return isSnapshotDue({ entries, weight: this.#newWeight, snapshotBytes }, every);
  }

  /**
   * Call if the machine cannot be saved. If only the log's weight has asked for the snapshot, the host can do without it,
   * and counts entries until the next one. A program that never reaches that count must keep running. Returns whether it can.
   */
  postpone(node: Node): boolean {
    this.#isPostponed = O.isNone(this.#every);
    return !this.isDue(node);
  }

  /** Returns the compaction that follows a new snapshot of `bytes`. `node` does not know that snapshot yet. */
  taken(node: Node, bytes: number, needed: readonly number[]): Compact {
    const old = { index: snapshotIndex(node), weight: this.#oldWeight };
    const { index, weight } = compaction(node.log, old, needed, bytes);
    this.#oldWeight = weight + this.#newWeight;
    this.#newWeight = 0;
    this.#isPostponed = false;
    return { type: "Compact", index };
  }
}

export function snapshotIndex(node: Node): number {
  return O.isSome(node.snapshot) ? node.snapshot.value.index : 0;
}
