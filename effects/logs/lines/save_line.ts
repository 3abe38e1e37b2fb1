// Serializes a line that `LineRestorer` has unwrapped or reassembled, for commands that write a part of a log to a new
// file. Reading that file again must give each line the same source and time.
import type { SavedLine } from "./saved_line.ts";

/** The line with its prefix, which may name its node or its process. */
export function asPlainLine({ prefix, text }: SavedLine): string {
  // Kubernetes tags each part of a split line but the last with P.
  return prefix.replace(/(?<= std(?:out|err) )P\b/, "F") + text;
}

/**
 * Like {@linkcode asPlainLine}, but keeps a source or a time that came from a collector's JSON record, by wrapping the
 * line in such a record again.
 */
export function asCollectedLine(line: SavedLine): string {
  const text = asPlainLine(line);
  const hasSourceOutsidePrefix = line.prefix === "" && Boolean(line.source);
  if (line.at === null && !hasSourceOutsidePrefix) return text;
  return line.isRelayed ? asJournalRecord(text, line) : asDockerRecord(text, line);
}

function asJournalRecord(text: string, { at, source }: SavedLine): string {
  const microseconds = at === null ? undefined : String(1_000 * at);
  return JSON.stringify({ MESSAGE: text, SYSLOG_IDENTIFIER: source, __REALTIME_TIMESTAMP: microseconds });
}

function asDockerRecord(text: string, { at, source }: SavedLine): string {
  const time = at === null ? undefined : new Date(at);
  return JSON.stringify({ log: `${text}\n`, attrs: source || undefined, time });
}
