// `PreparedLog` is the common form of every kind of log (numbered, unnumbered or another Raft's), which
// `replay_files.ts` checks and reports on. This file also has the helpers that the preparations of all kinds share.
import type { CheckedLog, LogLines, ParsedLog } from "../check/checked_log.ts";
import type { ReplayHooks } from "../check/group_options.ts";
import type { Note } from "../events/notes.ts";
import type { CombinedFiles } from "../join/combine_files.ts";
import type { SavedLog } from "../lines/saved_log.ts";
import type { ParsedFile } from "../parse/parse_log.ts";
import type { Findings } from "../report/findings.ts";

/** The files of one report, with their events in the order in which they are checked. */
export interface PreparedLog extends Pick<LogLines, "isJoined" | "isRenumbered"> {
  readonly files: readonly ParsedFile[];
  readonly places: Places;
  /** What the check takes. It has all tests, even if the caller wants only one. */
  readonly log: ParsedLog;
  /** Says where the saved files have lost lines. */
  readonly losses: readonly string[];
  readonly reading: Pick<Findings, "messages" | "numbering" | "skippedLines">;
  /** Returns the notes of the report, in their order. */
  readonly describe: (result: CheckResult) => readonly Note[];
}

export interface CheckResult {
  readonly log: ParsedLog;
  readonly checked: CheckedLog;
  readonly hooks: ReplayHooks;
  /** What the report must say about the choice of its files. */
  readonly remarks: readonly Note[];
}

/** Translates the lines of events, which count through all files of a report, into places in the saved files. */
export interface Places extends Pick<LogLines, "describeLine" | "locate">, Pick<CombinedFiles, "placeOf"> {
  readonly logs: readonly SavedLog[];
  /** In the order in which the files were given. */
  readonly fileNames: readonly string[];
  readonly logOf: (index: number) => SavedLog;
  readonly describePlace: (place: ReturnType<LogLines["locate"]>) => string;
}

/** `placeOf` maps the line of an event to a log and a line in it. A place names its file only if there are several. */
export function placesIn(files: readonly ParsedFile[], placeOf: Places["placeOf"]): Places {
  const byIndex = new Map(files.map(({ log }) => [log.index, log]));
  const logs = [...byIndex.values()];
  const logOf = (index: number): SavedLog => byIndex.get(index) ?? logs[0];
  const namesByFile = new Map(logs.flatMap(({ parts }) => parts).map(({ file, name }) => [file, name]));
  const fileNames = [...namesByFile].sort(([a], [b]) => a - b).map(([, name]) => name);

  const locate: Places["locate"] = (number) => {
    const { file, line } = placeOf(number);
    return logOf(file).locate(line);
  };
  const describePlace = ({ file, line }: ReturnType<typeof locate>, word = "line"): string =>
    fileNames.length > 1 ? `${file}:${line}` : `${word} ${line}`;
  const describeLine = (line: number, word?: string): string => describePlace(locate(line), word);
  return { logs, fileNames, logOf, placeOf, locate, describePlace, describeLine };
}

/** The file that determines the format of a report: the first with messages, because an empty file shows no format. */
export function leadingFile(files: readonly ParsedFile[]): ParsedFile {
  return files.find(({ reader }) => reader.messages > 0) ?? files[0];
}

export function asNote(text: string): Note {
  return { text };
}

export function asLossNote(text: string): Note {
  return { text, omission: "missing-lines", namesFile: true };
}
