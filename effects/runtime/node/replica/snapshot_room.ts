// Finds room for a peer's snapshot, or declines it and reports how much space is needed.
//
// Only a load shows how large a snapshot becomes in a database. The first attempt is therefore optimistic, and a wrong
// estimate costs one more transfer:
//
// 1. The load fills the volume. The applier drops the snapshot and suspends the old state. The log still begins at that
//    snapshot, so the node votes as before. After a restart, `rebuild_folder.ts` counts the log as lost instead.
// 2. The node waits for more room than that load had, and deletes its outdated state if that is safe and provides it.
//    Meanwhile it takes no entries, which it could neither apply nor compact.
// 3. `state_repair.ts` fetches another snapshot, unless the leader sends one first.
//
// The peers' data may have changed, so a waiting node also repeats the optimistic attempt, at growing intervals.
import { retryDelayMs } from "../../../../core/disk/retries.ts";
import { type FailedLoad, missingRoom, neededFreeBytes } from "../../../../core/disk/snapshots.ts";
import type { NodeId } from "../../../../core/entry.ts";
import type { Durability } from "../../../machine/state_machine.ts";
import type { NodeContext } from "../state/engine.ts";
import type { AnyApplier } from "./apply.ts";
import { type DiskWatch, formatMib } from "./disk_space.ts";
import { describeFreeSpace } from "./load_snapshot.ts";

interface SnapshotRoomParts extends NodeContext {
  readonly machine: { readonly durability?: Durability };
  readonly applier: Pick<
    AnyApplier,
    | "awaitedIndex"
    | "backlogBytes"
    | "corruption"
    | "dequeued"
    | "failedLoad"
    | "index"
    | "isRestoring"
    | "suspendUntilSnapshot"
  >;
  readonly disk: DiskWatch;
  /** Runs `work` between batches, and stops the node if it fails. */
  readonly runAtRest: (work: () => Promise<void>) => Promise<void>;
}

interface Offer {
  readonly index: number;
  readonly size: number;
  /** The bytes that an earlier transfer has stored. */
  readonly received: number;
}

export class SnapshotRoom {
  /** Whether the node cannot apply entries, and the last snapshot that could have replaced its state does not fit. */
  isLacking = false;
  /** Whether the state is usable but lags, and the last snapshot that could have replaced it does not fit. */
  #isDeclining = false;
  readonly #parts: SnapshotRoomParts;
  /** The last snapshot, if it was declined or its load has failed. */
  #wanted: Offer | null = null;
  #failedLoad: FailedLoad | null = null;
  /** The needed space that the log has last named, so that each amount appears once. */
  #loggedNeed = "";
  /** When the node next makes an optimistic attempt, which ignores what the failed load has shown. */
  #retryAt = 0;
  #retries = 0;
  #oldState: "kept" | "discarding" | "discarded" = "kept";

  constructor(parts: SnapshotRoomParts) {
    this.#parts = parts;
  }

  /** Whether the node lacks room, and must not ask for a snapshot before its next retry. */
  get isWaiting(): boolean {
    return this.isLacking && this.#parts.clock.now() < this.#retryAt;
  }

  /** Whether to report that this node has no room for the snapshot that it needs. Any later leader learns it that way. */
  get waitsForRoom(): boolean {
    return this.isWaiting || this.#isDeclining;
  }

  /** Returns null if the node accepts a peer's snapshot. */
  whyDeclined(from: NodeId, offer: Offer): string | null {
    const { clock, identity: { id } } = this.#parts;
    this.#noteFailedLoad();
    const isRetryDue = clock.now() >= this.#retryAt;
    const missingBytes = this.#missingBytes(offer, isRetryDue ? null : this.#failedLoad);
    this.#wanted = missingBytes > 0 || this.#oldState === "discarding" ? offer : null;
    this.#isDeclining &&= this.#wanted !== null;
    if (this.#wanted === null) return null;
    if (isRetryDue) this.#delayRetry();
    if (this.#makeRoom(from, offer.index, missingBytes)) return `Node ${id} is making room for the snapshot.`;
    return `Node ${id} has no room for a snapshot of ${formatMib(offer.size)}. It needs ${this.#reportNeed(offer)}.`;
  }

  /** The leader pauses its offers, so the alarm must not depend on them. */
  tick(): void {
    const { applier, disk, engine: { node } } = this.#parts;
    this.#noteFailedLoad();
    const isSuspended = applier.corruption !== null;
    // Another leader may have sent the entries instead.
    if (!isSuspended && node.commit >= (this.#wanted?.index ?? 0)) this.#wanted = null;
    const wanted = applier.isRestoring ? null : this.#wanted;
    const missingBytes = wanted === null ? 0 : this.#missingBytes(wanted, this.#failedLoad);
    this.isLacking = isSuspended && missingBytes > 0;
    this.#isDeclining = !isSuspended && missingBytes > 0;
    disk.waitsForSnapshotRoom = this.isWaiting && !this.#keepsLogging;
    if (wanted === null || missingBytes === 0) return;
    // A usable state is deleted only for a snapshot that is on offer.
    const isMakingRoom = isSuspended && this.#makeRoom(null, wanted.index, missingBytes);
    if (!isMakingRoom) this.#reportNeed(wanted);
  }

  /** Call when a snapshot has replaced the state. */
  restored(): void {
    this.#wanted = null;
    this.#loggedNeed = "";
    this.#retries = 0;
    this.#oldState = "kept";
  }

  /** The quorum may need a node whose repair was declined. It holds its entries in memory, so their size is limited. */
  get #keepsLogging(): boolean {
    const { applier, settings } = this.#parts;
    return applier.awaitedIndex === 0 && this.#failedLoad === null && applier.backlogBytes <= settings.maxBacklogBytes;
  }

  #noteFailedLoad(): void {
    const { dequeued: index, failedLoad } = this.#parts.applier;
    if (failedLoad === this.#failedLoad) return;
    this.#failedLoad = failedLoad;
    if (failedLoad === null) return;
    this.#wanted = { index, size: failedLoad.size, received: 0 };
    this.#delayRetry();
  }

  #delayRetry(): void {
    this.#retryAt = this.#parts.clock.now() + retryDelayMs(this.#retries);
    this.#retries++;
  }

  #missingBytes({ received, size }: Offer, failed: FailedLoad | null): number {
    const { disk, machine } = this.#parts;
    return missingRoom(disk.measure(), size, received, machine.durability !== undefined, failed);
  }

  /** Starts to delete the outdated state if that is safe and lets the next offer fit. Returns whether it is doing so. */
  #makeRoom(from: NodeId | null, index: number, missingBytes: number): boolean {
    const { applier, disk, engine: { node: { log } }, logger, runAtRest } = this.#parts;
    if (this.#oldState !== "kept") return this.#oldState === "discarding";
    const { discard } = this.#parts.abilities.state;
    const isOutdated = applier.awaitedIndex > 0;
    // A corrupt state is kept for the operator.
    if (discard === null || (applier.corruption !== null && !isOutdated) || applier.isRestoring) return false;
    // The log does not continue from an outdated state, so none of its entries depend on that state.
    const lastIndex = isOutdated ? applier.awaitedIndex - 1 : log.lastIndex;
    if (!disk.discardsStateFor({ from, index, missingBytes, lastIndex })) return false;
    logger.log("warn", "Deleting this node's outdated state, because the leader's snapshot does not fit beside it", {
      applied: applier.index,
      index,
    });
    applier.suspendUntilSnapshot(index, "The outdated state was deleted to make room for a snapshot.");
    this.#oldState = "discarding";
    void runAtRest(discard).then(() => this.#oldState = "discarded");
    return true;
  }

  /** Raises the alarm, and returns its description of the needed space. */
  #reportNeed({ size }: Offer): string {
    const { disk, identity, journal, logger } = this.#parts;
    const need = describeFreeSpace(neededFreeBytes(disk.own, size, disk.durableBytes, this.#failedLoad));
    const what = `its disk has no room for the snapshot that it needs. It needs ${need}. ` +
      "Enlarge its volume, or move other files off it";
    journal.recordOngoing({ type: "Alert", peer: identity.id, what });
    // The journal would log the alarm only after a minute.
    if (need !== this.#loggedNeed) logger.log("warn", `The disk has no room for a snapshot. The node needs ${need}.`);
    this.#loggedNeed = need;
    return need;
  }
}
