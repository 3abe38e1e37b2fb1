// Detects tests that have run in parallel and share an output. Their lines `raftfold: test NAME` then do not separate
// them, but the ids of their recorders (calls of `recordLog`) may. `separate_recorders.ts` does that.
//
// An *output* is one file with its rotated predecessors. A *group* is the recorders whose lines share files. A *spare* test line
// is one after which no new run begins.
//
// There are three signs of parallel tests: two clusters run at the same time, one recorder has the interleaved steps of
// several tests, or a cluster begins after a spare test line.
//
// Checking each recorder alone would hide a violation between the processes of one test. So that counts as a complete
// check only if each recorder can be shown to be a test by itself (`isEachOneTest`).
import type { NodeId } from "../../../core/entry.ts";
import { groupBy } from "../../base/group_by.ts";
import { countUpTo } from "../../base/collections/binary_search.ts";
import { peerMessageOf } from "../events/log_event.ts";
import { isStatement } from "../events/statements.ts";
import type { TestLine, TestSpans } from "../parse/numbered/test_spans.ts";
import { isEmpty, type ProcessLog, type Recorder } from "../parse/process_log.ts";
import type { MarkedRuns } from "./marked_runs.ts";

export interface ParallelTests {
  /** The first line that suggests a second test. */
  readonly line: number;
  /** All recorders and all tests' lines in the affected outputs, in the order of their lines. */
  readonly recorders: readonly RecorderLogs[];
  readonly tests: readonly TestLine[];
  /** Whether checking each recorder alone is a complete check, because each is one whole test. */
  readonly areSeparable: boolean;
  /** Whether they state applied commands. Such a line names no recorder, so it may be attributed to the wrong test. */
  readonly hasStatements: boolean;
}

/** What one recorder has written. It has several logs if it has lost lines. */
export interface RecorderLogs {
  readonly logs: readonly ProcessLog[];
  readonly place: NonNullable<Recorder["place"]>;
  readonly group: number;
  readonly nodes: readonly NodeId[];
  readonly voters: readonly NodeId[];
}

/** `marked` are the runs of `logs` if their tests ran one after the other. Returns null if nothing contradicts that. */
export function findParallelTests(
  logs: readonly ProcessLog[],
  marked: MarkedRuns,
  spans: TestSpans,
): ParallelTests | null {
  const allTests = spans.all.flatMap(({ line, name }) => name === null ? [] : { line, name });
  if (allTests.length < 2) return null;
  const allRecorders = recordersOf(logs);
  const overlapping = overlappingClusters(allRecorders);
  const shared = allRecorders.filter(({ logs }) => logs.some((log) => marked.interleaved.has(log)));
  const suspects = [...overlapping, ...shared, ...lateClusters(allRecorders, marked, spans)];
  if (suspects.length === 0) return null;

  const groups = new Set(suspects.map(({ group }) => group));
  const recorders = allRecorders.filter(({ group }) => groups.has(group));
  const outputs = new Set(recorders.map(({ place }) => spans.at(place.first).output));
  const isInOutputs = (line: number): boolean => outputs.has(spans.at(line).output);
  const tests = allTests.filter(({ line }) => isInOutputs(line));

  const areSeparable = overlapping.length > 0 && shared.length === 0 && isEachOneTest(recorders, tests);
  // The signs may also come from one test that starts its nodes twice. Without a spare line, that is the likelier cause.
  const line = areSeparable ? overlapping[0].place.first : marked.spareLines.find(isInOutputs);
  if (line === undefined) return null;
  const hasStatements = recorders.some(({ logs }) => logs.some(({ events }) => events.some(isStatement)));
  return { line, recorders, tests, areSeparable, hasStatements };
}

/** `recorders` and `tests` are in the order of their lines. */
function isEachOneTest(recorders: readonly RecorderLogs[], tests: readonly TestLine[]): boolean {
  // A recorder that starts from stored states is either a test with a fixture, or the restart of an earlier recorder's nodes.
  // Only if there are no more tests than recorders must it be a test of its own.
  const mayBeRestart = tests.length > recorders.length && !recorders.every(startsEmpty);
  // Before the third recorder begins, for example, at least three tests must have begun.
  const hasTestForEach = recorders.every(({ place }, earlierCount) =>
    countTestsUpTo(tests, place.first) > earlierCount
  );
  return !mayBeRestart && hasTestForEach && recorders.every(isClosed);
}

export function countTestsUpTo(tests: readonly TestLine[], line: number): number {
  return countUpTo(tests.length, (i) => tests[i].line, line);
}

function recordersOf(allLogs: readonly ProcessLog[]): readonly RecorderLogs[] {
  return [...groupBy(allLogs, ({ recorder }) => recorder)].flatMap(([recorder, logs]) => {
    if (!recorder?.place) return [];
    const starts = logs.flatMap(({ starts }) => [...starts.values()]);
    const nodes = [...new Set(starts.map(({ id }) => id))];
    return { logs, place: recorder.place, group: recorder.group, nodes, voters: starts[0].configuration.voters };
  }).sort((a, b) => a.place.first - b.place.first);
}

/** The recorders that run beside those of another cluster. One node that runs twice may only be slow to stop. */
function overlappingClusters(recorders: readonly RecorderLogs[]): readonly RecorderLogs[] {
  const rivals = new Set<RecorderLogs>();
  let running: readonly RecorderLogs[] = [];
  for (const next of recorders) {
    running = running.filter((other) => other.place.files.precedes(next.place.first, other.place.last));
    for (const other of running) {
      // Lines in unrelated files have no order, so both halves of the overlap must be shown.
      const isOverlapping = other.place.files.precedes(other.place.first, next.place.last);
      if (isOverlapping && areRivals(other, next)) rivals.add(next).add(other);
    }
    running = [...running, next];
  }
  // Only rivals that are a majority of their voters can be a second cluster.
  const nodes = new Set([...rivals].flatMap(({ nodes }) => nodes));
  return [...rivals].filter(({ voters }) => 2 * voters.filter((id) => nodes.has(id)).length > voters.length);
}

/** Whether two recorders that run at the same time have the same node, or each begin a cluster without common voters. */
function areRivals(a: RecorderLogs, b: RecorderLogs): boolean {
  if (a.nodes.some((id) => b.nodes.includes(id))) return true;
  return beginsCluster(a) && beginsCluster(b) && !a.voters.some((id) => b.voters.includes(id));
}

function beginsCluster(recorder: RecorderLogs): boolean {
  return recorder.voters.includes(recorder.nodes[0]) && startsEmpty(recorder);
}

function startsEmpty({ logs: [{ starts }] }: RecorderLogs): boolean {
  return [...starts.values()].every(isEmpty);
}

/**
 * The recorders that begin a whole cluster in the run of an earlier one, after a test's line that began no run. That
 * test may have started its nodes only after the other test had ended.
 */
function lateClusters(
  recorders: readonly RecorderLogs[],
  marked: MarkedRuns,
  spans: TestSpans,
): readonly RecorderLogs[] {
  const spareLines = new Set(marked.spareLines);
  return recorders.filter((one, i) => {
    const { line, previous } = spans.at(one.place.first);
    const followsSpareLine = spareLines.has(line) || spareLines.has(previous?.line ?? 0);
    return followsSpareLine && i > 0 && recorders[i - 1].place.last > line && beginsCluster(one) &&
      one.voters.every((id) => one.nodes.includes(id));
  });
}

/** Whether its nodes receive messages only from each other. */
function isClosed({ logs, nodes }: RecorderLogs): boolean {
  return logs.every(({ events }) =>
    events.every((event) => {
      const sender = peerMessageOf(event)?.from;
      return sender === undefined || nodes.includes(sender);
    })
  );
}
