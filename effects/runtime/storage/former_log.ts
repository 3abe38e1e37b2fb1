// What remains of a corrupt log after its rebuild (`rebuild_folder.ts`): the terms of its entries, and the intact entries in its
// renamed files. A node uses both while it fetches its lost entries from its peers.
import * as O from "fp-ts/lib/Option.js";
import type { Bytes, Entry } from "../../../core/entry.ts";
import { concatBytes } from "../../base/bytes.ts";
import { contentOf } from "../../base/disk/content_of.ts";
import { readEntryId, writeEntryId } from "../../wire/entry.ts";
import { Reader } from "../../wire/reader.ts";
import { Writer } from "../../wire/writer.ts";
import type { Folder } from "./folder.ts";
import { LogMetadata, type LogState } from "./log/log_metadata.ts";
import { beginRecord, recordAt, sealRecord } from "./log/record.ts";
import { fingerprint, readParts } from "./log/record_parts.ts";
import { intactRecords, readSegmentHeader, SEGMENT_HEADER, sequenceOf } from "./log/segment.ts";
import { type LogTerms, termIn } from "./rebuild_plan.ts";
import type { FormerLog } from "./storage.ts";

export const CORRUPT = ".corrupt";

/** Holds the terms of the former log from the start of a rebuild until no entry is missing any more. */
export const FORMER_TERMS = "former-terms";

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
export function intactEntries(folder: Folder, owner: LogState["owner"], terms: LogTerms): Map<number, Entry> {
  const entries = new Map<number, Entry>();
  for (const name of folder.list()) {
    if (sequenceOf(name.replace(CORRUPT, "")) === 0) continue;
    const segment = readEntries(contentOf(folder.open(name)));
    // Another cluster has different entries with the same indexes and terms.
    if (segment.owner !== fingerprint(owner)) continue;
    for (const entry of segment.entries) {
      if (entry.term === termIn(terms, entry.index)) entries.set(entry.index, entry);
    }
  }
  return entries;
}

/** The entries in the intact records of one segment, and the fingerprint of its owner. */
function readEntries(bytes: Bytes): { readonly entries: readonly Entry[]; readonly owner: number } {
  const found = readSegmentHeader(bytes);
  const header = found.type === "Header" ? found.header : null;
  // If the header is corrupt, the first record shows where the segment starts. If that is too, NaN lets no record match.
  const start = header?.start ?? (recordAt(bytes, SEGMENT_HEADER)?.position ?? NaN) - SEGMENT_HEADER;
  const collector = new EntryCollector();
  for (const { parts } of intactRecords(bytes, 0, { start, min: 0 })) {
    O.tryCatch(() => readParts(new Reader(parts), collector));
  }
  return { entries: collector.entries, owner: header?.owner || fingerprint(collector.owner) };
}

class EntryCollector extends LogMetadata {
  readonly entries: Entry[] = [];

  override entry(entry: Entry): void {
    this.entries.push(entry);
  }
}

/** The record is written twice, because the disk has already corrupted one file. */
export function encodeTerms({ starts, last, commit }: LogTerms): Bytes {
  const writer = new Writer();
  beginRecord(writer);
  writer.varint(starts.length);
  for (const id of [...starts, last]) writeEntryId(writer, id);
  writer.varint(commit);
  const record = sealRecord(writer, { previous: 0, position: 0, synced: 0 });
  return concatBytes([record, record]);
}

export function readFormerTerms(folder: Folder): LogTerms | null {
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
