// Captures the state machine's state between two batches, and writes it to a snapshot file or a backup. `snapshots.ts` decides when.
import { fileFits } from "../../../../core/disk/snapshots.ts";
import { type Bytes, NO_BYTES } from "../../../../core/entry.ts";
import type { Snapshot } from "../../../../core/snapshot.ts";
import { wait } from "../../../base/clock/clock.ts";
import { type SnapshotWriter, StorageFailure } from "../../storage/storage.ts";
import type { Applier } from "./apply.ts";
import type { NodeContext } from "../state/engine.ts";
import type { StateMachine } from "../../../machine/state_machine.ts";
import { snapshotContents } from "../state/snapshot_contents.ts";
import { reasonOf } from "../../../base/problem.ts";
import type { DiskWatch } from "./disk_space.ts";

export interface StateWriterParts<Command, Reply, Query, Answer> extends NodeContext {
  readonly machine: StateMachine<Command, Reply, Query, Answer>;
  readonly applier: Applier<Command, Reply, Query, Answer>;
  readonly disk: DiskWatch;
}

/** An `optional` file must leave more space free, because the node can do without it (`core/disk/snapshots.ts`). */
type FileNeed = "required" | "optional";

/** The free space is checked whenever a snapshot file has grown by this much. */
const SPACE_CHECK_BYTES = 1 << 16;

export class StateWriter<Command, Reply, Query, Answer> {
  /** Whether `keepState` is in progress. */
  isKeeping = false;
  readonly #parts: StateWriterParts<Command, Reply, Query, Answer>;

  constructor(parts: StateWriterParts<Command, Reply, Query, Answer>) {
    this.#parts = parts;
  }

  /**
   * Writes the suspended state to a backup file before a repair replaces it, and resolves with whether that succeeded. A
   * durable state machine keeps its own files instead.
   */
  async keepState(): Promise<boolean> {
    const { logger, machine, storage } = this.#parts;
    const create = storage.createBackup?.bind(storage);
    if (machine.durability !== undefined || create === undefined) return true;
    this.isKeeping = true;
    try {
      return await this.atRest(async () => {
        const snapshot = this.describeState();
        if (snapshot === null) return false;
        await this.write(() => create(snapshot), () => "required");
        logger.log("warn", "The state that will be replaced was saved in the data directory", {
          index: snapshot.index,
        });
        return true;
      });
    } catch (error) {
      logger.log("error", "The state cannot be replaced, because saving it failed", { error: reasonOf(error) });
      return false;
    } finally {
      this.isKeeping = false;
    }
  }

  /** Calls `capture` between batches. It must capture the state before its first `await`. */
  async atRest<A>(capture: () => Promise<A>): Promise<A> {
    const { applier } = this.#parts;
    // The first wait applies the queued batches, so that the state is as new as possible.
    await applier.runAtRest(() => {});
    return await applier.runAtRest(capture);
  }

  /** Returns the position of the current state, or null if it cannot be used for a snapshot. */
  describeState(): Snapshot | null {
    const { applier: { index }, engine: { node: { configuration, log } }, signal } = this.#parts;
    // Below the compaction point the term is unknown, and a leader's snapshot is about to replace the state.
    if (index === 0 || index < log.snapshot.index || signal.aborted) return null;
    return { index, term: log.termAt(index), configuration, data: NO_BYTES };
  }

  /** Writes the current state to a file and resolves with its size. A file that fails is deleted. `need` may change meanwhile. */
  async write(create: () => SnapshotWriter, need: () => FileNeed): Promise<number> {
    const { abilities, disk: { snapshotBytes }, machine } = this.#parts;
    // The last size avoids starting a file that cannot fit, but it may be outdated.
    if (need() === "optional") this.#checkRoom(snapshotBytes, snapshotBytes, "optional");
    const writer = create();
    try {
      let size = 0;
      let checked = 0;
      const prompt = abilities.machine.managed?.promptSnapshot?.() ?? null;
      const needsCopies = prompt !== null && !abilities.storage.acceptsTransientChunks(writer);
      for await (const chunk of this.contents(prompt)) {
        size += chunk.length;
        if (size - checked >= SPACE_CHECK_BYTES) {
          checked = size;
          this.#checkRoom(chunk.length, checked, need());
        }
        writer.write(needsCopies ? new Uint8Array(chunk) : chunk);
        // A state in memory may be paused until its snapshot ends, so it does not wait for the disk.
        const backlog = machine.durability === undefined ? null : abilities.storage.backlogOf(writer);
        if (backlog !== null) await backlog;
      }
      return await writer.finish();
    } catch (error) {
      abandon(writer);
      throw error;
    }
  }

  /** Throws unless `bytes` more fit on the disk, for a file that then has `size` bytes. */
  #checkRoom(bytes: number, size: number, need: FileNeed): void {
    if (fileFits(this.#parts.disk.measure(), bytes, size, need === "optional")) return;
    throw new StorageFailure({ type: "DiskFull", path: "", message: "The disk has no room for the snapshot." });
  }

  contents(chunks?: AsyncIterable<Bytes> | null): AsyncIterableIterator<Bytes> {
    const { clock, machine, signal, system } = this.#parts;
    return snapshotContents(system.copy(), chunks ?? machine.snapshot(), signal, () => wait(0, clock));
  }
}

function abandon(writer: SnapshotWriter): void {
  try {
    writer.abandon();
  } catch {
    // The storage has already failed, and the node stops with that error.
  }
}
