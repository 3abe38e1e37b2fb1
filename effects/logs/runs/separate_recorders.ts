// Assigns runs to the processes of tests that have run in parallel and share an output (see `parallel_tests.ts`).
//
// The lines `raftfold: test NAME` cannot separate such tests, because their lines are interleaved. Instead each
// recorder (one call of `recordLog`) gets runs of its own. Which test a recorder belongs to is not certain, so its run
// lists every test that had begun before its first step and is not known to belong to an earlier recorder.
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

  /** The logs of all recorders, with their new runs. */
  withAllLines(): ProcessLogs {
    return this.#separate((log) => ({ logs: [log], excerpts: [] }));
  }

  /** Omits the applied commands, and the steps of tests that use one recorder at the same time. */
  withoutAmbiguousLines(): ProcessLogs {
    return this.#separate((log) => {
      const steps = { ...log, events: log.events.filter((event) => !isStatement(event)) };
      const restart = this.marked.interleaved.has(log) ? firstRestartAfter(steps, this.parallel.line) : null;
      return restart === null ? { logs: [steps], excerpts: [] } : truncatedAt(steps, restart);
    });
  }

  /** `select` returns the part of a recorder's log that is to be checked. */
  #separate(select: (log: ProcessLog) => ProcessLogs): ProcessLogs {
    const { marked, parallel: { recorders, tests } } = this;
    const groups = new Set(recorders.map(({ group }) => group));
    const headerLines = new Set(recorders.flatMap(({ logs }) => logs.map(({ headerLine }) => headerLine)));
    const logs = marked.logs.filter((log) => !groups.has(groupOf(log)) || !headerLines.has(log.headerLine));
    const excerpts = [...marked.excerpts];
    /** The number of tests whose lines are known to belong to earlier recorders. */
    let assignedTests = 0;
    recorders.forEach((recorder, i) => {
      const selected = recorder.logs.map(select);
      logs.push(...this.#withRuns(selected.flatMap(({ logs }) => logs), assignedTests));
      excerpts.push(...selected.flatMap(({ excerpts }) => excerpts));
      // If as many tests as recorders have begun, each of those tests has its recorder.
      if (countTestsUpTo(tests, recorder.place.first) === i + 1) assignedTests = i + 1;
    });
    // An excerpt does not name its recorder, so it joins no run.
    return { logs, excerpts: excerpts.map((one) => groups.has(one.file) ? { ...one, run: { tests: [] } } : one) };
  }

  /** Assigns the logs of one recorder to runs. None of them belongs to the first `assignedTests` tests. */
  #withRuns(logs: readonly ProcessLog[], assignedTests: number): readonly ProcessLog[] {
    const { hooks, parallel: { areSeparable, recorders, tests }, spans } = this;
    // If there are more tests than recorders, the tests of one file may share theirs.
    const isOneTest = areSeparable && tests.length === recorders.length && !logs[0].recorder?.isInLossyLog;
    const isOneProcess = logs.length === 1 && logs[0].starts.size === 1 && firstRestartAfter(logs[0], 0) === null;
    const parts = isOneTest || isOneProcess
      ? logs
      : markRuns({ logs, excerpts: [] }, { logs: [], excerpts: [] }, spans, hooks).logs;

    const assigned: ProcessLog[] = [];
    let firstCandidate = areSeparable ? assignedTests : 0;
    for (const runLogs of groupBy(parts, ({ run }) => run).values()) {
      const firstLine = runLogs[0].events.find(({ happened }) => happened.kind === "message")?.line ?? 0;
      const lastLine = runLogs[runLogs.length - 1].events.findLast((event) => !isStatement(event))?.line ?? 0;
      const candidates = tests.slice(firstCandidate, countTestsUpTo(tests, firstLine));
      const run = { tests: candidates.map(({ name }) => name).reverse(), isParallel: true };
      assigned.push(...runLogs.map((log) => ({ ...log, run })));
      firstCandidate = countTestsUpTo(tests, lastLine);
    }
    return assigned;
  }
}

/** The position of the first state after `line` whose node has already taken a step, or null if there is none. */
function firstRestartAfter({ events }: ProcessLog, line: number): number | null {
  const stepped = new Set<NodeId>();
  const position = events.findIndex((event) => {
    if (event.happened.kind === "message") stepped.add(event.node);
    return event.happened.kind === "state" && event.line > line && stepped.has(event.node);
  });
  return position < 0 ? null : position;
}
