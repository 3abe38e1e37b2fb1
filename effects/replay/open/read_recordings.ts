/**
 * Reads recordings of every format as records of nodes, so that no other module has to know where they come from. It needs
 * no more than the contents of files, so that it runs in a browser too.
 *
 * @module
 */
import type { Bytes } from "../../../core/entry.ts";
import { translateRun } from "../etcd/translate.ts";
import type { TextLinesOptions } from "../../runtime/input/text_lines.ts";
import type { OpenLines } from "../message_log/read_log.ts";
import type { LogReport } from "../message_log/report.ts";
import { translateLog } from "../message_log/translate.ts";
import { readJsonLines } from "../recording/read_jsonl.ts";
import { readRecording, type RecordingFile } from "../recording/reader.ts";
import type { Records } from "../recording/record.ts";
import type { ReadCount } from "../../runtime/input/read_count.ts";

/** Files that belong together. */
export interface FoundRecording {
  /** What it is called: the folder, or the file. */
  readonly name: string;
  /** What the files hold: segments of one node, its JSON Lines, runs that were recorded of etcd's library, or a message log. */
  readonly format: "segments" | "lines" | "etcd" | "log";
  /** Where the files are, in order. */
  readonly files: readonly string[];
  /** Of runs of etcd's library, the one to read; needed if there are several. */
  readonly run?: string;
}

/** Reads files, wherever they are, and adds the bytes that it has read to `count`. */
export interface FileReader {
  /** Whether reading a file again is cheaper than buffering it. */
  readonly canReread?: boolean;
  /** The bytes of a segment. */
  chunks(file: string, count?: ReadCount): AsyncIterable<Bytes>;
  /** The lines of a text, which may be compressed. */
  lines(file: string, count?: ReadCount, options?: TextLinesOptions): AsyncIterable<readonly string[]>;
  /** What a file is called in errors and places. */
  nameOf(file: string): string;
  /** Whether enough was read, so that the files that follow are left out; never if it is not given. */
  isDone?(): boolean;
}

/** The recording of one node. */
export interface NodeRecording {
  /** What it is called in errors. */
  readonly name: string;
  /** Whether its file holds the steps of all nodes in the order in which they happened: that of their lines. */
  readonly sequenced?: boolean;
  /** Whether times are recorded; true if it is not given. */
  readonly timed?: boolean;
  /** Whether another node of its file may have the same number, as in tests of etcd's library. */
  readonly sharesId?: boolean;
  /** The result of the safety check, if the recording comes from a message log. */
  readonly report?: LogReport;
  /** Its records; bytes that were read are added to `count`. Reading them may throw a `RecordingError`. */
  records(count?: ReadCount): Records;
}

/** How to read recordings of etcd's library, which are read to the end before the first record is there. */
export interface ReadOptions {
  /** Whether it is an error if the reducer comes to something else than was recorded; true if it is not given. */
  readonly verify?: boolean | undefined;
  /** Bytes that were read are added to it. */
  readonly count?: ReadCount | undefined;
}

/** The recordings of nodes in what was found: one, or those of a whole cluster. */
export async function readRecordings(
  { files, format, name, run }: FoundRecording,
  reader: FileReader,
  { count, verify }: ReadOptions = {},
): Promise<readonly NodeRecording[]> {
  const [file] = files;
  switch (format) {
    case "segments":
      return [{ name, records: (count) => readRecording(segmentsAt(files, reader, count)) }];
    case "lines":
      return [{ name, records: (count) => readJsonLines(name, reader.lines(file, count)) }];
    case "etcd":
      return (await translateRun(name, reader.lines(file, count), { run, verify })).recordings;
    case "log":
      return await translateLog(name, reader.canReread ? rereading(file, reader, count) : reader.lines(file, count));
  }
}

/** The reports of the message logs that `recordings` come from. */
export function reportsOf(recordings: readonly NodeRecording[]): readonly LogReport[] {
  return [...new Set(recordings.flatMap(({ report }) => report ?? []))];
}

/** Opens a file once per pass. Every pass restarts the byte count, so that progress never exceeds the file size. */
function rereading(file: string, reader: FileReader, count: ReadCount = { bytes: 0 }): OpenLines {
  const start = count.bytes;
  return (options) => {
    count.bytes = start;
    return reader.lines(file, count, options);
  };
}

function* segmentsAt(files: readonly string[], reader: FileReader, count?: ReadCount): Generator<RecordingFile> {
  for (const file of files) {
    if (reader.isDone?.()) return;
    yield { name: reader.nameOf(file), chunks: () => reader.chunks(file, count) };
  }
}
