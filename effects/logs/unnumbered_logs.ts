// Reads the lines that `readNumbered` has left: raftfold's logs without `numbered: true`, and those of other Rafts.
//
// Such lines state neither their origin nor their order. The names and the contents of the files must therefore show
// which files continue each other after a rotation, and which belong to one cluster.
import { BadInput } from "../base/input/bad_input.ts";
import { RecordingError } from "../base/input/recording_error.ts";
import type { Note } from "./events/notes.ts";
import { LogReader } from "./native/log_reader.ts";
import type { FileSet } from "./join/combine_files.ts";
import { patternOf } from "./lines/file_names.ts";
import type { Passes } from "./lines/saved_log.ts";
import type { NumberedLogs } from "./parse/numbered/read_numbered.ts";
import { isExcerpt, isRecorded, type ParsedFiles } from "./parse/parse_files.ts";
import type { ParsedFile } from "./parse/parse_log.ts";
import type { ProcessLogs } from "./parse/process_log.ts";
import { processLogsOf } from "./parse/split_processes.ts";
import { describeMissingVoters } from "./report/missing_voters.ts";
import type { LogReport } from "./report/report.ts";
import { withRecorders } from "./runs/mixed_runs.ts";
import { allowsEmptyFiles, parseTogether } from "./foreign/node_files.ts";
import { findLogs, type FoundLogs } from "./runs/rotation.ts";
import { withSeparateRuns } from "./runs/separate_runs.ts";

/** The logs that were found and parsed. Its lists are empty if all lines are numbered. */
export interface UnnumberedLogs extends FoundLogs, ParsedFiles {}

interface UnnumberedOptions {
  readonly maxLineChars: number;
  readonly maxPayloadBytes: number | undefined;
  /** Checks logs on trial, to decide whether files that look rotated are one run. */
  readonly violationsIn: (logs: UnnumberedLogs) => Passes<LogReport["violations"]>;
}

/** Joins rotated files into logs, and parses each log. `rests` says which lines of each file are not numbered. */
export function* readUnnumbered(
  fileNames: readonly string[],
  { rests }: NumberedLogs,
  { maxLineChars, maxPayloadBytes, violationsIn }: UnnumberedOptions,
): Passes<UnnumberedLogs> {
  function* parse(found: FoundLogs): Passes<UnnumberedLogs> {
    return { ...found, ...yield* parseTogether(found.logs, maxPayloadBytes) };
  }
  const found = yield* findLogs(fileNames, rests, maxLineChars);

  /** The violations if the files are grouped into `logs`, or null if they cannot be read that way. */
  function* tryGrouping(logs: FoundLogs["logs"]): Passes<LogReport["violations"] | null> {
    try {
      return yield* violationsIn(yield* parse({ ...found, logs }));
    } catch (error) {
      if (error instanceof BadInput || error instanceof RecordingError) return null;
      throw error;
    }
  }
  const chosen = yield* withSeparateRuns(found, fileNames, tryGrouping);
  return yield* parse(chosen);
}

/** Splits each file of `recordLog` at its headers, into the logs of its processes. */
export function unnumberedProcesses({ files }: UnnumberedLogs, numbered: NumberedLogs): readonly ProcessLogs[] {
  return files.flatMap((file) => {
    const { events, log, reader } = file;
    if (!(reader instanceof LogReader) || reader.messages === 0) return [];
    if (!isRecorded(file) && !isExcerpt(file)) return [];
    const { excerpts, logs } = processLogsOf(log.index, events, reader);
    return [{ excerpts, logs: withRecorders(logs, file, numbered) }];
  });
}

/** Throws if a file has no messages, unless it may be the log of a node that has received none. */
export function refuseEmptyFiles({ empty, files }: UnnumberedLogs, runs: readonly (readonly ParsedFile[])[]): void {
  if (empty.length > 0 && !allowsEmptyFiles(files, runs)) throw empty[0].error;
}

/**
 * Names the files that are in no set, because they have no messages. A process may be killed before it logs its first
 * step. A file without even a header may have lost its lines, so it counts as an omission if it is named like a log.
 */
export function describeUnchecked(
  { empty, logs, unrelated }: UnnumberedLogs,
  sets: readonly FileSet[],
): readonly Note[] {
  const checked = new Set(sets.flatMap(({ files }) => files.map(({ log }) => log)));
  const emptyLogs = new Set(empty.map(({ log }) => log));
  const patterns = new Set(logs.filter((log) => checked.has(log)).map(({ parts }) => patternOf(parts[0].name)));
  const ofLogs = logs.filter((log) => !checked.has(log)).map((log): Note => ({
    ...noMessagesNote(log.name),
    omission: emptyLogs.has(log) && patterns.has(patternOf(log.parts[0].name)) ? "missing-lines" : undefined,
  }));
  return [...ofLogs, ...unrelated.map(noMessagesNote)];
}

function noMessagesNote(name: string): Note {
  return { text: `${name} has no Raft messages.`, namesFile: true };
}

/** Says which files the report of `files` may lack. The caller has left out `emptyFiles`. */
export function describeMissingFiles(
  { doubts, empty, unrelated }: UnnumberedLogs,
  files: readonly ParsedFile[],
  emptyFiles: readonly string[],
): readonly Note[] {
  const separated = files.flatMap(({ log }) => doubts.get(log.index) ?? []);
  return [
    ...describeMissingVoters(files, [...emptyFiles, ...unrelated, ...empty.map(({ log }) => log.name)]),
    ...separated.map((text): Note => ({ text, omission: "unchecked-lines", namesFile: true })),
  ];
}
