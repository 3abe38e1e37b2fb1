// Turns the events of a log into its report: splits them into tests and groups, checks each group, and picks what to
// show for each failed test.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Node } from "../../../../core/node.ts";
import { groupBy } from "../../../runtime/group_by.ts";
import { findHints } from "./hints/find_hints.ts";
import { RecordingError } from "../../recording/record.ts";
import type { Deviation, DeviationKind } from "../../checks/safety/figure_2.ts";
import { LazyList } from "../../common/lazy_list.ts";
import { many } from "../../common/describe.ts";
import { checkGroup } from "./check_group.ts";
import { type GroupOptions, type GroupResult, MAX_NODES, type ReplayHooks, withStatements } from "./group_options.ts";
import type { DrivenRun } from "../formats/test_output/driven_run.ts";
import { FORMATS } from "../events/format_traits.ts";
import { showsUnsentEntry, withOrderChecked } from "../formats/foreign/call_order.ts";
import { isHandlerHint } from "./hints/kinds.ts";
import type { FilledSection } from "../join/sections.ts";
import type { LoggedTest } from "../formats/test_output/test_reader.ts";
import {
  isStart,
  isUnitTest,
  playedNodes,
  splitDeployments,
  splitGroups,
  splitRows,
  withOwnVoters,
} from "../runs/groups.ts";
import { nodesOf } from "../events/event_nodes.ts";
import {
  type Events,
  type Hint,
  type LogEvent,
  type LogGroup,
  messageOf,
  type NodeNames,
  peerMessageOf,
} from "../events/log_event.ts";
import { mergeConcatenated, mergeInterleaved } from "../join/foreign_merge.ts";
import { splitRuns } from "../runs/split_runs.ts";
import { mayBeVoter } from "../events/statements.ts";

/** A file, or several merged ones, after parsing. */
export interface ParsedLog extends
  Pick<
    GroupOptions,
    "describeLine" | "exactTerms" | "format" | "gap" | "hasLostNumbers" | "indexOffset" | "names" | "native"
  > {
  readonly name: string;
  readonly events: Events;
  readonly tests: readonly LoggedTest[];
  /** Whether `go test` wrote the log, even if it names no test. */
  readonly hasTestOutput: boolean;
  readonly isGo: boolean;
  readonly sections: readonly FilledSection[];
  /** The errors that the program reports outside of any test, or once for all tests. */
  readonly causes: readonly Hint[];
  readonly isCommitAmbiguous: boolean;
  /** Whether the events of several files or processes are already in one order, which is not that of the lines. */
  readonly isReordered: boolean;
  /** Whether a collector has put the messages of several processes into one file, in an order of its own. */
  readonly isInterleaved: boolean;
}

/**
 * A group and the result of checking it.
 *
 * @ignore
 */
export interface CheckedGroup extends LogGroup {
  readonly test: LoggedTest | null;
  readonly driven: DrivenRun | undefined;
  readonly result: GroupResult;
}

/**
 * What the lines of a log show, for `explain` and the viewer.
 *
 * @ignore
 */
export interface LogStory extends LogLines {
  readonly groups: readonly CheckedGroup[];
  readonly names: NodeNames;
  readonly joining: Joining;
  /** Says where the saved files have lost lines. */
  readonly losses: readonly string[];
}

/**
 * How the files of a report relate to the others that were read with them.
 *
 * @ignore
 */
export interface Joining {
  readonly files: readonly string[];
  /** Whether they are several files of `recordLog`, checked as one run. */
  readonly isJoined: boolean;
  /** Whether they lack the log of a voter, or the start of the cluster, and another of the given files may have it. */
  readonly isIncomplete: boolean;
}

/**
 * Where the lines of events are.
 *
 * @ignore
 */
export interface LogLines {
  /** The file and the line within it. */
  readonly locate: (line: number) => { readonly file: string; readonly line: number };
  /** `line 12`, or `node1.log:12` if files were merged. `word` replaces "line", as at the start of a sentence. */
  readonly describeLine: (line: number, word?: string) => string;
  /**
   * Whether the logs that several processes wrote with `recordLog` were joined, even within one file. The lines of events
   * then count the steps of the whole run.
   */
  readonly isJoined: boolean;
  /** Whether they were joined or rotated, so that only `locate` gives the line of an event. */
  readonly isRenumbered: boolean;
}

export interface CheckedLog {
  readonly groups: readonly CheckedGroup[];
  readonly hints: readonly (Hint & { readonly test: LoggedTest | null })[];
  readonly notes: readonly string[];
  /** Whether some messages were not checked at all, because they come from several tests at once. */
  readonly hasMixedTests: boolean;
  /** The reducer's states after the last line. */
  readonly nodes: ReadonlyMap<NodeId, Node>;
}

/** The number of hints kept for each test, or for each group of a log without tests. */
const MAX_HINTS = 5;

/** The number of groups of a failed test that are searched for hints, starting with the latest. */
const MAX_ROWS = 10;

/** Servers show these problems for no good reason, even in a test that passes. */
const ALWAYS_SHOWN: readonly string[] = ["campaigns-despite-heartbeats", "lost-data"];

/** These describe what a host's mistake has led to, and blame no code of the reducer. */
const SHOWN_TO_HOSTS: readonly string[] = ["split-votes", "no-quorum", "lost-data"];

/** No working solution has these deviations by design, so they count even if tests pass with them. */
const TELLING: readonly DeviationKind[] = [
  "majority-ignored",
  "no-entry-of-term",
  "vote-refused",
  "match-rejected",
  "leader-not-accepted",
  "wrong-append",
];

/** The test in `docs/guides/tinykv.md` that asserts nothing and leaves all checking to replay. */
const PROBE = /^TestProbe\//;

/** The names and titles of the 6.5840 tests in which a leader may send snapshots. */
const SNAPSHOT_TEST = /snapshot|[23]D\b/i;

/** A node that is being removed may ignore a few heartbeats. */
const MIN_TIMER_DEVIATIONS = 50;

const STRAY_VOTERS = "A line `raftfold: voters` was ignored, because no message of its test involves those nodes. " +
  "Print it within each test, with the names that the messages use.";

export function checkEvents(log: ParsedLog, hooks: ReplayHooks): CheckedLog {
  const notes = new Set<string>();
  const selected = new Set<LoggedTest | null>(hooks.test === undefined ? [null, ...log.tests] : log.tests);
  const sections = log.sections.filter(({ test }) => selected.has(test));
  const groups = sections.flatMap((section) => checkSection(log, section, hooks, notes));
  const nodes = new Map(groups.flatMap(({ result }) => [...result.nodes]));
  return {
    groups,
    hints: [
      ...withReportedCauses(hintsOf(groups, log.tests), log),
      ...groups.flatMap(({ result, test }) => result.hints.map((hint) => ({ ...hint, test }))),
    ],
    hasMixedTests: sections.some((section) => isMixed(log, section)),
    notes: [...new Set([...notes, ...groups.flatMap(({ result }) => result.notes)])],
    nodes,
  };
}

/** Whether the events come from several tests, and nothing shows which one belongs to which. */
function isMixed({ format, hasTestOutput }: ParsedLog, { events, isMixed, test }: FilledSection): boolean {
  // Without -v, nothing marks where a Go test begins.
  const isUnmarked = test === null && hasTestOutput && isUnitTest(format, events) && splitRows(events).length > 1;
  return format !== "raftfold" && events.length > 0 && (isMixed || isUnmarked);
}

/** What the program says about its failure replaces what the messages only suggest. */
function withReportedCauses(hints: CheckedLog["hints"], { causes, isGo, tests }: ParsedLog): CheckedLog["hints"] {
  const failed = tests.filter(hasFailed);
  const isShared = isGo && failed.length > 0;
  const own = failed.flatMap((test) => [...isShared ? causes : [], ...test.causes].map((hint) => ({ ...hint, test })));
  const explained = new Set<LoggedTest | null>(own.map(({ test }) => test));
  const others = hints.filter((hint) => !explained.has(hint.test) || isHandlerHint(hint));
  return [...isShared ? [] : causes.map((hint) => ({ ...hint, test: null })), ...own, ...others];
}

function checkSection(
  log: ParsedLog,
  section: FilledSection,
  hooks: ReplayHooks,
  notes: Set<string>,
): readonly CheckedGroup[] {
  const [{ format, isCommitAmbiguous, names: { nameOf } }, { events: logged, isUntitled, test }] = [log, section];
  const isUnit = log.hasTestOutput && isUnitTest(format, logged);
  const hasCalls = FORMATS[format].hasWholeCalls === true;
  // A follower whose snapshot is not logged seems to acknowledge entries that it never received.
  const lacksSnapshots = hasCalls && SNAPSHOT_TEST.test(test?.name ?? "") &&
    !log.events.some((event) => messageOf(event)?.type === "InstallSnapshot") && showsUnsentEntry(logged);
  const gap = log.gap ?? section.gap ?? (lacksSnapshots ? { kind: "noSnapshots" } as const : null);
  const driven = log.isReordered ? undefined : section.driven;
  const isOneRun = format === "raftfold" || driven !== undefined;
  const merged = log.isReordered || isOneRun
    ? null
    : mergeConcatenated(logged) ?? (log.isInterleaved ? mergeInterleaved(logged) : null);
  const isRegrouped = merged !== null && merged !== logged;
  const check = (all: Events): readonly CheckedGroup[] => {
    const ids = new Set<NodeId>(log.native?.nodes);
    for (const event of log.native === null ? all : []) for (const id of nodesOf(event)) ids.add(id);
    const nodes = [...ids].sort((a, b) => a - b);
    const isStray = ({ happened }: LogEvent): boolean =>
      "voters" in happened && !happened.voters.some((id) => ids.has(id));
    const related = withStatements(all, log).some(isStray) ? all.filter((event) => !isStray(event)) : all;
    const events = withoutUnclearVoters(related, nodes, log, notes);
    if (related !== all && (nodes.length > 0 || (test === null && log.tests.length > 0))) notes.add(STRAY_VOTERS);
    if (nodes.length === 0 && !events.some(({ happened }) => "applied" in happened)) return [];
    if (log.native === null && nodes.length > MAX_NODES) {
      const place = { file: log.name, at: 1, unit: "line" } as const;
      throw new RecordingError(place, `the log has more than ${MAX_NODES} nodes. Filter it to one Raft group`);
    }
    const played = isUnit ? playedNodes(events) : new Set<NodeId>();
    // A unit test that passes expects the panic that it provokes.
    const checked = isUnit && test?.outcome === "passed"
      ? events.filter(({ happened }) => !("violation" in happened))
      : events;
    const result = checkGroup(hasCalls ? withOrderChecked(checked) : checked, {
      ...log,
      ...hooks,
      gap,
      driven,
      unfolded: section.unfolded,
      numbered: section.numbered,
      exactTerms: log.exactTerms || (!hasCalls && driven?.hasExactTerms === true),
      allowsOutsiders: hasCalls && driven === undefined && test !== null && test.outcome !== "failed",
      played,
      isReordered: log.isReordered || isRegrouped,
    });
    const { voters } = result;
    return [{
      format,
      test,
      events,
      nodes,
      voters,
      played,
      gap: result.gap,
      nameOf,
      isCommitAmbiguous,
      facts: driven?.facts,
      isUnit,
      driven,
      result,
    }];
  };
  if (isOneRun) return check(logged);
  if (isMixed(log, section)) {
    if (log.hasTestOutput) {
      notes.add(
        "The lines of several tests are mixed, so only their traced steps were checked. Run go test with -v -parallel 1.",
      );
    }
    return check(logged.filter(({ happened }) => "step" in happened));
  }
  if (isRegrouped) {
    const order = log.isInterleaved ? "come from several processes" : "are grouped by node";
    notes.add(`The lines ${order}, so they were merged by cause and time.`);
  }
  if (isUntitled && logged.length > 0) {
    notes.add(
      "The test runner does not show where each test begins, so that was inferred, which can hide a bug. " +
        "Print the line `raftfold: test NAME` before each one.",
    );
  }
  const split = (events: Events): readonly Events[] =>
    isUnit
      ? splitRows(events)
      : test === null && !logged.some(isStart)
      ? splitRuns(events, isUntitled)
      : splitDeployments(events);
  let doubts: Events = LazyList.of([]);
  return withOwnVoters(split(merged ?? logged)).flatMap((own, i) => {
    // A doubt about the order also holds for the clusters that follow.
    const row = LazyList.concat([doubts, own]);
    doubts = row.filter(({ happened }) => "doubt" in happened);
    if (!isUnit && !isUntitled && i === 1) {
      notes.add("The cluster is created again in this log. Each one is checked separately.");
    }
    const groups = splitGroups(row, FORMATS[format].isDefaultLog === true);
    if (!isUnit && groups.length > 1) {
      const where = test === null ? "The log" : test.name;
      // A default log rarely names a node's peers, so the parts may well be one cluster.
      const parts = FORMATS[format].isDefaultLog
        ? `${groups.length} sets of nodes that no line connects`
        : many(groups.length, "Raft group");
      notes.add(`${where} has ${parts}, each checked separately.`);
    }
    return groups.flatMap(check);
  });
}

/** Removes the lists of voters in which some word may not be a node, and notes the first. */
function withoutUnclearVoters(
  events: Events,
  nodes: readonly NodeId[],
  { describeLine, names: { nameOf }, native }: ParsedLog,
  notes: Set<string>,
): Events {
  if (native !== null) return events;
  const known = nodes.map(nameOf);
  const unclearWord = ({ happened }: LogEvent): string | undefined =>
    "voters" in happened ? happened.voters.map(nameOf).find((name) => !mayBeVoter(name, known)) : undefined;
  const first = events.find((event) => unclearWord(event) !== undefined);
  if (first === undefined) return events;
  notes.add(
    `Ignored the voters on ${describeLine(first.line)}, because \`${unclearWord(first)}\` does not look like ` +
      "a node of the messages. Write `raftfold: voters NODE NODE…`, with no other word.",
  );
  return events.filter((event) => unclearWord(event) === undefined);
}

/** A test that passes needs little explanation, because its partitions and timeouts are intended. */
function hintsOf(groups: readonly CheckedGroup[], tests: readonly LoggedTest[]): CheckedLog["hints"] {
  const passed = groups.filter(({ test }) => test !== null && !hasFailed(test));
  const tolerated = new Map(passed.flatMap(({ result }) => result.deviations).reverse().map((one) => [one.kind, one]));
  const suspects = groupBy(
    groups.filter(({ test }) => test === null || hasFailed(test)),
    (group) => group.test ?? group,
  );
  const despitePassing = passed.filter(({ isUnit }) => !isUnit).flatMap((group) => {
    const timers = group.result.deviations.filter(({ kind }) => kind === "timer-not-reset");
    const hints = [
      ...timers.length >= MIN_TIMER_DEVIATIONS ? [hintOf(timers[0], "")] : [],
      ...findHints(group).filter((hint) => ALWAYS_SHOWN.includes(hint.kind) || isHandlerHint(hint)),
    ];
    return hints.map((hint) => ({ ...hint, test: group.test }));
  });
  // A probe's last step is the one that it tests.
  const probed = passed.filter(({ test }) => PROBE.test(test?.name ?? "")).flatMap(({ events, result, test }) => {
    const last = events.findLast(({ happened }) => "message" in happened)?.line;
    return result.deviations.filter(({ input }) => input.line === last).map((one) => ({ ...hintOf(one, ""), test }));
  });
  const explanations = [...suspects.values()].flatMap((rows) => {
    // What follows from a host's mistake would suggest a bug in the reducer.
    const { hostHints } = rows[0].result;
    const hints = explainFailure(rows, tolerated).filter(({ kind }) =>
      hostHints.length === 0 || SHOWN_TO_HOSTS.includes(kind)
    );
    const distinct = hints.filter(({ kind }, i) => hints.findIndex((other) => other.kind === kind) === i);
    return [...hostHints, ...distinct].slice(0, MAX_HINTS).map((hint) => ({ ...hint, test: rows[0].test }));
  });
  // A test can fail before its first step, in a helper that inspects a node.
  const stepped = new Set(groups.map(({ test }) => test));
  const withoutSteps = tests.filter((test) => hasFailed(test) && !stepped.has(test))
    .flatMap((test) => hintsFromPassingTests(tolerated).map((hint) => ({ ...hint, test })));
  return [...explanations, ...withoutSteps, ...probed, ...despitePassing];
}

/** The hints for the groups of one test, most likely first. `tolerated` has the deviations of the passing tests. */
function explainFailure(all: readonly CheckedGroup[], tolerated: ReadonlyMap<string, Deviation>): readonly Hint[] {
  // In a table-driven test, the row that failed ends just before the first assertion.
  const [{ test }] = all;
  const failure = test?.assertions.at(0)?.line ?? (test?.outcome === "failed" ? Number.MAX_SAFE_INTEGER : Infinity);
  const rows = all.filter(({ events }) => events.get(0).line < failure).reverse();
  const deviations = rows.flatMap(({ result }) => result.deviations).filter(({ line }) => line < failure);
  const isAdjacent = ({ line }: Deviation): boolean => failure - line <= ADJACENT_LINES;
  const isTelling = ({ kind }: Deviation): boolean =>
    TELLING.includes(kind) || (!tolerated.has(kind) && kind !== "vote-cleared");
  const explain = (one: Deviation): Hint =>
    hintOf(one, tolerated.has(one.kind) ? " Tests that pass show this too." : "");
  // Peers that a test plays answer only when it suits the test.
  const clusters = rows.filter(({ events, isUnit }) =>
    !isUnit || new Set(events.map(peerMessageOf).filter((one) => one !== null).map(({ to }) => to)).size > 1
  );
  const searched = clusters.slice(0, MAX_ROWS).filter(({ result }) => !result.hasLostSteps).flatMap(findHints);
  // Nothing says that this run went wrong, and healthy runs have most of the deviations.
  if (failure === Infinity) {
    return [...deviations.filter(({ kind }) => TELLING.includes(kind)).map(explain), ...searched];
  }
  return [
    ...applyErrorHint(rows.at(0)),
    ...deviations.filter((one) => isTelling(one) && isAdjacent(one)).map(explain),
    ...deviations.filter(isTelling).map(explain),
    ...deviations.filter(isAdjacent).map(explain),
    ...searched,
    ...deviations.filter(({ kind }) => kind !== "vote-cleared").map(explain),
    ...hintsFromPassingTests(tolerated),
    ...lastStepHint(rows.at(0), failure),
  ];
}

function hintsFromPassingTests(tolerated: ReadonlyMap<string, Deviation>): readonly Hint[] {
  return TELLING.flatMap((kind) => tolerated.get(kind) ?? []).map((one) =>
    hintOf(one, " This step is from another test, which passes.")
  );
}

export function hasFailed({ outcome }: Pick<LoggedTest, "outcome">): boolean {
  return outcome === "failed" || outcome === "unfinished";
}

/** A test that checks one step reports it within the lines of that step's messages. */
const ADJACENT_LINES = 8;

function hintOf({ cause, input, kind, line, message, reducer }: Deviation, caveat: string): Hint {
  const note = reducer === undefined ? "the result" : `the reply. With the reducer: ${reducer}`;
  return { kind, message, evidence: [input, { line, note }], cause: cause + caveat };
}

/** The 6.5840 tester names the server that applied the wrong entry. That server's last request usually caused it. */
function applyErrorHint(row: CheckedGroup | undefined): readonly Hint[] {
  const { line: failure = 0, text = "" } = row?.test?.assertions.at(0) ?? {};
  const server = /apply error: .{0,99}?server[= ](\d+)/.exec(text)?.[1];
  const events = row?.events.filter(({ line }) => line < failure) ?? LazyList.of([]);
  const at = events.findLastIndex((event) => row?.nameOf(event.node) === server && peerMessageOf(event) !== null);
  const [request, reply] = [at, at + 1].map((i) => at < 0 ? null : events.map(peerMessageOf).at(i));
  if (request?.type !== "Append" && request?.type !== "InstallSnapshot") return [];
  const verb = reply?.type === "AppendResponse" && O.isSome(reply.hint) ? "rejects" : "gets";
  const [what, cause] = request.type === "Append"
    ? [
      `an append that carries commit index ${request.commit}`,
      "A follower may raise its commit index only after it accepts an append, and only up to that append's last entry. Entries must be applied in order, by one goroutine.",
    ]
    : [
      `a snapshot at index ${request.snapshot.index}`,
      "A snapshot must be applied in order with the entries, and must raise lastApplied and the commit index.",
    ];
  const message = `just before the apply error, node ${request.to} ${verb} ${what}`;
  return [{ kind: "apply-error", message, evidence: [{ line: events.get(at).line, note: "its last request" }], cause }];
}

/** Where the steps show nothing wrong, the last one at least says where to look. */
function lastStepHint(row: CheckedGroup | undefined, failure: number): readonly Hint[] {
  const last = row?.events.findLast(({ happened, line }) => "step" in happened && line < failure)?.happened;
  if (last === undefined || !("step" in last)) return [];
  const { afterLine, line, message, node } = last.step;
  return [{
    kind: "last-step",
    message: `the last step before the failure is node ${node}'s ${message.type}`,
    evidence: [{ line, note: `the state of node ${node}, and its input` }, { line: afterLine, note: "the result" }],
    cause: "The trace does not cover the code outside Step, such as tick, Ready and the storage.",
  }];
}
