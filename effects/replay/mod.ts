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
import type { UnknownOutcome } from "./diff/guess.ts";
import type { DescribeOptions } from "./explain/describe_entry.ts";

export { type PropertyForm, type TestFile, testOf } from "./shrink/test_file.ts";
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
} from "./diff/difference.ts";
export * from "./diff/first_difference.ts";
export { guess, type UnknownOutcome } from "./diff/guess.ts";
export { explainFindings, type KnownElsewhere } from "./findings/explain_findings.ts";
export { findingsOf } from "./findings/findings_of.ts";
export type { Cause, Consequence, Finding, Ways } from "../runtime/findings/finding.ts";
export { explainIndex } from "./explain/entry.ts";
export { explainLeadership, explainTerm } from "./explain/leadership.ts";
export { explainOddities } from "./explain/anomalies.ts";
export { linesOfSentences, type Sentence } from "./explain/sentence.ts";
export { describeNode, explainStep } from "./explain/step.ts";
export { explainTicket, stepsWithTicket } from "./explain/ticket.ts";
export * from "./fork/fork.ts";
export { runsOfFork } from "./fork/fork_runs.ts";
export * from "./fork/fork_timeline.ts";
export { type DiagramRange, sequenceDiagram } from "./timeline/mermaid.ts";
export * from "./shrink/minimize.ts";
export * from "./run/run.ts";
export * from "./shrink/script.ts";
export * from "./shrink/shrink.ts";
export * from "./timeline/timeline.ts";
export * from "./timeline/build_timeline.ts";
export { buildEtcdTimeline } from "./timeline/etcd_timeline.ts";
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
} from "./timeline/describe.ts";
export { listInWords, nodesInWords } from "../runtime/words.ts";
export * from "./run/write_run.ts";
export * from "./diff/wrong_step.ts";

/** @deprecated Use {@linkcode UnknownOutcome}. */
export interface Riddle extends UnknownOutcome {}

/** @deprecated Use {@linkcode DescribeOptions}. */
export interface TellOptions extends DescribeOptions {}
