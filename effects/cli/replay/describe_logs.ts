// What `replay` prints about message logs, as text and as JSON.
import type { NodeId } from "../../../core/entry.ts";
import type { Node } from "../../../core/node.ts";
import { describeNode, many } from "../../describe/describe.ts";
import { linesOfSentences } from "../../describe/sentence.ts";
import {
  describeReport,
  describeSkippedRules,
  type EventSample,
  type Joining,
  type LogReport,
  type LogSummary,
  MAX_FOLDED_LINES,
  type NotableEvent,
  splitCause,
} from "../../logs/mod.ts";
import { summaryToJson } from "../../describe/run_summary.ts";
import { listInWords } from "../../base/words.ts";
import { formatNumber } from "./replay_statistics.ts";

/** A message log after its check, and after the reducer was run ("folded") over its messages. */
export interface FoldedLog {
  readonly name: string;
  readonly story: LogSummary;
  /** Whether a program wrote the log. Its many lines are better read with `explain` or `view`. */
  readonly isRecorded: boolean;
  readonly report: LogReport;
  readonly joining: Joining;
  /** The final states of the nodes that received a message. */
  readonly nodes: readonly Node[];
  /** Those that are stopped at the end. Null unless the log has the whole run of a test cluster. */
  readonly stopped: ReadonlySet<NodeId> | null;
  /** The nodes that received a message, as the log names them. */
  readonly receivers: string;
  /** The kinds of the hints that name a broken rule of the contract for hosts. */
  readonly hostHints: readonly string[];
  /** Whether its files have lost lines. */
  readonly hasLosses: boolean;
}

/** A recorded run without a violation or a refused input lists its notes only up to this number, so that its report fits on a screen. */
const MAX_LISTED_NOTES = 12;

const MAX_REPEATED_OBJECTIONS = 3;

export function formatLog(log: FoldedLog): readonly string[] {
  const { cause, rest } = splitCause(log.report);
  return [...linesOfSentences(cause), ...formatRest({ ...log, report: rest }, { hasCause: cause.length > 0 })];
}

function formatRest(log: FoldedLog, { hasCause }: { readonly hasCause: boolean }): readonly string[] {
  const { name, receivers, report, story } = log;
  const warnings = describeSkippedRules(report).map((text) => `Partial check. ${text}`);
  const verdict = linesOfSentences(describeReport(report)).slice(warnings.length).map((line) => `  ${line}`);
  if (report.isIllustration) {
    return [...warnings, receivers === "" ? `${name}:` : `${name}: messages to ${receivers}`, ...verdict];
  }
  const objections = describeSample(hasCause ? firstOf(story.objections) : story.objections, name);
  const course = describeCourse(log);
  const title = `${name}: ${many(report.messages, "message")}${receivers && ` to ${receivers}`}`;
  if (!hasFindings(log)) return [...warnings, title, ...course, ...verdict];
  // What has gone wrong must be on the first screen.
  const findings = report.violations.length > 0 ? [...verdict, ...objections] : [...objections, ...verdict];
  return [...warnings, title, ...findings, ...course];
}

/** A mistake of a host usually repeats at every step. */
function firstOf({ count, first }: EventSample): EventSample {
  return { count, first: first.slice(0, MAX_REPEATED_OBJECTIONS), last: [] };
}

/** What happened in the run, and how each node ends. */
function describeCourse(log: FoldedLog): readonly string[] {
  const { isRecorded, name, nodes, stopped, story } = log;
  const events = isBrief(log)
    ? [countNotes(story), ...describeSample(story.latestElection, name)]
    : [...describeSample(story.events, name), ...describeSample(story.ignored, name)];
  const inputs = isRecorded ? [] : describeFold(story);
  const finalStates = nodes.map((node) =>
    `  At the end node ${node.id} is ${stopped?.has(node.id) ? "stopped" : describeNode(node)}.`
  );
  return [...events, ...inputs, ...finalStates];
}

export function hasFindings({ report, story }: FoldedLog): boolean {
  return report.verdict === "failed" || story.objections.count > 0;
}

/** Whether the log's notes are counted instead of listed. */
export function isBrief({ isRecorded, report, stopped, story: { events, ignored } }: FoldedLog): boolean {
  return isRecorded && stopped === null && !hasProvenHarm(report) && events.count + ignored.count > MAX_LISTED_NOTES;
}

/** A broken contract needs no more than its hint. */
function hasProvenHarm({ causes }: LogReport): boolean {
  return causes.includes("violation") || causes.includes("refused-input");
}

function countNotes({ counts: { ignored: types, jumps, restarts }, ignored }: LogSummary): string {
  const byType = [...types].sort(([, a], [, b]) => b - a).map(([type, count]) => `${formatNumber(count)} ${type}`);
  const counts = [
    many(restarts, "restart"),
    ...jumps > 0 ? [`${many(jumps, "jump")} to another state`] : [],
    many(ignored.count, "ignored message") + (byType.length > 0 ? ` (${byType.join(", ")})` : ""),
  ];
  return `  ${listInWords(counts)}. explain and replay --json have the details.`;
}

function describeFold({ fold }: LogSummary): readonly string[] {
  return [
    fold.length < MAX_FOLDED_LINES ? "  Line by line:" : `  The first ${MAX_FOLDED_LINES} inputs:`,
    ...fold.flatMap(({ changes, input, line, node, sent: [first = "nothing", ...others] }) => [
      `    line ${line}: node ${node} gets ${input} and sends ${first}`,
      ...others.map((other) => `      and ${other}`),
      ...changes.length > 0 ? [`      ${changes.join(", ")}`] : [],
    ]),
  ];
}

function describeSample({ count, first, last }: EventSample, name: string): readonly string[] {
  const formatEvent = ({ file = name, line, node, text }: NotableEvent): string =>
    `  ${file === name ? "line " : `${file}:`}${line}: ${node === 0 ? "" : `node ${node} `}${text}`;
  const between = count - first.length - last.length;
  return [
    ...first.map(formatEvent),
    ...between > 0 ? [`  … and ${formatNumber(between)} more`] : [],
    ...last.map(formatEvent),
  ];
}

export function toJson({ joining, name, nodes, report, stopped, story }: FoldedLog): object {
  const { file: _file, violations: _violations, hints: _hints, ...details } = report;
  return {
    name,
    ...joining.isJoined && { joined: joining.files },
    ...details,
    summary: summaryToJson(story.summary),
    nodes: nodes.map(({ commit, id, log: { last }, role, term }) => ({
      id,
      role: stopped?.has(id) ? "stopped" : role,
      term,
      commit,
      last,
    })),
    fold: story.fold,
    events: story.events,
    ignored: story.ignored,
    objections: story.objections,
  };
}
