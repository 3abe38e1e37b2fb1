// Explains, compares, forks and shrinks recorded runs. Every question about a run is answered from its timeline.
// This file lists what the commands use, and `public.ts` what users get.
export { type ExcerptContext, type LogFile, shrinkToExcerpt } from "./edit/excerpt.ts";
export { type FirstDifference, firstDifference, reducersDiffer } from "./edit/first_difference.ts";
export { EditError, forkRun } from "./edit/fork.ts";
export { eventsOfFork, runsOfFork } from "./edit/fork_runs.ts";
export { DEFAULT_MAX_STEPS } from "./edit/fork_simulation.ts";
export { describeUnrecorded, forkTimeline } from "./edit/fork_timeline.ts";
export type { ForkedTimeline } from "./edit/forked.ts";
export { asLoggedByProcesses, withAppliedCommands, withRepeatedStates } from "./edit/logged_details.ts";
export { eventsOfLog, eventsOfTimeline, type RunEvent, withFinalTicks } from "./edit/run_events.ts";
export { shrinkByPlaying } from "./edit/scenario/keep_finding.ts";
export { shortenRun } from "./edit/scenario/keep_property.ts";
export { eventsOfScript, runsOfScript, type Script, scriptOf, scriptOfTimeline } from "./edit/script.ts";
export { shrink, type Shrunken } from "./edit/shrink.ts";
export { type AnyProperty, type CheckedStep, doesTheSame, firstViolatedOf, type StepCheck } from "./edit/property.ts";
export { type Target, targetOf } from "./edit/target.ts";
export { describeLine, type PropertyForm, testOf } from "./edit/test_file.ts";
export { type LogStyle, writeLog } from "./edit/write_log.ts";
export { explainOddities } from "./explain/anomalies.ts";
export { explainClientError } from "./explain/client_error.ts";
export { describeCommand, describeEntry, type DescribeOptions, onlyDescriber } from "./explain/describe_entry.ts";
export { explainIndex, knowsIndex } from "./explain/entry.ts";
export { explainFindings, findingsInRanges, type KnownElsewhere } from "./explain/findings.ts";
export { formatDate, formatExtent, formatTime, isDated, type TimeRange, timeRangeOf } from "./explain/format_time.ts";
export { explainKey } from "./explain/key.ts";
export { findKeyWrites, type KeyOptions, type KeyWrites, similarKeys } from "./explain/key_writes.ts";
export { activeTerms, explainLeadership, explainTerm } from "./explain/leadership.ts";
export { formatNote, type LogIncident, type LogNote, LogNotes } from "./explain/log_notes.ts";
export {
  describeGroup,
  explainLoggedEntry,
  explainLoggedStep,
  explainLoggedTerms,
  loggedEntries,
  loggedTerms,
} from "./explain/logged.ts";
export { sequenceDiagram } from "./explain/mermaid.ts";
export { nodeCommandWords } from "./explain/node_commands.ts";
export { matchingRanges, overlap, parseTimes, rangesAround } from "./explain/parse_time.ts";
export { explainStep, explainTicket, stepsWithTicket } from "./explain/step.ts";
export { explainRange } from "./explain/time_range.ts";
export { findingsOf } from "./findings/findings_of.ts";
export { buildTimeline, buildTimelines } from "./timeline/build_timeline.ts";
export { hasInferredStates } from "./timeline/track_builder.ts";
export { findNodeStep, laterRun, runsOfNode } from "./timeline/index/runs.ts";
export { buildLoggedTimeline, groupsByRelevance, type LoggedTimeline } from "./timeline/logged_timeline.ts";
export { openTimeline } from "./timeline/open_timeline.ts";
export type { Timeline, TimelineOptions } from "./timeline/timeline.ts";
