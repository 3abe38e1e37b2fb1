// Checks one section of a log whose nodes must be inferred: another implementation's, or a native one without a header.
//
// A section is the output of one test, or the whole log if it has no tests. It may hold several clusters, one after the
// other or at once. So its events are first put in causal order, then split in time into clusters, and each cluster
// into Raft groups. `checkGroup` applies the safety rules to each group.
import type { NodeId } from "../../../../core/entry.ts";
import type { Gap } from "../../../checks/mod.ts";
import { many } from "../../../describe/describe.ts";
import { LazyList } from "../../../base/collections/lazy_list.ts";
import { RecordingError } from "../../../base/input/recording_error.ts";
import { nodesOf } from "../../events/event_nodes.ts";
import { FORMATS } from "../../events/format_traits.ts";
import { type Events, type LogEvent, messageOf } from "../../events/log_event.ts";
import { showsUnsentEntry, withOrderChecked } from "../formats/call_order.ts";
import type { DrivenRun } from "../test_output/driven_run.ts";
import { mergeConcatenated, mergeInterleaved } from "../join/foreign_merge.ts";
import type { FilledSection } from "../join/sections.ts";
import {
  isStart,
  isUnitTest,
  playedNodes,
  splitDeployments,
  splitGroups,
  splitRows,
  withOwnVoters,
} from "../../runs/groups.ts";
import { splitRuns } from "../../runs/split_runs.ts";
import { checkGroup, hasAnythingToCheck } from "../../check/check_group.ts";
import { type CheckedGroup, checkedGroupOf, type ParsedLog } from "../../check/checked_log.ts";
import { MAX_NODES, type ReplayHooks } from "../../check/group_options.ts";
import { STRAY_VOTERS, withoutStrayVoters, withoutUnclearVoters } from "../../check/voter_statements.ts";
import type { ForeignGroupOrigin, ForeignOrigin } from "../../check/log_origin.ts";

type ForeignLog = ParsedLog & { readonly origin: ForeignOrigin };

/** What the groups of one section share. */
interface SectionContext {
  readonly log: ForeignLog;
  readonly section: FilledSection;
  readonly hooks: ReplayHooks;
  readonly notes: Set<string>;
  readonly gap: Gap | null;
  readonly driven: DrivenRun | undefined;
  /** Whether a test may have built the nodes by hand and made up messages. */
  readonly isUnit: boolean;
  /** Whether the events are in another order than the lines. */
  readonly isReordered: boolean;
}

/** The names and titles of the 6.5840 tests in which a leader may send snapshots. */
const SNAPSHOT_TEST = /snapshot|[23]D\b/i;

const MIXED_TESTS =
  "The lines of several tests are mixed, so only their traced steps were checked. Run go test with -v -parallel 1.";

const UNTITLED_TESTS =
  "The test runner does not show where each test begins, so that was inferred, which can hide a bug. " +
  "Print the line `raftfold: test NAME` before each one.";

const CREATED_AGAIN = "The cluster is created again in this log. Each one is checked separately.";

/** Returns the result of each Raft group. Remarks on how the section was interpreted are added to `notes`. */
export function checkForeignSection(
  log: ForeignLog,
  section: FilledSection,
  hooks: ReplayHooks,
  notes: Set<string>,
): readonly CheckedGroup[] {
  const isUnit = log.hasTestOutput && isUnitTest(log.format, section.events);
  const driven = log.isReordered ? undefined : section.driven;
  const isOneRun = log.format === "raftfold" || driven !== undefined;
  const gap = gapOf(log, section);
  const events = log.isReordered || isOneRun ? section.events : inCausalOrder(section.events, log);
  const isRegrouped = events !== section.events;
  const context = { log, section, hooks, notes, gap, driven, isUnit, isReordered: log.isReordered || isRegrouped };
  if (isOneRun) return checkRaftGroup(events, context);
  if (hasMixedTests(log, section)) {
    if (log.hasTestOutput) notes.add(MIXED_TESTS);
    return checkRaftGroup(section.events.filter(({ happened }) => happened.kind === "step"), context);
  }
  if (isRegrouped) {
    const order = log.isInterleaved ? "come from several processes" : "are grouped by node";
    notes.add(`The lines ${order}, so they were merged by cause and time.`);
  }
  if (section.isUntitled && section.events.length > 0) notes.add(UNTITLED_TESTS);
  return checkClusters(withOwnVoters(splitClusters(events, context)), context);
}

/** Whether the events come from several tests, and nothing shows which one belongs to which. */
export function hasMixedTests({ format, hasTestOutput }: ParsedLog, { events, isMixed, test }: FilledSection): boolean {
  // Without -v, nothing marks where a Go test begins.
  const isUnmarked = test === null && hasTestOutput && isUnitTest(format, events) && splitRows(events).length > 1;
  return format !== "raftfold" && events.length > 0 && (isMixed || isUnmarked);
}

function gapOf(log: ParsedLog, { events, gap, test }: FilledSection): Gap | null {
  // A follower whose snapshot is not logged seems to acknowledge entries that it never received.
  const isSnapshotTest = FORMATS[log.format].hasWholeCalls === true && SNAPSHOT_TEST.test(test?.name ?? "");
  const lacksSnapshots = isSnapshotTest && !log.events.some(isSnapshot) && showsUnsentEntry(events);
  return log.gap ?? gap ?? (lacksSnapshots ? { kind: "noSnapshots" } : null);
}

function isSnapshot(event: LogEvent): boolean {
  return messageOf(event)?.type === "InstallSnapshot";
}

/** Merges the lines of several nodes or processes. Returns `events` itself if they keep their order. */
function inCausalOrder(events: Events, { isInterleaved }: ParsedLog): Events {
  return mergeConcatenated(events) ?? (isInterleaved ? mergeInterleaved(events) : null) ?? events;
}

/** Splits the events wherever their cluster is created again. */
function splitClusters(events: Events, { isUnit, section }: SectionContext): readonly Events[] {
  if (isUnit) return splitRows(events);
  const marksNothing = section.test === null && !section.events.some(isStart);
  return marksNothing ? splitRuns(events, { hasSeveralRuns: section.isUntitled }) : splitDeployments(events);
}

/** Checks consecutive clusters, each of which may consist of several Raft groups. */
function checkClusters(clusters: readonly Events[], context: SectionContext): readonly CheckedGroup[] {
  const { isUnit, log: { format }, notes, section: { isUntitled, test } } = context;
  const isDefaultLog = FORMATS[format].isDefaultLog === true;
  let doubts: Events = LazyList.of([]);
  return clusters.flatMap((cluster, i) => {
    // A doubt about the order also holds for the clusters that follow.
    const events = LazyList.concat([doubts, cluster]);
    doubts = events.filter(({ happened }) => happened.kind === "doubt");
    if (!isUnit && !isUntitled && i === 1) notes.add(CREATED_AGAIN);
    const groups = splitGroups(events, isDefaultLog);
    if (!isUnit && groups.length > 1) {
      // A default log rarely names a node's peers, so the parts may well be one cluster.
      const parts = isDefaultLog
        ? `${groups.length} sets of nodes that no line connects`
        : many(groups.length, "Raft group");
      notes.add(`${test === null ? "The log" : test.name} has ${parts}, each checked separately.`);
    }
    return groups.flatMap((group) => checkRaftGroup(group, context));
  });
}

/** Checks the events of one Raft group. Returns no group if they hold nothing to check. */
function checkRaftGroup(all: Events, context: SectionContext): readonly CheckedGroup[] {
  const { driven, gap, hooks, isReordered, isUnit, log } = context;
  const { numbered, test, unfolded } = context.section;
  const nodes = sortedNodesOf(all);
  const events = withUsableVoters(all, nodes, context);
  if (!hasAnythingToCheck(events, nodes)) return [];
  if (nodes.length > MAX_NODES) {
    const place = { file: log.name, at: 1, unit: "line" } as const;
    throw new RecordingError(place, `the log has more than ${MAX_NODES} nodes. Filter it to one Raft group`);
  }

  // The nodes whose messages a unit test makes up.
  const played = isUnit ? playedNodes(events) : new Set<NodeId>();
  // A unit test that passes expects the panic that it provokes.
  const checked = isUnit && test?.outcome === "passed"
    ? events.filter(({ happened }) => happened.kind !== "violation")
    : events;
  const hasCalls = FORMATS[log.format].hasWholeCalls === true;
  const origin: ForeignGroupOrigin = {
    kind: "foreign",
    exactTerms: log.origin.exactTerms || (!hasCalls && driven?.hasExactTerms === true),
    driven,
    allowsOutsiders: hasCalls && driven === undefined && test !== null && test.outcome !== "failed",
    played,
  };
  const options = { ...log, ...hooks, origin, gap, unfolded, numbered, isReordered };
  const result = checkGroup(hasCalls ? withOrderChecked(checked) : checked, options);
  return [checkedGroupOf(log, { test, events, nodes, played, isUnit, driven, result })];
}

/** Drops the statements of voters that belong to another group, or that are ambiguous. */
function withUsableVoters(all: Events, nodes: readonly NodeId[], { log, notes, section }: SectionContext): Events {
  const related = withoutStrayVoters(all, nodes, log);
  const events = withoutUnclearVoters(related, nodes, log, notes);
  const hadStrayVoters = related !== all;
  const isOutsideTests = section.test === null && log.tests.length > 0;
  if (hadStrayVoters && (nodes.length > 0 || isOutsideTests)) notes.add(STRAY_VOTERS);
  return events;
}

function sortedNodesOf(events: Events): readonly NodeId[] {
  const ids = new Set<NodeId>();
  for (const event of events) for (const id of nodesOf(event)) ids.add(id);
  return [...ids].sort((a, b) => a - b);
}
