// Encodes a log as its compaction point followed by its entries (§5.3).
import type { Entry, EntryId } from "../../core/entry.ts";
import { Log } from "../../core/log.ts";
import { MIN_ENTRY_BYTES, readEntry, readEntryId, writeEntry, writeEntryId } from "./entry.ts";
import type { Reader } from "./reader.ts";
import type { Writer } from "./writer.ts";

/** Entries are appended in batches of this size, to avoid holding a second array of the whole log. */
const BATCH_SIZE = 1024;

export function writeLog(writer: Writer, log: Log): void {
  writeEntryId(writer, log.snapshot);
  writer.varint(log.length);
  let before = log.snapshot;
  for (let index = log.first; index <= log.last.index; index++) {
    const entry = log.at(index);
    writeEntry(writer, entry, before);
    before = entry;
  }
}

/** Reads a log. Entry data fields are views of the input. */
export function readLog(reader: Reader): Log {
  let before: EntryId = readEntryId(reader);
  let log = Log.after(before);
  for (let left = reader.count(MIN_ENTRY_BYTES); left > 0; left -= BATCH_SIZE) {
    const run = new Array<Entry>(Math.min(left, BATCH_SIZE));
    for (let i = 0; i < run.length; i++) {
      run[i] = readNext(reader, before);
      before = run[i];
    }
    log = log.append(run);
  }
  return log;
}

function readNext(reader: Reader, before: EntryId): Entry {
  const entry = readEntry(reader, before);
  if (entry.index !== before.index + 1) throw reader.failure(`the log has a gap before ${entry.index}`);
  return entry;
}
