/**
 * Turns the events of a log into its report: splits them into tests and groups, checks each group, and picks what to
 * show for each failed test.
 *
 * @module
 */
import type { NodeId } from "../../../core/entry.ts";
import type { Node } from "../../../core/node.ts";
import { findHints } from "../hints/find_hints.ts";
import { RecordingError } from "../recording/record.ts";
import type { Deviation } from "../safety/figure_2.ts";
import { countUpTo } from "../timeline/binary_search.ts";
import { describeMessage, many } from "../timeline/describe.ts";
import { pushTo } from "../timeline/push_to.ts";
import { checkGroup, type GroupOptions, type GroupResult, MAX_NODES, type ReplayHooks } from "./check_group.ts";
import type { GoTest, Section } from "./go_tests.ts";
import { isUnitTest, nodesOf, playedNodes, splitDeployments, splitGroups, splitRows } from "./groups.ts";
import type { Hint, LogEvent, LogGroup, NodeNames } from "./log_event.ts";
import { mergeConcatenated } from "./merge.ts";

/** A file, or several merged ones, after parsing. */
export interface ParsedLog extends Pick<GroupOptions, "describeLine" | "exactTerms" | "format" | "gap" | "native"> {
  readonly name: string;
  readonly events: readonly LogEvent[];
  readonly tests: readonly GoTest[];
  /** Whether `go test` wrote the log, even if it names no test. */
  readonly hasTestOutput: boolean;
  readonly sections: readonly Section[];
  readonly names: NodeNames;
  /** Whether the events of several files are already merged. */
  readonly isMerged: boolean;
}

/**
 * A group and the result of checking it.
 *
 * @internal
 */
export interface CheckedGroup extends LogGroup {
  readonly test: GoTest | null;
  /** Whether the test may have built the nodes by hand and made up messages. */
  readonly isUnit: boolean;
  readonly result: GroupResult;
}

export interface CheckedLog {
  readonly groups: readonly CheckedGroup[];
  readonly hints: readonly (Hint & { readonly test: GoTest | null })[];
  readonly notes: readonly string[];
  /** The reducer's states after the last line. */
  readonly nodes: ReadonlyMap<NodeId, Node>;
}

/** The number of hints kept for each test, or for each group of a log without tests. */
const MAX_HINTS = 5;

/** The number of groups of a failed test that are searched for hints, starting with the latest. */
const MAX_ROWS = 10;

/** Servers show these problems for no good reason, even in a test that passes. */
const ALWAYS_SHOWN: readonly string[] = ["campaigns-despite-heartbeats", "lost-data"];

export function checkEvents(log: ParsedLog, hooks: ReplayHooks): CheckedLog {
  const notes = new Set<string>();
  const groups = log.sections.flatMap((section, i) =>
    checkSection(log, section, eventsOfSection(log, i), hooks, notes)
  );
  const nodes = new Map(groups.flatMap(({ result }) => [...result.nodes]));
  return { groups, hints: hintsOf(groups), notes: [...notes, ...groups.flatMap(({ result }) => result.notes)], nodes };
}

function eventsOfSection({ events, sections }: ParsedLog, i: number): readonly LogEvent[] {
  if (sections.length === 1) return events;
  const before = (line: number): number => countUpTo(events.length, (at) => events[at].line, line);
  return events.slice(before(sections[i].line), before(sections[i + 1]?.line ?? Infinity));
}

function checkSection(
  log: ParsedLog,
  { isMixed, test }: Section,
  logged: readonly LogEvent[],
  hooks: ReplayHooks,
  notes: Set<string>,
): readonly CheckedGroup[] {
  const { format, names: { nameOf } } = log;
  const isUnit = log.hasTestOutput && isUnitTest(format, logged);
  const check = (events: readonly LogEvent[]): readonly CheckedGroup[] => {
    const nodes = [...new Set(events.flatMap(nodesOf))].sort((a, b) => a - b);
    if (nodes.length === 0) return [];
    if (log.native === null && nodes.length > MAX_NODES) {
      const place = { file: log.name, at: 1, unit: "line" } as const;
      throw new RecordingError(place, `the log has more than ${MAX_NODES} nodes. Filter it to one Raft group`);
    }
    const played = isUnit ? playedNodes(events) : new Set<NodeId>();
    const result = checkGroup(events, { ...log, ...hooks, played });
    return [{ format, test, events, nodes, played, gap: result.gap, nameOf, isUnit, result }];
  };
  if (format === "raftfold") return check(logged);
  if (isMixed && logged.length > 0) {
    notes.add(
      "The lines of several tests are mixed, so only their traced steps were checked. Run go test with -v -parallel 1.",
    );
    return check(logged.filter(({ happened }) => "step" in happened));
  }
  const merged = log.isMerged ? null : mergeConcatenated(logged);
  if (merged !== null) notes.add("The lines are grouped by node, so they were merged by cause and time.");
  return (isUnit ? splitRows : splitDeployments)(merged ?? logged).flatMap((row, i) => {
    if (!isUnit && i === 1) notes.add("The cluster is created again in this log. Each one is checked separately.");
    const groups = splitGroups(row);
    if (!isUnit && groups.length > 1) {
      const where = test === null ? "The log" : test.name;
      notes.add(`${where} has ${many(groups.length, "Raft group")}, each checked separately.`);
    }
    return groups.flatMap(check);
  });
}

/** A test that passes needs little explanation, because its partitions and timeouts are intended. */
function hintsOf(groups: readonly CheckedGroup[]): CheckedLog["hints"] {
  const harmless = new Set<string>();
  const suspects = new Map<GoTest | CheckedGroup, CheckedGroup[]>();
  for (const group of groups) {
    const { result, test } = group;
    if (test === null || hasFailed(test)) pushTo(suspects, test ?? group, group);
    else for (const { kind } of result.deviations) harmless.add(kind);
  }
  const despitePassing = groups.filter(({ isUnit, test }) => test?.outcome === "passed" && !isUnit).flatMap((group) =>
    findHints(group).filter(({ kind }) => ALWAYS_SHOWN.includes(kind)).map((hint) => ({ ...hint, test: group.test }))
  );
  const explanations = [...suspects.values()].flatMap((all) => {
    const [{ test }] = all;
    // In a table-driven test, the row that failed ends just before the first assertion.
    const failure = test?.assertions.at(0)?.line ?? Infinity;
    const rows = all.filter(({ events }) => events[0].line < failure).reverse();
    const deviations = rows.flatMap(({ result }) => result.deviations).filter(({ line }) => line < failure);
    const isAdjacent = ({ line }: Deviation): boolean => failure - line <= ADJACENT_LINES;
    const explain = (deviation: Deviation): Hint => hintOf(deviation, harmless.has(deviation.kind));
    // A solution that passes other tests with a deviation may have it by design, so such a one comes late.
    const hints = [
      ...deviations.filter((one) => isAdjacent(one) && !harmless.has(one.kind)).map(explain),
      ...deviations.filter((one) => !harmless.has(one.kind) && one.kind !== "vote-cleared").map(explain),
      ...deviations.filter(isAdjacent).map(explain),
      ...rows.slice(0, MAX_ROWS).flatMap(findHints),
      ...deviations.filter(({ kind }) => kind !== "vote-cleared").map(explain),
      ...lastStepHint(rows.at(0), failure),
    ];
    const distinct = hints.filter(({ kind }, i) => hints.findIndex((other) => other.kind === kind) === i);
    return distinct.slice(0, MAX_HINTS).map((hint) => ({ ...hint, test }));
  });
  return [...explanations, ...despitePassing];
}

export function hasFailed({ outcome }: Pick<GoTest, "outcome">): boolean {
  return outcome === "failed" || outcome === "unfinished";
}

/** A test that checks one step reports it within the lines of that step's messages. */
const ADJACENT_LINES = 8;

function hintOf({ cause, input, kind, line, message, reducer }: Deviation, isHarmless: boolean): Hint {
  const note = reducer === undefined ? "the result" : `the reply. With the reducer: ${reducer}`;
  const caveat = isHarmless ? " Tests that pass show this too." : "";
  return { kind, message, evidence: [input, { line, note }], cause: cause + caveat };
}

/** Where the steps show nothing wrong, the last one at least says where to look. */
function lastStepHint(row: CheckedGroup | undefined, failure: number): readonly Hint[] {
  const last = row?.events.findLast(({ happened, line }) => "step" in happened && line < failure)?.happened;
  if (last === undefined || !("step" in last)) return [];
  const { afterLine, line, message, node } = last.step;
  return [{
    kind: "last-step",
    message: `the last step before the failure gives node ${node} ${describeMessage(message)}`,
    evidence: [{ line, note: `the state of node ${node}, and its input` }, { line: afterLine, note: "the result" }],
    cause: "The trace does not cover the code outside Step, such as tick, Ready and the storage.",
  }];
}
