// Parses all given logs without numbered lines, each with the reader that it needs: `LogReader` for raftfold's own
// ("native") format, and `ForeignReader` for other Rafts. The predicates at the end classify the results.
import { LazyList } from "../../base/collections/lazy_list.ts";
import { chooseReader, NoMessages } from "../classify/choose_reader.ts";
import { NodeNames } from "../events/log_event.ts";
import { LogReader } from "../native/log_reader.ts";
import { StatedLogs } from "../native/stated_logs.ts";
import type { Passes, SavedLog } from "../lines/saved_log.ts";
import { type ParsedFile, parseForeign } from "./parse_log.ts";
import { parseNative } from "./parse_native.ts";

/** A file without any message. `error` is thrown later unless other files excuse it. */
interface EmptyFile {
  readonly log: SavedLog;
  readonly error: NoMessages;
}

export interface ParsedFiles {
  readonly files: readonly ParsedFile[];
  readonly empty: readonly EmptyFile[];
  readonly names: NodeNames;
}

/** With `isStrict`, a file counts as native only if it has no unknown fields and no quoted ids. */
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
      if (choice.kind === "native") parsed.push(yield* parseNative(log, choice, context));
      else parsed.push([yield* parseForeign(log, choice, names)]);
    } catch (error) {
      if (!(error instanceof NoMessages) || error.hasDamagedMessage) throw error;
      empty.push({ log, error });
    }
  }
  const files = parsed.flat();
  reviewStatements(files, names);
  return { files, empty, names };
}

/**
 * Validates each file's `raftfold: applied` and `raftfold: voters` statements against all files, and updates its
 * events.
 */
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

/** Whether `recordLog` wrote the file, and its header is there. */
export function isRecorded({ reader }: ParsedFile): boolean {
  return reader instanceof LogReader && reader.isRecorded && !reader.lacksHeader;
}

/** Whether `recordLog` wrote the file, but its header is gone. */
export function isExcerpt({ reader }: ParsedFile): boolean {
  return reader instanceof LogReader && reader.skipsText && reader.lacksHeader;
}

/** A file without messages joins no run, but its statements or its nodes' states may still contradict each other. */
export function hasOnlyClaims({ reader }: ParsedFile): boolean {
  if (!(reader instanceof LogReader) || reader.messages > 0) return false;
  const hasSeveralStoredStates = reader.headers.some(({ states }) => states.filter(({ term }) => term > 0).length > 1);
  return reader.hasStatements || hasSeveralStoredStates;
}
