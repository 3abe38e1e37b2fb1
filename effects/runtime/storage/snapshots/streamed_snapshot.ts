// A snapshot file that is never stored, for a volume without room for a second copy of the state.
//
// A receiver needs the size in advance, so the state is read twice: once to measure it, and once to send it.
import { type Bytes, NO_BYTES } from "../../../../core/entry.ts";
import type { Snapshot } from "../../../../core/snapshot.ts";
import { Writer } from "../../../wire/writer.ts";
import type { SnapshotFile } from "../storage.ts";
import { NO_CHUNKS, snapshotSize, writeChunk, writeSnapshotEnd, writeSnapshotHeader } from "./snapshot_format.ts";

/** Can be read only once, from front to back, with `prefetch` before each `read`. */
export class StreamedSnapshot implements SnapshotFile {
  /** The number of chunks read so far, which shows whether the reader makes progress. */
  progress = 0;
  isClosed = false;
  readonly #chunks: AsyncIterator<Bytes>;
  readonly #writer = new Writer();
  #total = NO_CHUNKS;
  /** The file offset of the bytes in `#writer`. */
  #start = 0;
  #filling: Promise<void> = Promise.resolve();

  /** `measured` and `sent` must yield the same chunks. This takes over both. */
  static async of(
    snapshot: Snapshot,
    measured: AsyncIterator<Bytes>,
    sent: AsyncIterator<Bytes>,
  ): Promise<StreamedSnapshot> {
    const header = new Writer();
    writeSnapshotHeader(header, snapshot);
    let chunks = 0;
    let bytes = 0;
    try {
      for await (const chunk of { [Symbol.asyncIterator]: () => measured }) {
        chunks = chunks + 1;
        bytes = bytes + chunk.length;
      }
    } catch (error) {
      await release(sent);
      throw error;
    }
    return new StreamedSnapshot(
      { ...snapshot, data: NO_BYTES },
      snapshotSize(header.length, { ...NO_CHUNKS, chunks, bytes }),
      sent,
    );
  }

  private constructor(readonly snapshot: Snapshot, readonly size: number, chunks: AsyncIterator<Bytes>) {
    this.#chunks = chunks;
    writeSnapshotHeader(this.#writer, snapshot);
  }

  // A transfer that resumes may call this while the call of its broken connection is still pending.
  prefetch(at: number): Promise<void> {
    this.#filling = this.#filling.then(() => this.#fill(at));
    return this.#filling;
  }

  read(into: Bytes, at: number): number {
    if (at >= this.size) return 0;
    if (at < this.#start || at >= this.#end) {
      throw new Error(
        "The disk has no room for this snapshot, so it must be read in order, with `prefetch` before each `read`.",
      );
    }
    const bytes = this.#writer.view().subarray(at - this.#start, at - this.#start + into.length);
    into.set(bytes);
    return bytes.length;
  }

  async *chunks(): AsyncGenerator<Bytes, void, void> {
    if (this.progress > 0) throw new Error("The disk has no room for this snapshot, so it can be read only once.");
    for (let chunk = await this.#next(); chunk !== null; chunk = await this.#next()) yield chunk;
  }

  close(): void {
    if (!this.isClosed) void release(this.#chunks);
    this.isClosed = true;
  }

  get #end(): number {
    return this.#start + this.#writer.length;
  }

  async #fill(at: number): Promise<void> {
    while (at >= this.#end && at < this.size) {
      const chunk = await this.#next();
      this.#start = this.#end;
      this.#writer.reset();
      if (chunk === null) writeSnapshotEnd(this.#writer, this.#total);
      else this.#total = writeChunk(this.#writer, chunk, this.#total);
      if (chunk === null ? this.#end !== this.size : this.#end >= this.size) {
        throw new Error("Cannot stream the snapshot: two snapshots of the same state differ in size.");
      }
    }
  }

  async #next(): Promise<Bytes | null> {
    const result = this.isClosed ? null : await this.#chunks.next();
    // Closing ends the iterator too, which must not pass for the end of the state.
    if (result === null || this.isClosed) throw new Error("The snapshot was closed before it was read completely.");
    this.progress++;
    return result.done ? null : result.value;
  }
}

async function release(chunks: AsyncIterator<Bytes>): Promise<void> {
  try {
    await chunks.return?.();
  } catch {
    // Nobody reads the snapshot any more, and the state machine reports a lasting failure on its next use.
  }
}
