// Reads, folds and checks message logs. README.md follows one log through the code. Nothing here needs a file system.
// This file lists what the debugger, the fuzzer and the commands use, and `public.ts` what users get.
export { type CheckedGroup, hasFailed, type Joining, type LogStory } from "./check/checked_log.ts";
export { possible } from "./check/hints/bugs.ts";
export { findFacts } from "./check/hints/find_hints.ts";
export { majorityOf } from "./check/hints/hint.ts";
export type { FoundHint, HintFacts, HintKind } from "./check/hints/hint_facts.ts";
export { HANDLER_HINTS, hintOf } from "./check/hints/kinds.ts";
export { NoMessages, noMessagesError } from "./classify/choose_reader.ts";
export { isStandaloneLog } from "./classify/handwritten.ts";
export { type Opening, openingOf, opensAsNative, opensWithMessages } from "./classify/opening.ts";
export { SUPPORTED_FORMATS } from "./events/format_traits.ts";
export {
  type AppliedCommand,
  detached,
  type Events,
  type Happened,
  type Hint,
  isUnreadable,
  type LogEvent,
  NodeNames,
  type NodeStatus,
  peerMessageOf,
} from "./events/log_event.ts";
export type { RpcResponse } from "./events/logged_rpc.ts";
export { evidenceOf, isOmission, type Omission, type Quote } from "./events/notes.ts";
export { type HostHint, isHostHint, lineOf } from "./fold/host_contract/host_check.ts";
export { hasSameMembers } from "./fold/host_contract/membership.ts";
export type { Mistake, Observation } from "./fold/host_contract/mistake_facts.ts";
export { breachOf, diagnoseMistake } from "./fold/host_contract/mistakes.ts";
export { describeMistake } from "./fold/host_contract/observations.ts";
export { isEqual, RecentSteps } from "./fold/host_contract/recent_steps.ts";
export { Restarts } from "./fold/host_contract/restarts.ts";
export { ERROR_TYPES, hintKindOf } from "./fold/host_contract/rules.ts";
export { isJustStarted } from "./fold/host_contract/watcher.ts";
export { LogFold, type LogStep } from "./fold/log_fold.ts";
export { kindOfState, type LoggedState, type StateKind } from "./fold/state_kind.ts";
export { normalizeName } from "./foreign/formats/fields.ts";
export { ForeignReader } from "./foreign/formats/foreign_reader.ts";
export { follower } from "./foreign/formats/illustration.ts";
export { formatOwnDelivery, isOwnDelivery } from "./foreign/formats/own_delivery.ts";
export { typeNameOf } from "./foreign/formats/raftpb.ts";
export { LATER_NAMES, NAMES, type Names } from "./foreign/formats/rpc_fields.ts";
export { COMMAND, describeFact, type FactKind } from "./foreign/test_output/driven_run.ts";
export { type Generation, isCurrent, patternOf, rotationsIn } from "./lines/file_names.ts";
export { LineRestorer } from "./lines/restore_lines.ts";
export { asCollectedLine, asPlainLine } from "./lines/save_line.ts";
export { plainLine, type SavedLine } from "./lines/saved_line.ts";
export {
  type LineBatches,
  type LogSource,
  MAX_SAVED_LINE_CHARS,
  type OpenLines,
  type Passes,
  runPasses,
  SavedLog,
} from "./lines/saved_log.ts";
export { decodeAnyMessage } from "./native/any_message.ts";
export { type DiskMode, isHeaderLine, RECORDED_HEADER, recordedHeaderStart } from "./native/log_line.ts";
export { MAX_TICKS } from "./native/complete_message.ts";
export { PATIENT_TICK } from "./native/patient_tick.ts";
export { isCopy } from "./native/stated_logs.ts";
export { hasMarker } from "./parse/numbered/numbered_files.ts";
export { dataDigestOf, isEmpty } from "./parse/process_log.ts";
export { findingsIn, MAX_PAYLOAD_BYTES, replayLogs } from "./read_log.ts";
export type { HooksFor, ReplayedLog } from "./replay_files.ts";
export { withCauses } from "./report/causes.ts";
export { describeGap } from "./report/describe_gap.ts";
export type { Findings, ReportedViolation } from "./report/findings.ts";
export { type EventSample, LogSummary, MAX_FOLDED_LINES, type NotableEvent } from "./report/log_summary.ts";
export { foldLine } from "./report/explain_step.ts";
export { isFaultOfMachine } from "./report/machine_faults.ts";
export { type LogReport, type LogViolation, type VerdictCause } from "./report/report.ts";
export {
  describeFindings,
  describeFindingsFirst,
  describeJoining,
  describeReport,
  describeSkippedRules,
  splitCause,
} from "./report/describe_report.ts";
export { type ScannedStep, scanWithFindings } from "./scan_log.ts";
export type { ReadLogOptions } from "./stages.ts";
export { isFromRecorder } from "./check/log_origin.ts";
