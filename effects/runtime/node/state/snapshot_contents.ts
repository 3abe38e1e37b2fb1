// The contents of a snapshot: the system records, followed by the state machine's chunks.
//
// ```text
// chunk 1       number of chunks with records
// chunks 2 …    records (configuration, addresses, sessions)
// the rest      what the state machine's `snapshot` has returned
// ```
import { type Bytes, NO_BYTES } from "../../../../core/entry.ts";
import { isInstance } from "../../../base/realm.ts";
import { beginAt } from "../../../machine/abilities.ts";
import type { SystemRecord } from "../../../machine/system_record.ts";
import { MAX_CHUNK_BYTES } from "../../storage/snapshots/snapshot_format.ts";
import { type SnapshotFile, StorageFailure } from "../../storage/storage.ts";
import { Reader } from "../../../wire/reader.ts";
import { Writer } from "../../../wire/writer.ts";
import type { ClusterRecord } from "./cluster_record.ts";
import type { StateMachine } from "../../../machine/state_machine.ts";
import { chunksOf, decodeRecords, SystemState } from "./system_state.ts";

const RECORD_CHUNK_BYTES = 256 * 1024;

/**
 * Yields the system records and the state machine's chunks. The first of those is requested synchronously, so that a
 * generator copies its state before the next batch is applied. `pause` yields to the event loop. The caller must
 * exhaust the iterator or call `return`.
 */
export function snapshotContents(
  records: Iterable<SystemRecord>,
  chunks: AsyncIterable<Bytes>,
  signal: AbortSignal,
  pause: () => Promise<void> = () => Promise.resolve(),
): AsyncIterableIterator<Bytes> {
  const iterator = chunks[Symbol.asyncIterator]();
  const first = Promise.resolve(iterator.next());
  first.catch(() => {}); // It may reject before it is awaited below.
  async function* contents(): AsyncGenerator<Bytes, void> {
    let isExhausted = false;
    try {
      yield NO_BYTES;
      const recordChunks = await encodeRecords(records, pause);
      throwIfStopping(signal);
      yield* recordChunks;
      for (let result = await first; !result.done; result = await iterator.next()) {
        throwIfStopping(signal);
        yield* piecesOf(result.value);
      }
      isExhausted = true;
    } finally {
      if (!isExhausted) await iterator.return?.(); // Lets the state machine release the snapshot's resources.
    }
  }
  const started = contents();
  void started.next(); // Skips a placeholder, because `return` does not run the `finally` of an unstarted generator.
  return started;
}

/** Returns the chunk with the count, and those with the records. */
async function encodeRecords(records: Iterable<SystemRecord>, pause: () => Promise<void>): Promise<readonly Bytes[]> {
  const chunks: Bytes[] = [];
  for (const chunk of chunksOf(records, RECORD_CHUNK_BYTES)) {
    chunks.push(chunk);
    if (chunks.length > 1) await pause();
  }
  const count = new Writer();
  count.varint(chunks.length);
  return [count.copy(), ...chunks];
}

/** Splits a state machine's chunk that is too large for the file format. An empty chunk is kept. */
function piecesOf(chunk: Bytes): readonly Bytes[] {
  if (!isInstance(chunk, Uint8Array)) throw new TypeError("`snapshot` must yield Uint8Array chunks.");
  const count = Math.max(1, Math.ceil(chunk.length / MAX_CHUNK_BYTES));
  return Array.from({ length: count }, (_, i) => chunk.subarray(i * MAX_CHUNK_BYTES, (i + 1) * MAX_CHUNK_BYTES));
}

function throwIfStopping(signal: AbortSignal): void {
  if (signal.aborted) throw new Error("The node is stopping.");
}

function recordIn(records: readonly SystemRecord[]): ClusterRecord {
  const system = new SystemState();
  system.restore(records.filter(({ key }) => key === "members"));
  return system.cluster;
}

/** Replaces the state of `machine` and `system` with the snapshot in `file`. */
export async function restoreMachine<Command, Reply, Query, Answer>(
  file: Pick<SnapshotFile, "snapshot" | "chunks">,
  machine: StateMachine<Command, Reply, Query, Answer>,
  system: SystemState,
  isRepair = false,
): Promise<void> {
  const chunks = file.chunks()[Symbol.asyncIterator]();
  const records = await readRecords(chunks);
  beginAt(machine, recordIn(records));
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
