/**
 * Reads what a possibly corrupt log still proves: its intact prefix, and its metadata before the corruption.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { Log } from "../../../../core/log.ts";
import { contentOf } from "../../disk/content_of.ts";
import { Reader } from "../../wire/reader.ts";
import type { Folder } from "../folder.ts";
import { fingerprint } from "../stored_identity.ts";
import { LogMetadata } from "./log_metadata.ts";
import { readSegments } from "./read_segments.ts";
import { readParts } from "./record_parts.ts";
import { endsInCorruptRecord, listSegments, recoverLog } from "./recover_log.ts";
import type { Replay } from "./replay_records.ts";
import { readSegmentHeader, SEGMENT_HEADER, segmentName } from "./segment.ts";
import { intactRecords } from "./segment_reader.ts";
import { readSyncMark, type SyncMark } from "./sync_mark.ts";

export interface SalvagedLog {
  /** The log as of the last record before the corruption. Later records may have overwritten uncommitted entries. */
  readonly prefix: Log;
  /** The commit index as of that record. */
  readonly commit: number;
  /** The metadata as of the log's true end. */
  readonly metadata: LogMetadata;
  /** The log position of that end. */
  readonly position: number;
}

/** Returns null if the metadata is lost too, so that the node cannot know what it acknowledged or voted for. */
export function salvageLog(folder: Folder): SalvagedLog | null {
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
