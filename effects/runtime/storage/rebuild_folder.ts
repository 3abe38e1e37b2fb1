// Replaces a corrupt log with a new one built from the intact data. The old files are renamed, not deleted. Their intact
// entries after a gap are used once peers have filled it.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { type Bytes, type Entry, type EntryId, ORIGIN } from "../../../core/entry.ts";
import { Log } from "../../../core/log.ts";
import { concatBytes } from "../../base/bytes.ts";
import { contentOf } from "../../base/disk/content_of.ts";
import { readEntryId, writeEntryId } from "../../wire/entry.ts";
import { Reader } from "../../wire/reader.ts";
import { Writer } from "../../wire/writer.ts";
import type { Folder } from "./folder.ts";
import { LogMetadata, type LogState, stillLost } from "./log/log_metadata.ts";
import { beginRecord, isCompleteButCorrupt, recordAt, sealRecord } from "./log/record.ts";
import { fingerprint, readParts, writeEntryPart } from "./log/record_parts.ts";
import { listSegments, readSegments, readSyncMark, recoverLog } from "./log/recover_log.ts";
import type { Replay } from "./log/replay_records.ts";
import {
  endOfData,
  intactRecords,
  readSegmentHeader,
  SEGMENT_HEADER,
  segmentHeader,
  segmentName,
  sequenceOf,
} from "./log/segment.ts";
import { isStraySnapshot, type Pause, snapshotName, verifySnapshot } from "./snapshots/snapshot_format.ts";
import type { FormerLog, RepairOptions } from "./storage.ts";

const PARTIAL = "rebuilding.part";
const CORRUPT = ".corrupt";

/** Holds the terms of the former log from the start of a rebuild until no entry is missing any more. */
export const FORMER_TERMS = "former-terms";

/** Returns a notice for the operator, or the reason why the directory was left unchanged. */
export async function rebuildFolder(
  folder: Folder,
  repair: RepairOptions,
  pause: Pause,
): Promise<E.Either<string, string>> {
  const salvaged = salvageLog(folder);
  if (salvaged === null) return E.left("the node cannot determine which entries and votes it has lost");
  const { owner, peers, position } = salvaged.metadata;
  const { earlier, sequences } = listSegments(folder);
  const corrupt = [...earlier, ...sequences.map(segmentName)];
  const terms = termsToRestore(salvaged.metadata, readFormerTerms(folder));
  const intact: string[] = [];
  let snapshot = ORIGIN;
  for (const name of folder.list()) {
    const parsed = snapshotName(name);
    if (parsed === null || !("at" in parsed)) continue;
    const { at, type } = parsed;
    if (type === "Received" && at.index > position.compacted.index) continue; // It was never installed.
    if (isStraySnapshot(folder, name, at, termIn(terms, at.index) === at.term)) continue;
    const found = await verifySnapshot(folder, name, pause);
    if (E.isLeft(found) && found.left.type !== "Damaged") return E.left(`${name} has a newer format`);
    (E.isLeft(found) ? corrupt : intact).push(name);
    if (E.isRight(found) && at.index > snapshot.index) snapshot = at;
  }
  const hasPeers = repair.hasPeers({ identity: owner, peers });
  const entries = intactEntries(folder, owner, terms);
  const isOutdated = repair.applied > snapshot.index && precedesLog(repair.applied, salvaged, terms);
  const base = isOutdated ? { snapshot: ORIGIN, applied: 0 } : { snapshot, applied: repair.applied };
  const plan = planRebuild(salvaged, terms, { ...base, entries, hasPeers });
  if (E.isLeft(plan)) return plan;
  // These snapshots are even older than the state, and would be ahead of the new log.
  if (isOutdated) intact.forEach((name) => folder.remove(name));

  // Recovery ignores segments before a gap in the numbering, so this one rename switches to the new log atomically.
  let sequence = Math.max(0, ...sequences) + 2;
  const used = folder.list().map(sequenceOf);
  while (used.includes(sequence - 1) || used.includes(sequence)) sequence++;
  await writeAtomically(folder, FORMER_TERMS, encodeTerms(terms));
  await writeAtomically(folder, segmentName(sequence), encodeSegment(plan.right, sequence, salvaged.position));
  for (const name of corrupt) keepAsCorrupt(folder, name);
  folder.sync();
  const { log, state: { lost } } = plan.right;
  const outcome = lost === null
    ? "No data was lost"
    : `Entries from index ${log.last.index + 1} will be fetched from peers`;
  return E.right(`The log was rebuilt, and the old files were renamed to *.corrupt. ${outcome}.`);
}

/** Call before opening a log. A crash may have interrupted a rebuild, whose old segments must not count as obsolete. */
export function finishRebuild(folder: Folder): void {
  if (!folder.list().includes(FORMER_TERMS)) return;
  for (const name of listSegments(folder).earlier) keepAsCorrupt(folder, name);
}

function keepAsCorrupt(folder: Folder, name: string): void {
  folder.vacate(name + CORRUPT);
  folder.rename(name, name + CORRUPT);
}

/** Call after opening a log. Returns what is known about its lost entries, and cleans up if there are none. */
export function loadFormerLog(folder: Folder, { lost, owner }: LogState): FormerLog | undefined {
  if (lost === null && folder.list().includes(FORMER_TERMS)) folder.remove(FORMER_TERMS);
  const terms = readFormerTerms(folder);
  if (terms === null) return undefined;
  return {
    termAt: (index) => termIn(terms, index),
    commit: terms.commit,
    entries: intactEntries(folder, owner, terms),
  };
}

/** Collects the entries of the log with these `terms` from all intact records, including those of earlier rebuilds. */
function intactEntries(folder: Folder, owner: LogState["owner"], terms: LogTerms): Map<number, Entry> {
  const entries = new Map<number, Entry>();
  for (const name of folder.list()) {
    if (sequenceOf(name.replace(CORRUPT, "")) === 0) continue;
    const bytes = contentOf(folder.open(name));
    const found = readSegmentHeader(bytes);
    const header = found.type === "Header" ? found.header : null;
    const start = header?.start ?? (recordAt(bytes, SEGMENT_HEADER)?.position ?? NaN) - SEGMENT_HEADER;
    const collector = new EntryCollector();
    for (const { parts } of intactRecords(bytes, 0, { start, min: 0 })) {
      O.tryCatch(() => readParts(new Reader(parts), collector));
    }
    // Another cluster has different entries with the same indexes and terms.
    if ((header?.owner || fingerprint(collector.owner)) !== fingerprint(owner)) continue;
    for (const entry of collector.entries) {
      if (entry.term === termIn(terms, entry.index)) entries.set(entry.index, entry);
    }
  }
  return entries;
}

class EntryCollector extends LogMetadata {
  readonly entries: Entry[] = [];

  override entry(entry: Entry): void {
    this.entries.push(entry);
  }
}

/** The record is written twice, because the disk has already corrupted one file. */
function encodeTerms({ starts, last, commit }: LogTerms): Bytes {
  const writer = new Writer();
  beginRecord(writer);
  writer.varint(starts.length);
  for (const id of [...starts, last]) writeEntryId(writer, id);
  writer.varint(commit);
  const record = sealRecord(writer, { previous: 0, position: 0, synced: 0 });
  return concatBytes([record, record]);
}

function readFormerTerms(folder: Folder): LogTerms | null {
  if (!folder.list().includes(FORMER_TERMS)) return null;
  const bytes = contentOf(folder.open(FORMER_TERMS));
  const record = recordAt(bytes, 0) ?? recordAt(bytes, bytes.length >> 1);
  if (record === null) return null;
  const reader = new Reader(record.parts);
  return {
    starts: Array.from({ length: reader.count() }, () => readEntryId(reader)),
    last: readEntryId(reader),
    commit: reader.varint(),
  };
}

function encodeSegment({ log, state }: RebuildPlan, sequence: number, start: number): Bytes {
  const writer = new Writer();
  beginRecord(writer);
  LogMetadata.of({ ...state, position: { ...state.position, last: log.snapshot } }, log).write(writer);
  log.slice(log.first, log.last.index).forEach((entry, i, all) => writeEntryPart(writer, entry, all[i - 1] ?? ORIGIN));
  const record = sealRecord(writer, { previous: 0, position: start + SEGMENT_HEADER, synced: start });
  const size = SEGMENT_HEADER + record.length;
  return concatBytes([segmentHeader({ sequence, chain: 0, owner: fingerprint(state.owner), start, size }), record]);
}

async function writeAtomically(folder: Folder, name: string, bytes: Bytes): Promise<void> {
  const file = folder.create(PARTIAL);
  try {
    file.truncate(0);
    file.write(bytes, 0);
    await file.sync();
  } finally {
    file.close();
  }
  folder.rename(PARTIAL, name);
  folder.sync();
}

/** Returns null if the metadata is lost too, so that the node cannot know what it acknowledged or voted for. */
function salvageLog(folder: Folder): SalvagedLog | null {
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
  let [position, chain] = mark === null ? [0, null] : [mark.position, mark.chain];
  const files = sequences.map((sequence) => {
    const bytes = contentOf(folder.open(segmentName(sequence)));
    const found = readSegmentHeader(bytes);
    const header = found.type === "Header" ? found.header : null;
    return { bytes, header, records: [...intactRecords(bytes, 0, { start: header?.start ?? null, min: 0 })] };
  });
  if (mark === null && files.some(({ bytes, header }) => bytes.length < (header?.size ?? 0))) return null;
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
    const at = position - (header?.start ?? Infinity);
    const isLast = at > 0 && position >= synced && !records.some((record) => record.position >= position);
    if (isLast && chain !== null && isCompleteButCorrupt(bytes, at, { previous: chain, position })) return null;
  }
  return chain === null || synced > position || !metadata.isCurrent || O.isNone(metadata.owner)
    ? null
    : { metadata, position };
}

// The rest of this file is pure policy: it decides what the directory is rebuilt from.
//
// The repair works entry by entry. The log's metadata gives the term that each index had, and an index and a term
// identify an entry (§5.3). So an intact entry with that term is the lost one, whichever record or peer it comes from.

/** What a corrupt log still proves. */
interface SalvagedLog {
  /** The log as of the last record before the corruption. Later records may have overwritten uncommitted entries. */
  readonly prefix: Log;
  /** The commit index as of that record. */
  readonly commit: number;
  /** The metadata as of the log's true end. */
  readonly metadata: LogMetadata;
  /** The log position of that end. */
  readonly position: number;
}

/** The terms of a log's entries, as far back as they are known, and its commit index. */
interface LogTerms {
  /** The first known entry of each term. */
  readonly starts: readonly EntryId[];
  readonly last: EntryId;
  readonly commit: number;
}

function termIn({ starts, last }: LogTerms, index: number): number | undefined {
  const term = index > last.index ? undefined : starts.findLast((start) => start.index <= index)?.term;
  // An empty log starts at the origin, whose term says nothing about the entries that were lost after it.
  return term === 0 && index > 0 ? undefined : term;
}

/** The term of the entry at which a durable state ends, if it is known. */
function termOfApplied(index: number, { commit, prefix }: SalvagedLog, terms: LogTerms): number | undefined {
  return index <= commit && prefix.knows(index) ? prefix.termAt(index) : termIn(terms, index);
}

/** Whether a durable state is too old for any log to continue from it. See `outdated_state.ts`. */
function precedesLog(applied: number, salvaged: SalvagedLog, terms: LogTerms): boolean {
  const { lost, position: { compacted } } = salvaged.metadata;
  return applied < Math.max(compacted.index, lost?.index ?? 0) && termOfApplied(applied, salvaged, terms) === undefined;
}

/** The terms to restore. If the log is corrupt again before an `earlier` repair has ended, they include that one's. */
function termsToRestore(
  { hard, lost, position: { last }, termStarts }: LogMetadata,
  earlier: LogTerms | null,
): LogTerms {
  const commit = O.toNullable(hard)?.commit ?? 0;
  if (lost === null || earlier === null || (last.index > 0 && termIn(earlier, last.index) !== last.term)) {
    return { starts: termStarts, last, commit };
  }
  const starts = [...termStarts, ...earlier.starts.filter(({ index }) => index > last.index)];
  return { starts, last: earlier.last, commit: Math.max(commit, earlier.commit) };
}

interface RebuildPlan {
  readonly log: Log;
  readonly state: LogState;
}

/** The copies of the data that exist besides the log's intact prefix. */
interface OtherCopies {
  /** The latest intact snapshot, or `ORIGIN`. */
  readonly snapshot: EntryId;
  /** The applied index of a durable state machine, or 0. */
  readonly applied: number;
  /** The log's entries that intact records hold, by index. */
  readonly entries: ReadonlyMap<number, Entry>;
  readonly hasPeers: boolean;
}

/** Returns the new log, or the reason why no safe one exists. */
function planRebuild(
  salvaged: SalvagedLog,
  terms: LogTerms,
  { snapshot, applied, entries, hasPeers }: OtherCopies,
): E.Either<string, RebuildPlan> {
  const { prefix, commit, metadata } = salvaged;
  const { last } = metadata.position;
  const index = Math.max(applied, snapshot.index);
  if (index > terms.last.index) return E.left("the state is ahead of the log, so the log may be an old copy");
  const term = index === snapshot.index ? snapshot.term : termOfApplied(index, salvaged, terms);
  if (term === undefined) return E.left(`the term of entry ${index} is unknown`);

  const keepsPrefix = prefix.matches(index, term);
  const log = extended(keepsPrefix ? withoutOverwritten(prefix, terms) : Log.after({ index, term }), terms, entries);
  const lost = stillLost(metadata.lost ?? { index: last.index, term: last.term }, log.last);
  if (lost !== null && !hasPeers) return E.left("no other node has a copy of the lost entries");

  const before = O.toNullable(metadata.hard) ?? { term: 0, vote: O.none };
  // A leader never resends entries that a follower has acknowledged in its term. A new term resets that progress.
  const election = log.matches(last.index, last.term) ? before : { term: before.term + 1, vote: O.none };
  // A log must not hold two configuration changes beyond its commit index, so that is restored with the entries.
  const restored = termIn(terms, log.last.index) === log.last.term ? Math.min(terms.commit, log.last.index) : 0;
  const hard = O.some({ ...election, commit: Math.max(index, keepsPrefix ? commit : 0, restored) });
  const covered = snapshot.index >= log.snapshot.index ? snapshot : ORIGIN;
  const position = { compacted: log.snapshot, covered, last: log.last };
  return E.right({ log, state: { owner: metadata.owner, peers: metadata.peers, hard, lost, position } });
}

/** Truncates the entries that a record after the corruption has replaced. */
function withoutOverwritten(prefix: Log, terms: LogTerms): Log {
  const entries = prefix.slice(prefix.first, prefix.last.index);
  const end = entries.findIndex(({ index, term }) =>
    index > terms.last.index || (termIn(terms, index) ?? term) !== term
  );
  return end < 0 ? prefix : Log.of(prefix.snapshot, entries.slice(0, end));
}

function extended(log: Log, terms: LogTerms, entries: ReadonlyMap<number, Entry>): Log {
  if (termIn(terms, log.last.index) !== log.last.term) return log;
  const run: Entry[] = [];
  for (let next = entries.get(log.last.index + 1); next !== undefined; next = entries.get(next.index + 1)) {
    run.push(next);
  }
  return run.length === 0 ? log : log.append(run);
}
