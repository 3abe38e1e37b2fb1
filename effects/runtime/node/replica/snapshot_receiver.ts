// Stores the snapshots that peers send (§7). The transport writes the bytes, and the reducer then decides whether to install one.
import type { EntryId, NodeId } from "../../../../core/entry.ts";
import { isDiskFull } from "../../storage/health.ts";
import type { SnapshotReceiver } from "../../storage/storage.ts";
import type { NodeContext } from "../state/engine.ts";
import { stopReason } from "../contract/failures.ts";
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import type { SnapshotOffers } from "./snapshot_offers.ts";
import { logProgress } from "./snapshot_progress.ts";
import type { SnapshotRoom } from "./snapshot_room.ts";

interface ReceiverParts extends NodeContext {
  readonly offers: SnapshotOffers;
  readonly room: SnapshotRoom;
  /** Deletes the snapshot files that the node does not need. */
  readonly removeUnneeded: () => void;
}

export class IncomingSnapshots {
  readonly #parts: ReceiverParts;

  constructor(parts: ReceiverParts) {
    this.#parts = parts;
  }

  /**
   * Starts or resumes receiving a peer's snapshot, or returns why there is no room for it. Other disk failures stop the
   * node, which the transport cannot do.
   */
  receive(
    from: NodeId,
    at: EntryId,
    size: number,
    { isRepair, beforeFinish }: { readonly isRepair: boolean; readonly beforeFinish: () => Promise<void> },
  ): Either<string, SnapshotReceiver> {
    const { engine, offers, storage } = this.#parts;
    offers.offeredBytes = size;
    const failed = (error: unknown): never => {
      if (!isDiskFull(error)) engine.stop(stopReason(error, "Failed"));
      throw error;
    };
    const guarded = <A>(work: () => A): A => {
      try {
        return work();
      } catch (error) {
        return failed(error);
      }
    };
    const receiver = guarded(() => storage.receiveSnapshot(from, at, size, isRepair));
    guarded(() => this.#parts.removeUnneeded()); // Abandoned transfers may be in the way.
    const declined = this.#parts.room.whyDeclined(from, { index: at.index, size, received: receiver.offset });
    if (declined !== null) {
      receiver.pause();
      return E.left(declined);
    }
    const progress = logProgress(this.#parts, "receiving", size);
    let received = receiver.offset;
    return E.right({
      offset: receiver.offset,
      write(bytes) {
        guarded(() => receiver.write(bytes));
        received += bytes.length;
        progress(received);
      },
      finish: async () => {
        const [, finished] = await Promise.all([beforeFinish(), receiver.finish().catch(failed)]);
        return finished;
      },
      pause: () => receiver.pause(),
    });
  }

  /** Call once the reducer has installed or ignored a leader's snapshot. An ignored one would take the room of the next. */
  deleteUnlessInstalled(at: EntryId): void {
    const { engine, signal } = this.#parts;
    if (signal.aborted || engine.node.log.snapshot.index === at.index) return;
    try {
      this.#parts.abilities.storage.deleteUninstalled(at);
    } catch (error) {
      engine.stop(stopReason(error, "Failed"));
    }
  }
}
