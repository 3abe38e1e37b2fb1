/**
 * A debugger for recorded runs: explain, compare, fork and shrink them. Only `openTimeline` needs a file system;
 * everything else works on records and timelines from any source.
 *
 * ```ts ignore
 * import * as E from "fp-ts/lib/Either.js";
 * import { explainLeadership, linesOfSentences, openTimeline } from "@raftfold/raftfold/debugger";
 *
 * const timeline = await openTimeline(Deno.args); // the paths of recordings
 * if (E.isLeft(timeline)) throw new Error(timeline.left.message);
 * for (const line of linesOfSentences(explainLeadership(timeline.right))) console.log(line);
 * ```
 *
 * @module
 */
export { linesOfSentences, type Sentence } from "../describe/sentence.ts";
export { type FirstDifference, firstDifference } from "./edit/first_difference.ts";
export { EditError, type Edits, forkRun } from "./edit/fork.ts";
export { forkTimeline } from "./edit/fork_timeline.ts";
export type { Script, ScriptLine } from "./edit/script.ts";
export { shrink, type ShrinkOptions, type Shrunken } from "./edit/shrink.ts";
export {
  type CheckedStep,
  doesTheSame,
  type Objection,
  objectionTo,
  type Property,
  type StepCheck,
} from "./edit/property.ts";
export { explainIndex } from "./explain/entry.ts";
export { explainLeadership, explainTerm } from "./explain/leadership.ts";
export { type DiagramRange, sequenceDiagram } from "./explain/mermaid.ts";
export { explainStep } from "./explain/step.ts";
export {
  type CutRecord,
  type EndRecord,
  type EntriesRecord,
  type GapRecord,
  type Hashes,
  type Input,
  type KeyframeCause,
  type KeyframeRecord,
  type PlacedRecord,
  type RecordingRecord,
  type Records,
  type Reducer,
  type Run,
  runOf,
  type SegmentRecord,
  type StepsRecord,
  type WrittenRecord,
} from "../recording/mod.ts";
export type { NodeRecording } from "./open/read_recordings.ts";
export { buildTimeline } from "./timeline/build_timeline.ts";
export { openTimeline } from "./timeline/open_timeline.ts";

// The types that those signatures need.
export type { Version } from "../wire/version.ts";
export type { Disruption, Link, TimedDisruption } from "../recorder/mod.ts";
export type { Difference, StepDifference } from "../describe/difference.ts";
export type { ForkedOrigin, ForkedStep, ForkedTimeline, ForkTimelineOptions, TimelineEdits } from "./edit/forked.ts";
export type { MinimizeOptions } from "../base/collections/minimize.ts";
export type { DescribeOptions, Describer } from "./explain/describe_entry.ts";
export type { Hash } from "../wire/hash.ts";
export type {
  Delivery,
  Fate,
  RunEnd,
  SentMessages,
  Timeline,
  TimelineColumns,
  TimelineError,
  TimelineEvidence,
  TimelineOptions,
  TimelineRun,
  TimelineStep,
} from "./timeline/timeline.ts";
