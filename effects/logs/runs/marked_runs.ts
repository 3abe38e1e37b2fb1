// Separates the runs of tests that share an output, at the lines `raftfold: test NAME` among numbered lines.
//
// Such a test line has no number, so a logger may have moved it, and tests may also share one cluster. It therefore
// begins a run only if no node keeps running across it, and no message crosses it. `span_runs.ts` decides that, and
// this file splits the logs accordingly. A "span" is the part of an output from one test line to the next.
import { isStatement } from "../events/statements.ts";
import type { TestSpan, TestSpans } from "../parse/numbered/test_spans.ts";
import type { JoinHooks, MarkedRun, ProcessLog, ProcessLogs } from "../parse/process_log.ts";
import { splitExcerpt, splitLogs } from "./split_logs.ts";
import { type IgnoredTestLine, SpanRuns } from "./span_runs.ts";

export interface MarkedRuns extends ProcessLogs {
  /** The test lines that begin no run although steps precede them, each with the reason. */
  readonly ignored: readonly IgnoredTestLine[];
  /** The tests' lines that begin no run with steps, in order. */
  readonly spareLines: readonly number[];
  /** The given logs in which a node restarts and then continues from before that restart, as if it ran twice at once. */
  readonly interleaved: ReadonlySet<ProcessLog>;
}

/** Gives each log its run, and splits those that have steps of several. */
export function markRuns(
  numbered: ProcessLogs,
  unnumbered: ProcessLogs,
  spans: TestSpans,
  hooks: JoinHooks,
): MarkedRuns {
  const unordered = spans.unordered.map((line): IgnoredTestLine => ({ ...line, reason: { kind: "unordered" } }));
  const unsplit = {
    logs: [...unnumbered.logs, ...numbered.logs],
    excerpts: [...unnumbered.excerpts, ...numbered.excerpts],
  };
  if (spans.all.length === 0) return { ...unsplit, ignored: unordered, spareLines: [], interleaved: new Set() };

  const runs = new SpanRuns(spans, hooks);
  for (const log of unnumbered.logs) runs.addLog(log, () => spanOfUnnumbered(log, spans));
  for (const log of numbered.logs) runs.addLog(log, ({ line }) => spans.at(line));
  runs.uniteByMessages({ hasLostLines: unsplit.logs.some(({ recorder }) => recorder?.isInLossyLog) });

  const testsWithSteps = keysOfTestsWithSteps(numbered, unnumbered, spans);
  const beginsRun = (span: TestSpan): boolean =>
    span.name !== null && testsWithSteps.has(span.key) && runs.runOf(span) !== runs.runOf(span.previous ?? span);
  const remarks = {
    ignored: [...runs.ignored, ...unordered],
    spareLines: spans.all.filter((span) => span.name !== null && !beginsRun(span)).map(({ line }) => line),
    interleaved: runs.interleaved,
  };
  // A program may print such lines for its own reasons. If none counts, a gap cannot stand for a lost one either.
  if (!spans.all.some(beginsRun)) return { ...unsplit, ...remarks };

  const runAt = (line: number): MarkedRun => runs.runOf(spans.at(line));
  return {
    logs: [
      ...unnumbered.logs.map((log) => ({ ...log, run: runs.runOf(spanOfUnnumbered(log, spans)) })),
      ...splitLogs(numbered.logs, runAt, hooks),
    ],
    excerpts: [...unnumbered.excerpts, ...numbered.excerpts.flatMap((excerpt) => splitExcerpt(excerpt, runAt))],
    ...remarks,
  };
}

/** A process without numbers stays whole. It belongs to a test only if it shares a file with numbered lines. */
function spanOfUnnumbered({ recorder }: ProcessLog, spans: TestSpans): TestSpan {
  return recorder?.place ? spans.at(recorder.place.first) : spans.outside;
}

function keysOfTestsWithSteps(numbered: ProcessLogs, unnumbered: ProcessLogs, spans: TestSpans): ReadonlySet<string> {
  const keys = new Set(unnumbered.logs.map((log) => spanOfUnnumbered(log, spans).testKey));
  for (const { events } of [...numbered.logs, ...numbered.excerpts]) {
    events.forEach((event) => {
      if (!isStatement(event)) keys.add(spans.at(event.line).testKey);
    });
  }
  return keys;
}
