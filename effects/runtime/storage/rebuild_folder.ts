/**
 * Replaces a corrupt log with a new one built from the intact data. The old files are renamed, not deleted.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import { ORIGIN } from "../../../core/entry.ts";
import { Writer } from "../wire/writer.ts";
import type { Folder } from "./folder.ts";
import { LogMetadata } from "./log/log_metadata.ts";
import { beginRecord, sealRecord } from "./log/record.ts";
import { fingerprint, readParts, writeEntryPart } from "./log/record_parts.ts";
import {
  intactRecords,
  readSegmentHeader,
  SEGMENT_HEADER,
  segmentHeader,
  segmentName,
  sequenceOf,
} from "./log/segment.ts";
import { planRebuild, type RebuildPlan, type SalvagedLog } from "./rebuild_plan.ts";
import { snapshotName } from "./snapshots/snapshot_format.ts";
import { type Pause, verifySnapshot } from "./snapshots/snapshot_reader.ts";
import type { RepairOptions } from "./storage.ts";
import * as O from "fp-ts/lib/Option.js";
import { Log } from "../../../core/log.ts";
import { contentOf } from "../disk/content_of.ts";
import { Reader } from "../wire/reader.ts";
import { endsInCorruptRecord, listSegments, readSegments, recoverLog } from "./log/recover_log.ts";
import type { Replay } from "./log/replay_records.ts";
import { readSyncMark, type SyncMark } from "./log/sync_mark.ts";

const PARTIAL = "rebuilding.part";

/** Returns a notice for the operator, or the reason why the directory was left unchanged. */
export async function rebuildFolder(
  folder: Folder,
  repair: RepairOptions,
  pause: Pause,
): Promise<E.Either<string, string>> {
  const salvaged = salvageLog(folder);
  if (salvaged === null) return E.left("the node cannot determine which entries and votes it has lost");
  const { owner, peers, position } = salvaged.metadata;
  const segments = folder.list().filter((name) => sequenceOf(name) > 0);
  const corrupt = [...segments];
  let snapshot = ORIGIN;
  for (const name of folder.list()) {
    const parsed = snapshotName(name);
    if (parsed === null || !("at" in parsed)) continue;
    const { at, type } = parsed;
    if (type === "Received" && at.index > position.compacted.index) continue; // It was never installed.
    const found = await verifySnapshot(folder, name, pause);
    if (E.isLeft(found) && found.left.type !== "Damaged") return E.left(`${name} has a newer format`);
    if (E.isLeft(found) || found.right.index !== at.index || found.right.term !== at.term) corrupt.push(name);
    else if (at.index > snapshot.index) snapshot = at;
  }
  const hasPeers = repair.hasPeers({ identity: owner, peers });
  const plan = planRebuild(salvaged, { snapshot, applied: repair.applied, hasPeers });
  if (E.isLeft(plan)) return plan;

  // Recovery ignores segments before a gap in the numbering, so this one rename switches to the new log atomically.
  const sequence = Math.max(0, ...segments.map(sequenceOf)) + 2;
  await writeSegment(folder, plan.right, sequence, salvaged.position);
  folder.rename(PARTIAL, segmentName(sequence));
  folder.sync();
  for (const name of corrupt) folder.rename(name, `${name}.corrupt`);
  folder.sync();
  const { log, state: { lost } } = plan.right;
  const outcome = lost === null
    ? "No data was lost"
    : `Entries after index ${log.last.index} will be fetched from the leader`;
  return E.right(`The log was rebuilt, and the old files were renamed to *.corrupt. ${outcome}.`);
}

async function writeSegment(
  folder: Folder,
  { log, state }: RebuildPlan,
  sequence: number,
  start: number,
): Promise<void> {
  const writer = new Writer();
  beginRecord(writer);
  LogMetadata.of({ ...state, position: { ...state.position, last: log.snapshot } }, log).write(writer);
  log.slice(log.first, log.last.index).forEach((entry, i, all) => writeEntryPart(writer, entry, all[i - 1] ?? ORIGIN));
  const record = sealRecord(writer, { previous: 0, position: start + SEGMENT_HEADER, synced: start });
  const size = SEGMENT_HEADER + record.length;
  const file = folder.create(PARTIAL);
  try {
    file.truncate(0);
    file.write(segmentHeader({ sequence, chain: 0, owner: fingerprint(state.owner), start, size }), 0);
    file.write(record, SEGMENT_HEADER);
    await file.sync();
  } finally {
    file.close();
  }
}

/** Returns null if the metadata is lost too, so that the node cannot know what it acknowledged or voted for. */
function salvageLog(folder: Folder): SalvagedLog | null {
  const recovered = recoverLog(folder);
  if (E.isRight(recovered) && O.isSome(recovered.right)) {
    const { replay, log, current } = recovered.right.value;
    return { ...prefixOf(replay), metadata: LogMetadata.of(replay, log), position: current.start + current.end };
  }
  const mark = readSyncMark(folder);
  const { sequences } = listSegments(folder);
  const position = mark === null ? null : catchUp(mark, folder, sequences);
  if (mark === null || position === null) return null;
  const { metadata } = mark;
  const read = readSegments(folder, sequences);
  if (E.isLeft(read)) return { prefix: Log.after(), commit: 0, metadata, position };
  const { replay, segments } = read.right;
  const last = segments.at(-1);
  if (last !== undefined && last.start + last.end >= mark.position && endsInCorruptRecord(last)) return null;
  if (O.isSome(replay.owner) && fingerprint(replay.owner) !== fingerprint(metadata.owner)) return null;
  return { ...prefixOf(replay), metadata, position };
}

function prefixOf(replay: Replay): Pick<SalvagedLog, "prefix" | "commit"> {
  const prefix = O.toNullable(replay.finish()) ?? Log.after();
  return { prefix, commit: Math.min(O.toNullable(replay.hard)?.commit ?? 0, prefix.last.index) };
}

/**
 * Applies the records after a stale mark to its metadata. Returns the position after the last one, or null if a synced
 * record among them is unreadable.
 */
function catchUp({ metadata, position, chain }: SyncMark, folder: Folder, sequences: readonly number[]): number | null {
  let synced = 0;
  for (const sequence of sequences) {
    const bytes = contentOf(folder.open(segmentName(sequence)));
    const found = readSegmentHeader(bytes);
    const start = found.type === "Header" ? found.header.start : null;
    for (const record of intactRecords(bytes, 0, { start, min: 0 })) {
      synced = Math.max(synced, record.synced);
      if (record.previous !== chain || ![position, position + SEGMENT_HEADER].includes(record.position)) continue;
      if (O.isNone(O.tryCatch(() => readParts(new Reader(record.parts), metadata)))) return null;
      [position, chain] = [record.position + record.size, record.checksum];
    }
  }
  return synced > position ? null : position;
}
