/**
 * A debugger for recorded runs: explain, compare, fork and shrink them. Only `openTimeline` needs a file system;
 * everything else works on records and timelines from any source.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import * as E from "fp-ts/lib/Either.js";
 * import { explainLeadership, linesOfSentences, openTimeline } from "./mod.ts";
 *
 * const story = await openTimeline(["tests/recordings/examples.jsonl.gz"], { run: "example/restart" });
 * const lines = E.isRight(story) ? linesOfSentences(explainLeadership(story.right)) : [];
 * assertEquals(lines[0], "105 steps of nodes 1, 2 and 3: 2 leaders were elected, in 2 elections.");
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
export * from "./edit/first_difference.ts";
export { guess, type UnknownOutcome } from "./edit/guess.ts";
export { explainFindings, type KnownElsewhere } from "./explain/findings.ts";
export { findingsOf } from "./findings/findings_of.ts";
export type { Cause, Consequence, Finding, Ways } from "../runtime/findings/finding.ts";
export { explainIndex } from "./explain/entry.ts";
export { explainLeadership, explainTerm } from "./explain/leadership.ts";
export { explainOddities } from "./explain/anomalies.ts";
export { linesOfSentences, type Sentence } from "./common/sentence.ts";
export { describeNode, explainStep, explainTicket, stepsWithTicket } from "./explain/step.ts";
export * from "./edit/fork.ts";
export { runsOfFork } from "./edit/fork_runs.ts";
export * from "./edit/fork_timeline.ts";
export { type DiagramRange, sequenceDiagram } from "./explain/mermaid.ts";
export * from "./edit/minimize.ts";
export * from "./recording/run.ts";
export * from "./edit/script.ts";
export * from "./edit/shrink.ts";
export * from "./timeline/timeline.ts";
export * from "./timeline/build_timeline.ts";
export { describeConfChange, describeEntry, type DescribeOptions, type Describer } from "./explain/describe_entry.ts";
export type { ReadCount } from "../runtime/input/read_count.ts";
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
export { listInWords, nodesInWords } from "../runtime/words.ts";
export * from "./recording/write_run.ts";
export * from "./edit/wrong_step.ts";
export { buildEtcdTimeline } from "./timeline/build_timeline.ts";

/** @deprecated Use {@linkcode UnknownOutcome}. */
export interface Riddle extends UnknownOutcome {}

/** @deprecated Use {@linkcode DescribeOptions}. */
export interface TellOptions extends DescribeOptions {}
