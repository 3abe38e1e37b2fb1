// The entry point of the check stage. A parsed log consists of sections, each of which is one test or one run. Every
// section is split into Raft groups, which `checkGroup` checks. This file collects their results, and adds the hints
// that compare several groups.
import type { NodeId } from "../../../core/entry.ts";
import { endsReplay } from "../events/log_event.ts";
import type { LoggedTest } from "../foreign/test_output/test_list.ts";
import type { FilledSection } from "../foreign/join/sections.ts";
import { checkGroup, hasAnythingToCheck } from "./check_group.ts";
import { type CheckedGroup, checkedGroupOf, type CheckedLog, type ParsedLog } from "./checked_log.ts";
import { checkForeignSection, hasMixedTests } from "../foreign/check/foreign_section.ts";
import type { ReplayHooks } from "./group_options.ts";
import { hintsOf, withReportedCauses } from "./rank_hints.ts";
import { STRAY_VOTERS, withoutStrayVoters } from "./voter_statements.ts";
import type { NativeOrigin } from "./log_origin.ts";

export function checkEvents(log: ParsedLog, hooks: ReplayHooks): CheckedLog {
  const notes = new Set<string>();
  const selected = new Set<LoggedTest | null>(hooks.test === undefined ? [null, ...log.tests] : log.tests);
  const sections = log.sections.filter(({ test }) => selected.has(test));
  const { origin } = log;
  const groups = sections.flatMap((section) =>
    origin.kind === "foreign"
      ? checkForeignSection({ ...log, origin }, section, hooks, notes)
      : checkNativeSection({ ...log, origin }, section, hooks, notes)
  );
  const nodes = new Map(groups.flatMap(({ result }) => [...result.nodes]));
  return {
    groups,
    hints: [
      ...withReportedCauses(hintsOf(groups, log.tests), log),
      ...groups.flatMap(({ result, test }) => result.hints.map((hint) => ({ ...hint, test }))),
    ],
    hasMixedTests: sections.some((section) => hasMixedTests(log, section)),
    notes: [...new Set([...notes, ...groups.flatMap(({ result }) => result.notes)])],
    nodes,
  };
}

/** A native log has no tests, and its headers name its nodes, so each of its sections is one group. */
function checkNativeSection(
  log: ParsedLog & { readonly origin: NativeOrigin },
  section: FilledSection,
  hooks: ReplayHooks,
  notes: Set<string>,
): readonly CheckedGroup[] {
  const nodes = [...new Set(log.origin.nodes)].sort((a, b) => a - b);
  const last = log.origin.hasMalformed ? section.events.findIndex(endsReplay) : -1;
  const replayable = last < 0 ? section.events : section.events.slice(0, last + 1);
  const events = withoutStrayVoters(replayable, nodes, log);
  const hadStrayVoters = events !== replayable;
  if (hadStrayVoters && nodes.length > 0) notes.add(STRAY_VOTERS);
  if (!hasAnythingToCheck(events, nodes)) return [];
  hooks.onRun?.();
  const played = new Set<NodeId>();
  const result = checkGroup(events, {
    ...log,
    ...hooks,
    // Among joined files, a run that one recorder has written whole is checked as strictly as a single file.
    origin: log.origin.kind === "joined" && section.isOneLog ? { ...log.origin, kind: "recorded" } : log.origin,
    gap: log.gap ?? section.gap ?? null,
    unfolded: section.unfolded,
    numbered: section.numbered,
  });
  return [checkedGroupOf(log, { test: null, events, nodes, played, isUnit: false, driven: undefined, result })];
}
