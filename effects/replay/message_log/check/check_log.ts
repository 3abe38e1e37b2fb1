// Checks each section of a log, which is a test or a run, and collects the results.
import type { NodeId } from "../../../../core/entry.ts";
import { RecordingError } from "../../recording/record.ts";
import { LazyList } from "../../common/lazy_list.ts";
import { many } from "../../common/describe.ts";
import { checkGroup } from "./check_group.ts";
import { MAX_NODES, type ReplayHooks, withStatements } from "./group_options.ts";
import { FORMATS } from "../events/format_traits.ts";
import { showsUnsentEntry, withOrderChecked } from "../formats/foreign/call_order.ts";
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
import { type Events, type LogEvent, messageOf } from "../events/log_event.ts";
import { mergeConcatenated, mergeInterleaved } from "../join/foreign_merge.ts";
import { splitRuns } from "../runs/split_runs.ts";
import { mayBeVoter } from "../events/statements.ts";
import type { CheckedGroup, CheckedLog, ParsedLog } from "./checked_log.ts";
import { hintsOf, withReportedCauses } from "./rank_hints.ts";

/** The names and titles of the 6.5840 tests in which a leader may send snapshots. */
const SNAPSHOT_TEST = /snapshot|[23]D\b/i;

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
