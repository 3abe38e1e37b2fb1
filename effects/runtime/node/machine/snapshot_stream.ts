/**
 * The contents of a snapshot: the system records, followed by the state machine's chunks.
 *
 * ```text
 * chunk 1       number of chunks with records
 * chunks 2 …    records (configuration, addresses, sessions)
 * the rest      what the state machine's `snapshot` has returned
 * ```
 *
 * @module
 */
import type { Bytes } from "../../../../core/entry.ts";
import { type SnapshotFile, type SnapshotWriter, StorageFailure } from "../../storage/storage.ts";
import { MAX_CHUNK_BYTES } from "../../storage/snapshots/snapshot_format.ts";
import { Reader } from "../../wire/reader.ts";
import { Writer } from "../../wire/writer.ts";
import type { StateMachine, SystemRecord } from "../state_machine.ts";
import { chunksOf, decodeRecords, type SystemState } from "./system_state.ts";

const CHUNK = 256 * 1024;

/**
 * Writes the system records and the state machine's chunks. The first chunk is requested synchronously, so that a
 * generator copies its state before the next batch is applied. `pause` yields to the event loop.
 */
export async function writeSnapshot(
  writer: SnapshotWriter,
  records: Iterable<SystemRecord>,
  chunks: AsyncIterable<Bytes>,
  signal: AbortSignal,
  pause: () => Promise<void> = () => Promise.resolve(),
): Promise<void> {
  const iterator = chunks[Symbol.asyncIterator]();
  const first = Promise.resolve(iterator.next());
  first.catch(() => {}); // It may reject before it is awaited below.
  try {
    const encoded: Bytes[] = [];
    for (const chunk of chunksOf(records, CHUNK)) {
      if (encoded.push(chunk) > 1) await pause();
    }
    if (signal.aborted) throw new Error("The node is stopping.");
    writeRecords(writer, encoded);
    for (let result = await first; !result.done; result = await iterator.next()) {
      if (signal.aborted) throw new Error("The node is stopping.");
      if (!(result.value instanceof Uint8Array)) {
        throw new TypeError("`snapshot` must yield Uint8Array chunks.");
      }
      let at = 0;
      do writer.write(result.value.subarray(at, at += MAX_CHUNK_BYTES)); while (at < result.value.length);
    }
  } catch (error) {
    await iterator.return?.(); // Lets the state machine release the snapshot's resources.
    throw error;
  }
}

function writeRecords(writer: SnapshotWriter, encoded: readonly Bytes[]): void {
  const head = new Writer();
  head.varint(encoded.length);
  writer.write(head.copy());
  for (const chunk of encoded) writer.write(chunk);
}

/** Replaces the state of `machine` and `system` with the snapshot in `file`. */
export async function restoreMachine<Command, Reply, Query, Answer>(
  file: SnapshotFile,
  machine: StateMachine<Command, Reply, Query, Answer>,
  system: SystemState,
  isRepair = false,
): Promise<void> {
  const chunks = file.chunks()[Symbol.asyncIterator]();
  const records = await readRecords(chunks);
  await machine.restore({ [Symbol.asyncIterator]: () => chunks }, {
    index: file.snapshot.index,
    records,
    ...isRepair && { isRepair },
  });
  system.restore(records);
}

/** Reads the system records at the start of a snapshot, leaving `chunks` at the state machine's data. */
export async function readRecords(chunks: AsyncIterator<Bytes>): Promise<readonly SystemRecord[]> {
  const next = async (): Promise<Bytes> => {
    const chunk = await chunks.next();
    if (!chunk.done) return chunk.value;
    const message = "The snapshot is truncated within its system records.";
    throw new StorageFailure({ type: "Damaged", path: "snapshot", offset: 0, message });
  };
  const records: SystemRecord[] = [];
  for (let count = new Reader(await next()).varint(); count > 0; count--) records.push(...decodeRecords(await next()));
  return records;
}
