// `replay` for message logs: runs the safety checker and the reducer, and prints the results.
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import type { NodeId } from "../../../core/entry.ts";
import type { Node } from "../../../core/node.ts";
import { describeNode } from "../../replay/explain/step.ts";
import { linesOfSentences } from "../../replay/common/sentence.ts";
import { type LogSource, replayLogs as replayFiles } from "../../replay/message_log/read_log.ts";
import { describeReport, type LogReport } from "../../replay/message_log/report.ts";
import {
  type EventSample,
  LogSummary,
  MAX_FOLDED_LINES,
  type NotableEvent,
} from "../../replay/message_log/log_summary.ts";
import { addSummary, emptySummary, summaryToJson } from "../../replay/recording/summary.ts";
import type { Reducer } from "../../replay/recording/run.ts";
import { many } from "../../replay/common/describe.ts";
import { checkFile, readLines } from "../../runtime/input/reader.ts";
import { attempt, type Problem } from "../../runtime/problem.ts";
import type { ExitCode } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import { type Progress, withProgress } from "../terminal/progress.ts";
import type { ReplayOptions } from "./options.ts";
import { describeSummary, replayResultToJson } from "./replay_report.ts";
import { formatNumber } from "./summary_table.ts";
import { nodesInWords } from "../../runtime/words.ts";

const MAX_LISTED_NODES = 12;

/** The result for one log. */
interface FoldedLog {
  readonly name: string;
  readonly story: LogSummary;
  /** Whether a program wrote the log. Its many lines are better read with `explain` or `view`. */
  readonly isRecorded: boolean;
  readonly report: LogReport;
  /** The final states of the nodes that received a message. */
  readonly nodes: readonly Node[];
  /** The nodes that received a message, as the log names them. */
  readonly receivers: string;
}

/** Exits with 1 for a violation or a refused message, and with 2 if a log is unreadable. */
export function replayLogs(
  { files, json }: ReplayOptions,
  output: Output,
  step?: Reducer,
): TaskEither<Problem, ExitCode> {
  const began = performance.now();
  return pipe(
    attempt(async () => (await Promise.all(files.map(checkFile))).reduce((sum, size) => sum + size, 0)),
    TE.flatMap((bytes) => withProgress(output, bytes, (bar) => attempt(() => foldFiles(files, step, bar)))),
    TE.map((logs): ExitCode => {
      const seconds = (performance.now() - began) / 1000;
      const total = emptySummary();
      for (const { story } of logs) addSummary(total, story.summary);
      const violations = logs.flatMap(({ report }) => report.violations);
      const hints = logs.flatMap(({ report }) => report.hints);
      if (json) {
        output.out(
          JSON.stringify({
            ...replayResultToJson([], total, seconds),
            recordings: logs.map(toJson),
            violations,
            hints,
          }),
        );
      } else {
        // The totals count the reducer's steps, which say nothing about another implementation.
        const totals = logs.some(({ report }) => report.isIllustration) ? [] : describeSummary(total, seconds);
        for (const line of [...logs.flatMap(formatResult), ...totals]) output.out(line);
      }
      return violations.length > 0 || logs.some(({ story }) => story.objections.count > 0) ? 1 : 0;
    }),
  );
}

async function foldFiles(
  files: readonly string[],
  step: Reducer | undefined,
  bar: Progress,
): Promise<readonly FoldedLog[]> {
  const counts = files.map(() => ({ bytes: 0 }));
  const sources = files.map((name, i): LogSource => ({
    name,
    async *open(options) {
      const count = { bytes: 0 };
      for await (const lines of readLines(name, count, options)) {
        yield lines;
        // A file is read several times, but only its longest pass counts.
        counts[i].bytes = Math.max(counts[i].bytes, count.bytes);
        await bar.update(counts.reduce((sum, { bytes }) => sum + bytes, 0), 0);
      }
    },
  }));
  const folds: { readonly story: LogSummary; readonly active: Set<NodeId> }[] = [];
  const logs = await replayFiles(sources, () => {
    const { active, story } = folds[folds.push({ story: new LogSummary(), active: new Set() }) - 1];
    return {
      step,
      onEvent: (event, steps, isExact) => {
        story.begin(event);
        if (steps.length > 0) active.add(event.node);
        for (const step of steps) story.take(step, isExact);
      },
    };
  });
  return logs.map(({ isRecorded, nodes: all, report, story: { groups, names } }, i) => {
    const nodes = [...all.values()].filter(({ id }) => folds[i].active.has(id));
    const ids = report.isIllustration
      ? new Set(
        groups.flatMap(({ events }) => [
          ...new Set(events.flatMap(({ happened, node }) => "message" in happened ? [node] : [])),
        ]),
      )
      : nodes.map(({ id }) => id);
    const sorted = [...ids].sort((a, b) => a - b);
    const receivers = sorted.length === 0
      ? ""
      : sorted.length > MAX_LISTED_NODES
      ? many(sorted.length, "node")
      : names.inText(nodesInWords(sorted));
    return { name: report.file, isRecorded, story: folds[i].story, report, nodes, receivers };
  });
}

function formatResult({ isRecorded, name, nodes, receivers, report, story }: FoldedLog): readonly string[] {
  const verdict = linesOfSentences(describeReport(report)).map((line) => `  ${line}`);
  if (report.isIllustration) return [receivers === "" ? `${name}:` : `${name}: messages to ${receivers}`, ...verdict];
  return [
    `${name}: ${many(story.summary.steps, "step")} of ${receivers}`,
    ...describeSample(story.events),
    ...describeSample(story.ignored),
    ...describeSample(story.objections),
    ...isRecorded ? [] : describeFold(story),
    ...nodes.map((node) => `  At the end node ${node.id} is ${describeNode(node)}.`),
    ...verdict,
  ];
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

function describeSample({ count, first, last }: EventSample): readonly string[] {
  const formatEvent = ({ line, node, text }: NotableEvent): string => `  line ${line}: node ${node} ${text}`;
  const between = count - first.length - last.length;
  return [
    ...first.map(formatEvent),
    ...between > 0 ? [`  … and ${formatNumber(between)} more`] : [],
    ...last.map(formatEvent),
  ];
}

function toJson({ name, nodes, report, story }: FoldedLog): object {
  const { file: _file, violations: _violations, hints: _hints, ...details } = report;
  return {
    name,
    ...details,
    summary: summaryToJson(story.summary),
    nodes: nodes.map(({ commit, id, log: { last }, role, term }) => ({ id, role, term, commit, last })),
    fold: story.fold,
    events: story.events,
    ignored: story.ignored,
    objections: story.objections,
  };
}
