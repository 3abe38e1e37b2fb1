// Writes a restored line again, as one whole line of a plain file.
import type { SavedLine } from "./saved_line.ts";

/** The line with its prefix, which may name its node or its process. */
export function asPlainLine({ prefix, text }: SavedLine): string {
  // Kubernetes tags each part of a split line but the last with P.
  return prefix.replace(/(?<= std(?:out|err) )P\b/, "F") + text;
}

/** Like {@linkcode asPlainLine}, but keeps the process and the time that only a collector's record has stated. */
export function asCollectedLine(line: SavedLine): string {
  const { at, isRelayed, prefix, source } = line;
  const text = asPlainLine(line);
  if (at === null && (prefix !== "" || !source)) return text;
  return JSON.stringify(
    isRelayed
      ? { MESSAGE: text, SYSLOG_IDENTIFIER: source, ...at !== null && { __REALTIME_TIMESTAMP: String(1_000 * at) } }
      : { log: `${text}\n`, ...source && { attrs: source }, ...at !== null && { time: new Date(at) } },
  );
}
