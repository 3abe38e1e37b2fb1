// Checks one section of a log whose nodes must be inferred: another implementation's, or a native one without a header.
//
// A section is the output of one test, or the whole log if it has no tests. It may hold several clusters, one after the
// other or at once. So its events are first put in causal order, then split in time into clusters, and each cluster
// into Raft groups. `checkGroup` applies the safety rules to each group.
import type { Gap } from "../../../checks/mod.ts";
import { many } from "../../../describe/describe.ts";
import { LazyList } from "../../../base/collections/lazy_list.ts";
import { FORMATS } from "../../events/format_traits.ts";
import { type Events, type LogEvent, messageOf } from "../../events/log_event.ts";
import { showsUnsentEntry } from "../formats/call_order.ts";
import { mergeConcatenated, mergeInterleaved } from "../join/foreign_merge.ts";
import type { FilledSection } from "../join/sections.ts";
import { isStart, splitDeployments, withOwnVoters } from "../../runs/groups.ts";
import { isUnitTest, splitRows } from "../../runs/unit_tests.ts";
import { splitGroups } from "../../runs/connected_groups.ts";
import { splitRuns } from "../../runs/split_runs.ts";
import type { CheckedGroup, ParsedLog } from "../../check/checked_log.ts";
import type { ReplayHooks } from "../../check/group_options.ts";
import { checkRaftGroup, type ForeignLog, type SectionContext } from "./section_group.ts";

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
  const context = {
    log,
    section,
    hooks,
    notes,
    gap: gapOf(log, section),
    driven,
    isUnit,
    isReordered: log.isReordered,
  };
  const isOneRun = log.format === "raftfold" || driven !== undefined;
  if (isOneRun) return checkRaftGroup(section.events, context);

  const events = log.isReordered ? section.events : inCausalOrder(section.events, log);
  const isMerged = events !== section.events;
  const merged = { ...context, isReordered: log.isReordered || isMerged };
  if (hasMixedTests(log, section)) return checkTracedSteps(merged);
  if (isMerged) notes.add(describeMerge(log));
  if (section.isUntitled && section.events.length > 0) notes.add(UNTITLED_TESTS);
  return checkClusters(withOwnVoters(splitClusters(events, merged)), merged);
}

/** A traced step has the states before and after it, so it can be checked without knowing its test. */
function checkTracedSteps(context: SectionContext): readonly CheckedGroup[] {
  if (context.log.hasTestOutput) context.notes.add(MIXED_TESTS);
  return checkRaftGroup(context.section.events.filter(({ happened }) => happened.kind === "step"), context);
}

function describeMerge({ isInterleaved }: ParsedLog): string {
  const order = isInterleaved ? "come from several processes" : "are grouped by node";
  return `The lines ${order}, so they were merged by cause and time.`;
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
  const { isUnit, log, notes, section } = context;
  const checked: CheckedGroup[] = [];
  // A doubt about the order also holds for the clusters that follow.
  let doubts: Events = LazyList.of([]);
  for (const [i, cluster] of clusters.entries()) {
    const events: Events = LazyList.concat([doubts, cluster]);
    doubts = events.filter(({ happened }) => happened.kind === "doubt");
    if (i > 0 && !isUnit && !section.isUntitled) notes.add(CREATED_AGAIN);
    const groups = splitGroups(events, FORMATS[log.format].isDefaultLog === true);
    if (!isUnit && groups.length > 1) notes.add(describeGroups(groups.length, context));
    for (const group of groups) checked.push(...checkRaftGroup(group, context));
  }
  return checked;
}

function describeGroups(count: number, { log, section: { test } }: SectionContext): string {
  // A default log rarely names a node's peers, so the parts may well be one cluster.
  const parts = FORMATS[log.format].isDefaultLog
    ? `${count} sets of nodes that no line connects`
    : many(count, "Raft group");
  return `${test === null ? "The log" : test.name} has ${parts}, each checked separately.`;
}
