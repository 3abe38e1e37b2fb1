// Reads every supported format as per-node records. Uses no file system, so it also runs in browsers.
import type { Bytes } from "../../../core/entry.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import type { TextLinesOptions } from "../../base/input/text_lines.ts";
import type { LineBatches, LogReport, LogSource, LogStory, OpenLines } from "../../logs/mod.ts";
import { translateLogs } from "./translate_log.ts";
import { readJsonLines, readRecording, type RecordingFile, type Records } from "../../recording/mod.ts";
import type { ReadCount } from "../../base/input/read_count.ts";

export interface FoundRecording {
  /** The directory or file name. */
  readonly name: string;
  /** One node's binary segments or JSON Lines, or the message logs of a cluster. */
  readonly format: "segments" | "lines" | "log";
  /** The file paths, in order. */
  readonly files: readonly string[];
  /** The test to read from a message log. */
  readonly run?: string;
  /** The files that were given or found beside it, and are not read. */
  readonly skipped?: readonly SkippedFile[];
}

export interface SkippedFile {
  readonly file: string;
  /** A clause, which further sentences may follow. It has no final period. */
  readonly reason: string;
  /** Whether it may hold, or may have held, messages of the run. The check is then incomplete. */
  readonly mayHoldMessages: boolean;
  /** Whether it is a file that has no messages. */
  readonly isEmpty?: boolean;
  /** If it is a directory, the message logs that were found in it. */
  readonly logs?: readonly string[];
}

/** Reads files from any source, and adds the number of bytes read to `count`. */
export interface FileReader {
  /** Whether reading a file again is cheaper than buffering it. */
  readonly canReread?: boolean;
  /** The bytes of a segment. */
  chunks(file: string, count?: ReadCount): AsyncIterable<Bytes>;
  /** The lines of a text, which may be compressed. */
  lines(file: string, count?: ReadCount, options?: TextLinesOptions): AsyncIterable<readonly string[]>;
  /** The file's name for error messages. */
  nameOf(file: string): string;
  /** Returns true to skip the remaining segments, as for a preview. */
  isDone?(): boolean;
}

/** The recording of one node. */
export interface NodeRecording {
  /** The name for error messages. */
  readonly name: string;
  /** Whether one file holds the steps of all nodes, with lines in the order of events. */
  readonly sequenced?: boolean;
  /** Whether the steps have timestamps. Default: true. */
  readonly timed?: boolean;
  /** The result of the safety check, if the recording comes from a message log. */
  readonly report?: LogReport;
  /** @internal */
  readonly story?: LogStory;
  /** Returns the records and adds the bytes read to `count`. Iterating may throw a `RecordingError`. */
  records(count?: ReadCount): Records;
}

/** Options for the formats that are read completely before the first record is available. */
export interface ReadOptions {
  /** A counter of bytes read. */
  readonly count?: ReadCount | undefined;
  /**
   * Called regularly while a message log is read. It throws if too little memory is left.
   *
   * @internal
   */
  readonly checkMemory?: () => void;
  /**
   * The longest line of a message log that fits into memory, in characters.
   *
   * @internal
   */
  readonly maxLineChars?: number;
}

/** Returns one recording per node in the files. */
export async function readRecordings(
  { files, format, name, run }: FoundRecording,
  reader: FileReader,
  { checkMemory, count, maxLineChars }: ReadOptions = {},
): Promise<readonly NodeRecording[]> {
  const [file] = files;
  switch (format) {
    case "segments":
      return [{ name, records: (count) => readRecording(segmentsAt(files, reader, count)) }];
    case "lines":
      return [{ name, records: (count) => readJsonLines(name, reader.lines(file, count)) }];
    case "log": {
      const sources = files.map(async (path): Promise<LogSource> => ({
        name: files.length === 1 ? name : reader.nameOf(path),
        maxLineChars,
        open: reader.canReread ? reopenPerPass(path, reader, count) : await bufferLines(reader.lines(path, count)),
      }));
      return await translateLogs(await Promise.all(sources), run, checkMemory);
    }
  }
}

/** The log that `recordings` come from, if it is another implementation's. Throws if they come from several. */
export function foreignLogOf(
  recordings: readonly NodeRecording[],
): { readonly report: LogReport; readonly story: LogStory } | null {
  const { report, story } = recordings.find(({ report }) => report !== undefined && report.format !== "raftfold") ?? {};
  if (report === undefined || story === undefined) return null;
  const other = recordings.find((recording) => recording.report !== report);
  if (other === undefined) return { report, story };
  const otherName = other.report?.file ?? other.name;
  throw new BadInput(
    `${report.file} and ${otherName} are not the logs of different nodes in one run. Pass one file, or one file per node.`,
  );
}

/** The reports of the message logs that `recordings` come from. */
export function reportsOf(recordings: readonly NodeRecording[]): readonly LogReport[] {
  return [...new Set(recordings.flatMap(({ report }) => report ?? []))];
}

/** Opens a file once per pass. Every pass restarts its byte count, so that progress never exceeds the file size. */
function reopenPerPass(file: string, reader: FileReader, count: ReadCount = { bytes: 0 }): OpenLines {
  let counted = 0;
  return async function* (options) {
    count.bytes -= counted;
    const start = count.bytes;
    for await (const lines of reader.lines(file, count, options)) {
      counted = count.bytes - start;
      yield lines;
    }
  };
}

function* segmentsAt(files: readonly string[], reader: FileReader, count?: ReadCount): Generator<RecordingFile> {
  for (const file of files) {
    if (reader.isDone?.()) return;
    yield { name: reader.nameOf(file), chunks: () => reader.chunks(file, count) };
  }
}

async function bufferLines(lines: LineBatches): Promise<OpenLines> {
  const all: (readonly string[])[] = [];
  for await (const batch of lines) all.push(batch);
  return () => all;
}
