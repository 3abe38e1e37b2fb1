// Decides which of the given files the nodes of one cluster wrote, so that they are checked together as one run. Such
// files have no headers of `recordLog` to tie them together. The evidence is their "writers": the nodes whose
// deliveries a file logs. The files of one cluster have different writers.
import type { NodeId } from "../../../core/entry.ts";
import { chooseReader, NoMessages } from "../classify/choose_reader.ts";
import { writersOf } from "../events/event_nodes.ts";
import type { Events } from "../events/log_event.ts";
import { withoutDebugOutput } from "./formats/debug_output.ts";
import type { Passes, SavedLog } from "../lines/saved_log.ts";
import { isExcerpt, isNative, isRecorded, type ParsedFiles, parseFiles } from "../parse/parse_files.ts";
import type { ParsedFile } from "../parse/parse_log.ts";

/**
 * Groups the files of a cluster's nodes. Files in which the same node appears are separate runs, and so is a file with
 * the lines of all nodes beside theirs, such as Maelstrom's `jepsen.log`.
 */
export function runsOf(files: readonly ParsedFile[]): readonly (readonly ParsedFile[])[] {
  if (files.length === 1) return [files];
  const kept = withoutDebugOutput(files.map(({ events }) => events));
  const writersByFile = new Map(files.map((file, i) => [file, [...writersOf(kept[i])]]));
  const writersIn = (file: ParsedFile): readonly NodeId[] => writersByFile.get(file) ?? [];
  const formCluster = (some: readonly ParsedFile[]): boolean =>
    some.length > 0 && areDistinct(some.flatMap(writersIn)) &&
    areDistinct(some.flatMap(({ events }) => [...appliersIn(events)])) &&
    (some.every(isExcerpt) || some.every(mayBeForeignNodeLog));

  // Tries all files first, and then only those with a single writer.
  const singles = files.filter((file) => writersIn(file).length <= 1);
  const merged = new Set([files, singles].find(formCluster));
  const alone = files.filter((file) => !merged.has(file)).map((file) => [file]);
  return merged.size === 0 ? alone : [[...merged], ...alone];
}

function areDistinct(nodes: readonly NodeId[]): boolean {
  return new Set(nodes).size === nodes.length;
}

/** The output of a test runner has whole clusters. A node's own file only has tests that the program has marked. */
function mayBeForeignNodeLog(file: ParsedFile): boolean {
  return !isNative(file) && file.output.tests.every((test) => test.isMarked);
}

function appliersIn(events: Events): ReadonlySet<NodeId> {
  const nodes = new Set<NodeId>();
  for (const { happened } of events) if (happened.kind === "applied") nodes.add(happened.applied.node);
  return nodes;
}

/** Whether the files look like one log per node. A node that received nothing then has a file without messages. */
export function allowsEmptyFiles(files: readonly ParsedFile[], runs: readonly (readonly ParsedFile[])[]): boolean {
  return runs.some((run) => run.length > 1 || writersOf(run[0].events).size === 1) && !files.some(isNative);
}

/**
 * A line in which another implementation lists its nodes looks like a native header with a remark, so one file alone does
 * not show its format. Such files count as another implementation's if they then form the logs of one cluster. As native
 * logs they would be checked separately, which would hide every violation that involves two of them.
 */
export function* parseTogether(logs: readonly SavedLog[], maxPayloadBytes?: number): Passes<ParsedFiles> {
  const lenient = yield* parseFiles(logs, false, maxPayloadBytes);
  if (logs.length === 1 || !(yield* hasAmbiguousFile(lenient.files))) return lenient;
  const strict = yield* parseFiles(logs, true, maxPayloadBytes);
  const runs = runsOf(strict.files);
  const isCluster = strict.empty.length > 0 ? allowsEmptyFiles(strict.files, runs) : runs.some((run) => run.length > 1);
  return isCluster ? strict : lenient;
}

/** Whether a file counts as native only because remarks and quoted ids are allowed. */
function* hasAmbiguousFile(files: readonly ParsedFile[]): Passes<boolean> {
  for (const { log } of files.filter((file) => isNative(file) && !isRecorded(file) && !isExcerpt(file))) {
    try {
      if ((yield* chooseReader(log, true)).kind === "foreign") return true;
    } catch (error) {
      if (error instanceof NoMessages) return true;
      throw error;
    }
  }
  return false;
}
