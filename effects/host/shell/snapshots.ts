// Encodes a host's snapshots. It weighs the log, from which core/host/snapshots.ts decides when one is due and what to compact.
//
// A snapshot that fails costs nothing but memory and disk space, because the log still has every entry. So the host warns,
// keeps serving, and tries again later.
import type { Bytes, Entry } from "../../../core/entry.ts";
import { O } from "../../../core/fp_ts.ts";
import { compaction, keepsWholeLog, snapshotNeed, weightOf } from "../../../core/host/snapshots.ts";
import type { Compact } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import { reasonOf } from "../../base/reason.ts";
import type { Replica } from "../../machine/replica.ts";
import type { Warn } from "./settings.ts";

/** A snapshot becomes one string of JSON, of at most 512 MiB. Base64 makes it a third longer, and escaped quotes about as much. */
const MAX_SNAPSHOT_BYTES = 380 * 2 ** 20;

/** Each attempt blocks the host, so the pause after a failure doubles within these limits. */
const MIN_RETRY_TICKS = 50;
const MAX_RETRY_TICKS = 3_200;

interface SnapshotParts {
  readonly replica: Replica;
  /** The option `snapshotEvery`. */
  readonly every: O.Option<number>;
  readonly warn: Warn;
}

export class Snapshots {
  /** Whether a peer needs a newer snapshot (rule 7). */
  isWanted = false;
  readonly #parts: SnapshotParts;
  /** Whether the program has called `takeSnapshot` in this turn. */
  #isRequested = false;
  /** Set from a failed snapshot until one succeeds. */
  #failure: { readonly reason: string; readonly pauseTicks: number; ticksLeft: number } | null = null;
  /** The weight of the entries in memory up to the last snapshot. */
  #oldWeight = 0;
  /** The weight of the applied entries after it. */
  #newWeight = 0;

  constructor(parts: SnapshotParts) {
    this.#parts = parts;
  }

  /** Why the requested snapshot has failed, or null. */
  get refusal(): string | null {
    return this.#isRequested ? null : this.#failure?.reason ?? null;
  }

  /** Asks for a snapshot at the end of this turn, even if the last one has failed. */
  request(): void {
    this.#isRequested = true;
  }

  tick(): void {
    if (this.#failure !== null) this.#failure.ticksLeft--;
  }

  applied(entry: Entry): void {
    this.#newWeight += weightOf(entry);
  }

  /** A snapshot has replaced the whole log. */
  restored(): void {
    this.#oldWeight = 0;
    this.#newWeight = 0;
    this.#failure = null;
  }

  /** Throws if the state cannot be stored. */
  save(): Bytes {
    const { replica } = this.#parts;
    const data = replica.save();
    if (data.length <= MAX_SNAPSHOT_BYTES) return data;
    throw new RangeError(
      `A snapshot must have at most ${MAX_SNAPSHOT_BYTES} bytes, got ${data.length}. Use startNode for so large a state.`,
    );
  }

  /** Returns the data of a snapshot at `applied`, if one should be taken now. With `needsLog`, only a request counts. */
  saveIfDue(node: Node, applied: number, needsLog: boolean): Bytes | null {
    const isNewer = applied > snapshotIndex(node);
    const mayRetry = this.#isRequested || (this.#failure?.ticksLeft ?? 0) <= 0;
    const isDue = ((this.#isRequested || this.isWanted) && isNewer) || (!needsLog && this.#need(node) !== "None");
    this.#isRequested = false;
    this.isWanted = false;
    return isDue && mayRetry ? this.trySave() : null;
  }

  /** Like `save`, but warns of a failure, and returns null. */
  trySave(): Bytes | null {
    try {
      return this.save();
    } catch (error) {
      const reason = reasonOf(error);
      if (reason !== this.#failure?.reason) this.#parts.warn(`cannot take a snapshot, so its log grows. ${reason}`);
      const pauseTicks = Math.min(MAX_RETRY_TICKS, Math.max(MIN_RETRY_TICKS, 2 * (this.#failure?.pauseTicks ?? 0)));
      this.#failure = { reason, pauseTicks, ticksLeft: pauseTicks };
      return null;
    }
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
    this.#failure = null;
    return { type: "Compact", index };
  }

  #need(node: Node): ReturnType<typeof snapshotNeed> {
    return snapshotNeed({
      entries: node.applied - snapshotIndex(node),
      weight: this.#newWeight,
      snapshotBytes: O.isSome(node.snapshot) ? node.snapshot.value.data.length : 0,
    }, this.#parts.every);
  }
}

export function snapshotIndex(node: Node): number {
  return O.isSome(node.snapshot) ? node.snapshot.value.index : 0;
}
