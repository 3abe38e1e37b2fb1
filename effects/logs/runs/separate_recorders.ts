// Gives each recorder of tests that have run in parallel its own runs.
import type { NodeId } from "../../../core/entry.ts";
import { groupBy } from "../../base/group_by.ts";
import { isStatement } from "../events/statements.ts";
import type { TestSpans } from "../parse/numbered/test_spans.ts";
import { groupOf, type JoinHooks, type ProcessLog, type ProcessLogs, truncatedAt } from "../parse/process_log.ts";
import { type MarkedRuns, markRuns } from "./marked_runs.ts";
import { countTestsUpTo, type ParallelTests } from "./parallel_tests.ts";

export class SeparateRecorders {
  constructor(
    readonly parallel: ParallelTests,
    /** The logs of other outputs keep these runs. */
    readonly marked: MarkedRuns,
    readonly spans: TestSpans,
    readonly hooks: JoinHooks,
  ) {}

  withAllLines(): ProcessLogs {
    return this.#separate((log) => ({ logs: [log], excerpts: [] }));
  }

  /** Omits the applied commands, and the steps of tests that use one recorder at the same time. */
  withoutAmbiguousLines(): ProcessLogs {
    return this.#separate((log) => {
      const steps = { ...log, events: log.events.filter((event) => !isStatement(event)) };
      const end = this.marked.interleaved.has(log) ? firstRestartAfter(steps, this.parallel.line) : -1;
      return end < 0 ? { logs: [steps], excerpts: [] } : truncatedAt(steps, end);
    });
  }

  #separate(select: (log: ProcessLog) => ProcessLogs): ProcessLogs {
    const { marked, parallel: { recorders, tests } } = this;
    const groups = new Set(recorders.map(({ group }) => group));
    const headerLines = new Set(recorders.flatMap(({ logs }) => logs.map(({ headerLine }) => headerLine)));
    const logs = marked.logs.filter((log) => !groups.has(groupOf(log)) || !headerLines.has(log.headerLine));
    const excerpts = [...marked.excerpts];
    /** The number of tests whose lines are known to belong to earlier recorders. */
    let taken = 0;
    recorders.forEach((recorder, i) => {
      const selected = recorder.logs.map(select);
      logs.push(...this.#withRuns(selected.flatMap(({ logs }) => logs), taken));
      excerpts.push(...selected.flatMap(({ excerpts }) => excerpts));
      if (countTestsUpTo(tests, recorder.place.first) === i + 1) taken = i + 1;
    });
    // An excerpt does not name its recorder, so it joins no run.
    return { logs, excerpts: excerpts.map((one) => groups.has(one.file) ? { ...one, run: { tests: [] } } : one) };
  }

  /** Assigns the logs of one recorder to runs. None of them belongs to the first `taken` tests. */
  #withRuns(logs: readonly ProcessLog[], taken: number): readonly ProcessLog[] {
    const { hooks, parallel: { areSeparable, recorders, tests }, spans } = this;
    // If there are more tests than recorders, the tests of one file may share theirs.
    const isOneTest = areSeparable && tests.length === recorders.length && !logs[0].recorder?.isInLossyLog;
    const isOneProcess = logs.length === 1 && logs[0].starts.size === 1 && firstRestartAfter(logs[0], 0) < 0;
    const parts = isOneTest || isOneProcess
      ? logs
      : markRuns({ logs, excerpts: [] }, { logs: [], excerpts: [] }, spans, hooks).logs;
    let first = areSeparable ? taken : 0;
    return [...groupBy(parts, ({ run }) => run).values()].flatMap((own) => {
      const start = own[0].events.find(({ happened }) => happened.kind === "message")?.line ?? 0;
      const names = tests.slice(first, countTestsUpTo(tests, start)).map(({ name }) => name);
      const run = { tests: names.toReversed(), isParallel: true };
      first = countTestsUpTo(tests, own[own.length - 1].events.findLast((event) => !isStatement(event))?.line ?? 0);
      return own.map((log) => ({ ...log, run }));
    });
  }
}

/** The position of the first state after `line` whose node has already taken a step, or -1. */
function firstRestartAfter({ events }: ProcessLog, line: number): number {
  const stepped = new Set<NodeId>();
  return events.findIndex((event) => {
    if (event.happened.kind === "message") stepped.add(event.node);
    return event.happened.kind === "state" && event.line > line && stepped.has(event.node);
  });
}
