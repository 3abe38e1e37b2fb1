// Handles a file that has both numbered and unnumbered lines of `recordLog`, as after a host was restarted with
// `numbered: true`. The two kinds are parsed separately. To order their processes, each unnumbered one gets a stand-in
// `Recorder`, which has its place among the numbered lines of the same file.
import type { ProcessLog } from "../parse/process_log.ts";
import type { ParsedFile } from "../parse/parse_log.ts";
import type { NumberedLogs } from "../parse/numbered/read_numbered.ts";

/** `logs` are the unnumbered processes of `file`. They are returned unchanged if the file has no numbered lines. */
export function withRecorders(
  logs: readonly ProcessLog[],
  { log: saved }: ParsedFile,
  { files, parsed }: NumberedLogs,
): readonly ProcessLog[] {
  const mixedFile = files.all.find(({ file }) => saved.parts.some((part) => part.file === file));
  if (mixedFile === undefined) return logs;
  const numberedLog = parsed.find(({ log }) => log.parts.some(({ file }) => file === mixedFile.file))?.log;
  if (numberedLog === undefined) return logs;

  /** Converts a line of `saved` to a line of the numbered files. Null if it is in another part of the rotation. */
  const toNumberedLine = (savedLine: number): number | null => {
    const { file, line } = saved.locate(savedLine);
    return file === mixedFile.name ? mixedFile.offset + line : null;
  };

  return logs.map((log) => {
    const first = toNumberedLine(log.events.get(0).line);
    const last = toNumberedLine(log.events.get(log.events.length - 1).line);
    const place = last === null ? null : { files, first: first ?? last, last };
    const recorder = { group: numberedLog.index, place, hasLostEnd: false, isInLossyLog: false, mayHaveRivals: false };
    return { ...log, recorder };
  });
}
