// Finds the files that the nodes of one cluster wrote, if they have no headers of `recordLog` to tie them together.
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
  const areDisjoint = (some: readonly ParsedFile[]): boolean => {
    const writers = some.flatMap(writersIn);
    const appliers = some.flatMap(({ events }) => [...appliersIn(events)]);
    return some.length > 0 && new Set(writers).size === writers.length && new Set(appliers).size === appliers.length &&
      (some.every(isExcerpt) ||
        some.every((file) => !isNative(file) && file.output.tests.every((test) => test.isMarked)));
  };
  const singles = files.filter((file) => writersIn(file).length <= 1);
  const merged = new Set([files, singles].find(areDisjoint));
  const alone = files.filter((file) => !merged.has(file)).map((file) => [file]);
  return merged.size === 0 ? alone : [[...merged], ...alone];
}

function appliersIn(events: Events): ReadonlySet<NodeId> {
  const nodes = new Set<NodeId>();
  for (const { happened } of events) if (happened.kind === "applied") nodes.add(happened.applied.node);
  return nodes;
}

/** Among the logs of a cluster's nodes, that of a node that received nothing has no messages. */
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
