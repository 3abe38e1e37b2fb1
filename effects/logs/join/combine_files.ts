// Combines the files that get one report into sections of events, one for each run or test. The events are renumbered,
// so that their `line` counts through all files in the order in which they are checked. `placeOf` maps such a line back
// to its file.
import { startOffsets } from "../../base/collections/start_offsets.ts";
import { lastUpTo } from "../../base/collections/binary_search.ts";
import { pushTo } from "../../base/collections/push_to.ts";
import { LazyList } from "../../base/collections/lazy_list.ts";
import type { Events, LogEvent } from "../events/log_event.ts";
import { type ResolvedRpcs, resolveRpcs } from "../foreign/formats/resolve_rpcs.ts";
import { LogReader } from "../native/log_reader.ts";
import type { ParsedFile } from "../parse/parse_log.ts";
import type { JoinedFiles, MergedFiles } from "./join_logs.ts";
import { type FilledSection, fillSections } from "../foreign/join/sections.ts";

/** Files that get one report. */
export interface FileSet extends Partial<Omit<JoinedFiles, "files">> {
  readonly files: readonly ParsedFile[];
}

/** The events of the files that get one report, and where their lines are. */
export interface CombinedFiles extends Omit<ResolvedRpcs, "runs"> {
  readonly sections: readonly FilledSection[];
  /** The index of the log, and the line within it. */
  readonly placeOf: MergedFiles["placeOf"];
}

/** For each file, the number of lines in the files before it. */
export function offsetsOf(files: readonly ParsedFile[]): readonly number[] {
  return startOffsets(files.map(({ lines }) => lines));
}

/** Counts the lines of unnumbered files one after the other, and merges their events. */
export function combineFiles(files: readonly ParsedFile[]): CombinedFiles {
  const [{ events, log: { index }, reader }] = files;
  // A native log has neither tests nor RPCs.
  if (reader instanceof LogReader && files.length === 1) {
    return combineRuns({ runs: [{ events, missing: [] }], placeOf: (line) => ({ file: index, line }) });
  }
  const offsets = offsetsOf(files);
  const filled = fillSections(files.map(({ events, output }, i) => ({
    events: i === 0 ? events : events.map((event) => shifted(event, offsets[i])),
    output,
    offset: offsets[i],
  })));
  const placeOf: CombinedFiles["placeOf"] = (line) => {
    const at = lastUpTo(files.length, (i) => offsets[i], line - 1);
    return { file: files[at].log.index, line: line - offsets[at] };
  };
  return { ...filled, placeOf };
}

/**
 * Combines numbered files that were not merged. Their lines may have been saved in any order, so the events are
 * renumbered in their sorted order. Without a header, no fold can show that a node keeps running across a test's line,
 * so each test is a run.
 */
export function combineNumbered(files: readonly ParsedFile[]): CombinedFiles {
  const all = LazyList.concat(files.map(({ events }) => events));
  const places = LazyList.concat(files.map(({ events, log }) => events.map(({ line }) => ({ file: log.index, line }))));
  const events = all.map(({ at, happened, node }, i): LogEvent => ({ node, at, line: i + 1, happened }));
  const hasHeader = files.some(({ numbered }) => numbered?.logs.length);
  const runs = hasHeader ? [events] : splitByTest(events, files);
  return combineRuns({
    runs: runs.map((events) => ({ events, missing: [] })),
    placeOf: (line) => places.get(Math.max(0, line - 1)),
  });
}

/** `events` are those of all `files`, in that order. */
function splitByTest(events: Events, files: readonly ParsedFile[]): readonly Events[] {
  const tests = LazyList.concat(files.map(({ events, numbered }) => events.map(({ line }) => numbered?.testAt(line))));
  const positionsByTest = new Map<string | undefined, number[]>();
  tests.forEach((test, position) => pushTo(positionsByTest, test, position));
  return positionsByTest.size > 1 ? [...positionsByTest.values()].map((own) => events.select(own)) : [events];
}

/** Makes a section of each run. Native runs have no RPCs, so those fields get the values for an empty log. */
export function combineRuns({ placeOf, runs }: MergedFiles): CombinedFiles {
  const sections = runs.map(({ events, isOneLog, missing, numbered, unfolded }): FilledSection => ({
    test: null,
    isMixed: false,
    events,
    unfolded,
    numbered,
    isOneLog,
    gap: missing.length > 0 ? { kind: "noLogOf", nodes: missing } : undefined,
  }));
  return { ...resolveRpcs([]), sections, placeOf };
}

/** Adds `offset` to every line number in an event. */
function shifted(event: LogEvent, offset: number): LogEvent {
  const shift = <A extends { readonly line: number }>(one: A): A => ({ ...one, line: one.line + offset });
  const { happened } = event;
  if (happened.kind === "violation") {
    const violation = { ...shift(happened.violation), evidence: happened.violation.evidence.map(shift) };
    return { ...shift(event), happened: { kind: "violation", violation } };
  }
  if (happened.kind !== "step") return shift(event);
  const { after, afterLine, before, line, message, node, sent } = happened.step;
  const step = { node, line, before, message, sent: sent.map(shift), after, afterLine: afterLine + offset };
  return { ...shift(event), happened: { kind: "step", step: shift(step) } };
}
