// Parses all given logs, each with the reader that it needs, and says what kind of log each has turned out to be.
import { LazyList } from "../../base/collections/lazy_list.ts";
import { chooseReader, NoMessages } from "../classify/choose_reader.ts";
import { NodeNames } from "../events/log_event.ts";
import { LogReader } from "../native/log_reader.ts";
import { StatedLogs } from "../native/stated_logs.ts";
import type { Passes, SavedLog } from "../lines/saved_log.ts";
import { type ParsedFile, parseForeign, parseNative } from "./parse_log.ts";

interface EmptyFile {
  readonly log: SavedLog;
  readonly error: NoMessages;
}

export interface ParsedFiles {
  readonly files: readonly ParsedFile[];
  readonly empty: readonly EmptyFile[];
  readonly names: NodeNames;
}

export function* parseFiles(
  logs: readonly SavedLog[],
  isStrict: boolean,
  maxPayloadBytes?: number,
): Passes<ParsedFiles> {
  const context = { names: new NodeNames(), statedLogs: new StatedLogs(), maxPayloadBytes };
  const { names } = context;
  const parsed: (readonly ParsedFile[])[] = [];
  const empty: EmptyFile[] = [];
  for (const log of logs) {
    try {
      const choice = yield* chooseReader(log, isStrict);
      parsed.push(
        choice.kind === "native" ? yield* parseNative(log, choice, context) : [yield* parseForeign(log, choice, names)],
      );
    } catch (error) {
      if (!(error instanceof NoMessages) || error.hasDamagedMessage) throw error;
      empty.push({ log, error });
    }
  }
  const files = parsed.flat();
  reviewStatements(files, names);
  return { files, empty, names };
}

export function reviewStatements(files: readonly ParsedFile[], names: NodeNames): void {
  const all = LazyList.concat(files.map(({ events }) => events));
  for (const file of files) {
    const { sections, statements } = file.output;
    file.events = statements.finish(file.events, all, sections.map(({ line }) => line), names);
  }
}

export function isNative({ reader }: ParsedFile): boolean {
  return reader instanceof LogReader;
}

export function isRecorded({ reader }: ParsedFile): boolean {
  return reader instanceof LogReader && reader.isRecorded && !reader.lacksHeader;
}

/** Whether `recordLog` wrote the file, but its header is gone. */
export function isExcerpt({ reader }: ParsedFile): boolean {
  return reader instanceof LogReader && reader.skipsText && reader.lacksHeader;
}

/** A file without messages joins no run, but its statements or its nodes' states may still contradict each other. */
export function hasOnlyClaims({ reader }: ParsedFile): boolean {
  return reader instanceof LogReader && reader.messages === 0 &&
    (reader.hasStatements || reader.headers.some(({ states }) => states.filter(({ term }) => term > 0).length > 1));
}
