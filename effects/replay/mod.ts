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
import type { UnknownOutcome } from "./edit/guess.ts";
import type { DescribeOptions } from "./explain/describe_entry.ts";

export { type PropertyForm, type TestFile, testOf } from "./edit/test_file.ts";
export {
  changesOf,
  describeChanged,
  describeDifference,
  type Difference,
  differencesOf,
  differenceToJson,
  MISSING,
  plain,
  show,
  type StepDifference,
  stepDifferences,
} from "./common/difference.ts";
export {
  type DifferentStep,
  type FirstDifference,
  firstDifference,
  reducersDiffer,
  stepDiffers,
} from "./edit/first_difference.ts";
export { guess, type UnknownOutcome } from "./edit/guess.ts";
export { explainFindings, type KnownElsewhere } from "./explain/findings.ts";
export { findingsOf } from "./findings/findings_of.ts";
export type { Cause, Consequence, Finding, Ways } from "../runtime/findings/finding.ts";
export { explainIndex } from "./explain/entry.ts";
export { explainLeadership, explainTerm } from "./explain/leadership.ts";
export { explainOddities } from "./explain/anomalies.ts";
export { linesOfSentences, type Sentence } from "./common/sentence.ts";
export { describeNode, explainStep, explainTicket, stepsWithTicket } from "./explain/step.ts";
export { EditError, type Edits, forkRun } from "./edit/fork.ts";
export { runsOfFork } from "./edit/fork_runs.ts";
export {
  type ForkedOrigin,
  type ForkedStep,
  type ForkedTimeline,
  forkTimeline,
  type ForkTimelineOptions,
  type TimelineEdits,
} from "./edit/fork_timeline.ts";
export { type DiagramRange, sequenceDiagram } from "./explain/mermaid.ts";
export { minimize, type MinimizeOptions, minimizeWith, partsOf, Tries } from "./edit/minimize.ts";
export {
  type Input,
  readRuns,
  type Reducer,
  type Run,
  RunCollector,
  runOf,
  type RunStep,
  stateAfter,
  stepsOf,
} from "./recording/run.ts";
export {
  play,
  runsOfScript,
  type Script,
  type ScriptLine,
  scriptOf,
  scriptOfTimeline,
  type ScriptStart,
  type ScriptStep,
} from "./edit/script.ts";
export {
  type CheckedStep,
  complexityOf,
  doesTheSame,
  type Objection,
  objectionTo,
  type Property,
  shrink,
  type ShrinkOptions,
  type Shrunken,
  simplerLines,
  simplerScripts,
  type StepCheck,
} from "./edit/shrink.ts";
export {
  type Delivery,
  type Fate,
  MARKS,
  type Replacement,
  type RunEnd,
  type SentMessages,
  type Timeline,
  type TimelineColumns,
  type TimelineError,
  type TimelineEvidence,
  type TimelineOptions,
  type TimelineRun,
  type TimelineStep,
} from "./timeline/timeline.ts";
export {
  buildEtcdTimeline,
  buildTimeline,
  buildTimelines,
  KEEP_EVERY,
  type TimelineSource,
} from "./timeline/build_timeline.ts";
export { describeConfChange, describeEntry, type DescribeOptions, type Describer } from "./explain/describe_entry.ts";
export type { ReadCount } from "../base/input/read_count.ts";
export { describeKvData, kvRequestIn } from "./explain/kv_data.ts";
export { openTimeline } from "./timeline/open_timeline.ts";
export {
  addressed,
  describeChange,
  describeConfiguration,
  describeEffect,
  describeMessage,
  describeObjection,
  describeReason,
  describeRejection,
  describeRoleChange,
  describeVoteRefusal,
  detailsOf,
  inWords,
  leaderInWords,
  many,
  position,
  positions,
  roleInWords,
} from "./common/describe.ts";
export { listInWords, nodesInWords } from "../base/words.ts";
export { linesOfRuns, placedRecordsOf, recordsOf } from "./recording/write_run.ts";
export {
  describeWrongStep,
  DetailedReplay,
  withExpected,
  withGuess,
  type WrongStep,
  type WrongStepJson,
  wrongStepToJson,
} from "./edit/wrong_step.ts";

/** @deprecated Use {@linkcode UnknownOutcome}. */
export interface Riddle extends UnknownOutcome {}

/** @deprecated Use {@linkcode DescribeOptions}. */
export interface TellOptions extends DescribeOptions {}
