// Replaces a corrupt log with a new one built from the intact data. `salvage_log.ts` finds what the old log still
// proves, `rebuild_plan.ts` decides what the new one holds, and this file writes it. The old files are renamed, not
// deleted. Their intact entries after a gap are used once peers have filled it.
import * as E from "fp-ts/lib/Either.js";
import { type Bytes, type EntryId, ORIGIN } from "../../../core/entry.ts";
import { concatBytes } from "../../base/bytes.ts";
import { Writer } from "../../wire/writer.ts";
import type { Folder } from "./folder.ts";
import { LogMetadata } from "./log/log_metadata.ts";
import { beginRecord, sealRecord } from "./log/record.ts";
import { fingerprint, writeEntryPart } from "./log/record_parts.ts";
import { listSegments } from "./log/recover_log.ts";
import { SEGMENT_HEADER, segmentHeader, segmentName, sequenceOf } from "./log/segment.ts";
import { type LogTerms, planRebuild, precedesLog, type RebuildPlan, termIn, termsToRestore } from "./rebuild_plan.ts";
import { salvageLog } from "./salvage_log.ts";
import { isStraySnapshot, type Pause, snapshotName, verifySnapshot } from "./snapshots/snapshot_format.ts";
import type { RepairOptions } from "./storage.ts";
import { CORRUPT, encodeTerms, FORMER_TERMS, intactEntries, readFormerTerms } from "./former_log.ts";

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
  const { earlier, sequences } = listSegments(folder);
  const terms = termsToRestore(salvaged.metadata, readFormerTerms(folder));
  const snapshots = await verifySnapshots(folder, position.compacted, terms, pause);
  if (E.isLeft(snapshots)) return snapshots;
  const { intact, latest: snapshot } = snapshots.right;
  const corrupt = [...earlier, ...sequences.map(segmentName), ...snapshots.right.corrupt];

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

interface VerifiedSnapshots {
  /** File names. */
  readonly intact: readonly string[];
  readonly corrupt: readonly string[];
  /** The latest intact snapshot, or `ORIGIN`. */
  readonly latest: EntryId;
}

/** Reads every snapshot that the log may start from. Fails if one has a format that this release cannot judge. */
async function verifySnapshots(
  folder: Folder,
  compacted: EntryId,
  terms: LogTerms,
  pause: Pause,
): Promise<E.Either<string, VerifiedSnapshots>> {
  const intact: string[] = [];
  const corrupt: string[] = [];
  let latest = ORIGIN;
  for (const name of folder.list()) {
    const parsed = snapshotName(name);
    if (parsed === null || !("at" in parsed)) continue;
    const { at, type } = parsed;
    if (type === "Received" && at.index > compacted.index) continue; // It was never installed.
    if (isStraySnapshot(folder, name, at, termIn(terms, at.index) === at.term)) continue;
    const verified = await verifySnapshot(folder, name, pause);
    if (E.isRight(verified)) {
      intact.push(name);
      if (at.index > latest.index) latest = at;
    } else if (verified.left.type === "Damaged") {
      corrupt.push(name);
    } else {
      return E.left(`${name} has a newer format`);
    }
  }
  return E.right({ intact, corrupt, latest });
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
