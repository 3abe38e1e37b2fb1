// Ties the processes without numbers to the numbered ones in the same file, as after an upgrade of the host.
import type { ProcessLog } from "../parse/process_log.ts";
import type { ParsedFile } from "../parse/parse_log.ts";
import type { NumberedLogs } from "../parse/numbered/read_numbered.ts";

/** `logs` are the processes of `file`, which has no numbers. */
export function withRecorders(
  logs: readonly ProcessLog[],
  { log: saved }: ParsedFile,
  { files, parsed }: NumberedLogs,
): readonly ProcessLog[] {
  const shared = files.all.find(({ file }) => saved.parts.some((part) => part.file === file));
  const group = parsed.find(({ log }) => log.parts.some(({ file }) => file === shared?.file))?.log.index;
  if (shared === undefined || group === undefined) return logs;
  const placeOf = (number: number): number | null => {
    const { file, line } = saved.locate(number);
    return file === shared.name ? shared.offset + line : null;
  };
  return logs.map((log) => {
    const [first, last] = [0, log.events.length - 1].map((i) => placeOf(log.events.get(i).line));
    const place = last === null ? null : { files, first: first ?? last, last };
    return { ...log, recorder: { group, place, hasLostEnd: false, isInLossyLog: false, mayHaveRivals: false } };
  });
}
