// Prepares the events of one Raft group in a section of a foreign log, and passes them to `checkGroup`, which applies
// the safety rules. `foreign_section.ts` has divided the section into groups. The preparation drops the statements of
// voters that do not fit, and says what kind of test has produced the events.
import type { NodeId } from "../../../../core/entry.ts";
import type { Gap } from "../../../checks/mod.ts";
import { RecordingError } from "../../../base/input/recording_error.ts";
import { nodesOf } from "../../events/event_nodes.ts";
import { FORMATS } from "../../events/format_traits.ts";
import type { Events } from "../../events/log_event.ts";
import { withOrderChecked } from "../formats/call_order.ts";
import type { DrivenRun } from "../test_output/driven_run.ts";
import type { FilledSection } from "../join/sections.ts";
import { playedNodes } from "../../runs/unit_tests.ts";
import { checkGroup, hasAnythingToCheck } from "../../check/check_group.ts";
import { type CheckedGroup, checkedGroupOf, type ParsedLog } from "../../check/checked_log.ts";
import { MAX_NODES, type ReplayHooks } from "../../check/group_options.ts";
import { STRAY_VOTERS, withoutStrayVoters, withoutUnclearVoters } from "../../check/voter_statements.ts";
import type { ForeignGroupOrigin, ForeignOrigin } from "../../check/log_origin.ts";

export type ForeignLog = ParsedLog & { readonly origin: ForeignOrigin };

/** What the groups of one section share. */
export interface SectionContext {
  readonly log: ForeignLog;
  readonly section: FilledSection;
  readonly hooks: ReplayHooks;
  readonly notes: Set<string>;
  /** Why the section may lack messages, if it may. */
  readonly gap: Gap | null;
  /** Set if `raftfold fuzz` has written the section. */
  readonly driven: DrivenRun | undefined;
  /** Whether a test may have built the nodes by hand and made up messages. */
  readonly isUnit: boolean;
  /** Whether the events are in another order than the lines. */
  readonly isReordered: boolean;
}

/** Checks the events of one Raft group. Returns no group if they hold nothing to check. */
export function checkRaftGroup(all: Events, context: SectionContext): readonly CheckedGroup[] {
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
  const origin = originOf(context, played);
  const options = { ...log, ...hooks, origin, gap, unfolded, numbered, isReordered };
  const result = checkGroup(hasCalls ? withOrderChecked(checked) : checked, options);
  return [checkedGroupOf(log, { test, events, nodes, played, isUnit, driven, result })];
}

function originOf({ driven, log, section: { test } }: SectionContext, played: ReadonlySet<NodeId>): ForeignGroupOrigin {
  const hasCalls = FORMATS[log.format].hasWholeCalls === true;
  // A test that has not failed may have called a handler in the name of a node that does not exist.
  const isPassingTest = driven === undefined && test !== null && test.outcome !== "failed";
  return {
    kind: "foreign",
    exactTerms: log.origin.exactTerms || (!hasCalls && driven?.hasExactTerms === true),
    driven,
    allowsOutsiders: hasCalls && isPassingTest,
    played,
  };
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
