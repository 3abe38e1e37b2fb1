// Snapshots without a file. If the volume has no room for one, a backup or a follower reads the state as a *stream*. An open
// stream keeps the state machine from reusing space, so one that nobody reads is closed.
import { MAX_STREAM_IDLE_MS } from "../../../../core/disk/retries.ts";
import { streamFillsDisk } from "../../../../core/disk/snapshots.ts";
import { StreamedSnapshot } from "../../storage/snapshots/streamed_snapshot.ts";
import type { StateWriter, StateWriterParts } from "./state_writer.ts";

interface OpenStream {
  /** How far it had been read at the last tick, and since when. */
  readonly progress: number;
  readonly progressAt: number;
  /** The free bytes on the volume when it was opened. */
  readonly freeAtStart: number;
}

export class SnapshotStreams<Command, Reply, Query, Answer> {
  readonly #parts: StateWriterParts<Command, Reply, Query, Answer>;
  readonly #state: StateWriter<Command, Reply, Query, Answer>;
  readonly #streams = new Map<StreamedSnapshot, OpenStream>();

  constructor(
    parts: StateWriterParts<Command, Reply, Query, Answer>,
    state: StateWriter<Command, Reply, Query, Answer>,
  ) {
    this.#parts = parts;
    this.#state = state;
  }

  /** Opens a stream of the current state. Resolves with null if that fails. */
  async open(): Promise<StreamedSnapshot | null> {
    const { applier, clock, disk, logger, signal } = this.#parts;
    try {
      const stream = await this.#state.atRest(async () => {
        const snapshot = applier.corruption === null ? this.#state.describeState() : null;
        // A stream states its size in advance, so the contents are read twice.
        return snapshot && await StreamedSnapshot.of(snapshot, this.#state.contents(), this.#state.contents());
      });
      if (stream === null) return null;
      if (signal.aborted) stream.close();
      disk.snapshotBytes = stream.size;
      this.#streams.set(stream, { progress: 0, progressAt: clock.now(), freeAtStart: disk.measure()?.freeBytes ?? 0 });
      logger.log("info", "A snapshot is streamed without a file", { index: stream.snapshot.index, bytes: stream.size });
      return stream;
    } catch (error) {
      if (!signal.aborted && !applier.suspendIfCorrupt(error)) {
        logger.log("error", "A snapshot could not be made", { error: String(error) });
      }
      return null;
    }
  }

  /** Closes the streams that are idle or fill the disk. It calls `onClosing` before it closes one. */
  tick(onClosing: (stream: StreamedSnapshot) => void): void {
    const { clock, logger } = this.#parts;
    for (const [stream, open] of this.#streams) {
      const problem = stream.isClosed ? null : this.#problemOf(stream, open);
      if (problem !== null) {
        logger.log("warn", `A snapshot stream was closed, because ${problem}`);
        onClosing(stream);
        stream.close();
      }
      if (stream.isClosed) this.#streams.delete(stream);
      else if (stream.progress !== open.progress) {
        this.#streams.set(stream, { ...open, progress: stream.progress, progressAt: clock.now() });
      }
    }
  }

  closeAll(): void {
    for (const stream of this.#streams.keys()) stream.close();
  }

  #problemOf(stream: StreamedSnapshot, open: OpenStream): string | null {
    const { clock, disk } = this.#parts;
    const isIdle = stream.progress === open.progress && clock.now() - open.progressAt > MAX_STREAM_IDLE_MS;
    if (isIdle) return "nobody reads it";
    return streamFillsDisk(disk.own, open.freeAtStart) ? "the disk is filling up" : null;
  }
}
