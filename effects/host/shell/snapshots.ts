// The weight of a host's log, from which core/host/snapshots.ts decides when to take a snapshot and what to compact.
import type { Bytes, Entry } from "../../../core/entry.ts";
import { O } from "../../../core/fp_ts.ts";
import { compaction, keepsWholeLog, snapshotNeed, weightOf } from "../../../core/host/snapshots.ts";
import type { Compact } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Warn } from "./settings.ts";
import type { ValueFormat } from "./value_format.ts";

export class Snapshots {
  readonly #every: O.Option<number>;
  readonly #warn: Warn;
  /** Whether an early snapshot has failed since the last snapshot. */
  #hasFailedEarly = false;
  /** The weight of the entries in memory up to the last snapshot. */
  #oldWeight = 0;
  /** The weight of the applied entries after it. */
  #newWeight = 0;

  constructor(every: O.Option<number>, warn: Warn) {
    this.#warn = warn;
    this.#every = every;
  }

  applied(entry: Entry): void {
    this.#newWeight += weightOf(entry);
  }

  /** A snapshot has replaced the whole log. */
  restored(): void {
    this.#oldWeight = this.#newWeight = 0;
    this.#hasFailedEarly = false;
  }

  /** Returns the data of a snapshot, if one should be taken now. */
  saveIfDue(node: Node, format: ValueFormat): Bytes | null {
    const need = this.#need(node);
    if (need === "Due") return format.save();
    return need === "Early" && !this.#hasFailedEarly ? this.#saveEarly(format) : null;
  }

  /** Returns the compaction that follows a new snapshot of `bytes`. `node` does not know that snapshot yet. */
  taken(node: Node, bytes: number, needed: readonly number[]): Compact {
    const old = { index: snapshotIndex(node), weight: this.#oldWeight };
    const isKept = this.#need(node) === "Early" && keepsWholeLog(old.weight + this.#newWeight, bytes);
    const { index, weight } = isKept
      ? { ...old, index: node.log.snapshot.index }
      : compaction(node.log, old, needed, bytes);
    this.#oldWeight = weight + this.#newWeight;
    this.#newWeight = 0;
    this.#hasFailedEarly = false;
    return { type: "Compact", index };
  }

  #need(node: Node): ReturnType<typeof snapshotNeed> {
    return snapshotNeed({
      entries: node.applied - snapshotIndex(node),
      weight: this.#newWeight,
      snapshotBytes: O.isSome(node.snapshot) ? node.snapshot.value.data.length : 0,
    }, this.#every);
  }

  #saveEarly(format: ValueFormat): Bytes | null {
    try {
      return format.save();
    } catch (error) {
      // A program whose state cannot be saved must keep running until a snapshot is due.
      this.#hasFailedEarly = true;
      this.#warn(`will stop at its next snapshot. ${error}`);
      return null;
    }
  }
}

export function snapshotIndex(node: Node): number {
  return O.isSome(node.snapshot) ? node.snapshot.value.index : 0;
}
