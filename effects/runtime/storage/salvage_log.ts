// Reads what a corrupt log still proves: its intact prefix, and its metadata as of its true end. A node may rebuild its
// log only if it knows that end, because it must remember which entries it acknowledged and how it voted.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { Log } from "../../../core/log.ts";
import { contentOf } from "../../base/disk/content_of.ts";
import { Reader } from "../../wire/reader.ts";
import type { Folder } from "./folder.ts";
import { LogMetadata } from "./log/log_metadata.ts";
import { isCompleteButCorrupt } from "./log/record.ts";
import { fingerprint, readParts } from "./log/record_parts.ts";
import { listSegments, readSegments, recoverLog } from "./log/recover_log.ts";
import type { Replay } from "./log/replay_records.ts";
import { endOfData, intactRecords, readSegmentHeader, SEGMENT_HEADER, segmentName } from "./log/segment.ts";
import { readSyncMark } from "./log/sync_mark.ts";
import type { SalvagedLog } from "./rebuild_plan.ts";

/** Returns null if the metadata is lost too, so that the node cannot know what it acknowledged or voted for. */
export function salvageLog(folder: Folder): SalvagedLog | null {
  const recovered = recoverLog(folder);
  if (E.isRight(recovered) && O.isSome(recovered.right)) {
    const { replay, log, current } = recovered.right.value;
    return { ...prefixOf(replay), metadata: LogMetadata.of(replay, log), position: current.start + current.end };
  }
  const { sequences } = listSegments(folder);
  const end = findEnd(folder, sequences);
  if (end === null) return null;
  const read = readSegments(folder, sequences);
  if (E.isLeft(read)) return { prefix: Log.after(), commit: 0, ...end };
  const { replay } = read.right;
  if (O.isSome(replay.owner) && fingerprint(replay.owner) !== fingerprint(end.metadata.owner)) return null;
  return { ...prefixOf(replay), ...end };
}

function prefixOf(replay: Replay): Pick<SalvagedLog, "prefix" | "commit"> {
  const prefix = O.toNullable(replay.finish()) ?? Log.after();
  return { prefix, commit: Math.min(O.toNullable(replay.hard)?.commit ?? 0, prefix.last.index) };
}

/**
 * Finds the log's true end. A power failure leaves the sync mark stale or invalid, so the records after it are applied
 * to its metadata. Returns null if a corrupt one among them may hold the last entry or the last vote.
 */
function findEnd(folder: Folder, sequences: readonly number[]): Pick<SalvagedLog, "metadata" | "position"> | null {
  const mark = readSyncMark(folder);
  const metadata = mark?.metadata ?? new LogMetadata();
  let position = mark?.position ?? 0;
  let chain = mark?.chain ?? null;

  const files = sequences.map((sequence) => {
    const bytes = contentOf(folder.open(segmentName(sequence)));
    const found = readSegmentHeader(bytes);
    const header = found.type === "Header" ? found.header : null;
    return { bytes, header, records: [...intactRecords(bytes, 0, { start: header?.start ?? null, min: 0 })] };
  });
  const hasTruncatedFile = files.some(({ bytes, header }) => bytes.length < (header?.size ?? 0));
  if (mark === null && hasTruncatedFile) return null;
  const synced = files.flatMap(({ records }) => records).reduce((max, record) => Math.max(max, record.synced), 0);

  for (const { bytes, header, records } of files) {
    for (const record of records) {
      const continues = record.previous === chain && [position, position + SEGMENT_HEADER].includes(record.position);
      // Without a header, a record could be a copy inside user data. Beyond `synced`, the gap may be a torn write.
      const followsGap = header !== null && record.position > position && record.position <= synced &&
        endOfData(record.parts, 0) > 0;
      if (!continues && !followsGap) continue;
      if (!continues) metadata.skipped();
      if (O.isNone(O.tryCatch(() => readParts(new Reader(record.parts), metadata)))) return null;
      position = record.position + record.size;
      chain = record.checksum;
    }

    // A corrupt last record has no later one to show that it was synced, so look at the bytes themselves.
    const at = position - (header?.start ?? Infinity);
    const isLast = at > 0 && position >= synced && !records.some((record) => record.position >= position);
    if (isLast && chain !== null && isCompleteButCorrupt(bytes, at, { previous: chain, position })) return null;
  }

  const isEndKnown = chain !== null && synced <= position && metadata.isCurrent && O.isSome(metadata.owner);
  return isEndKnown ? { metadata, position } : null;
}
