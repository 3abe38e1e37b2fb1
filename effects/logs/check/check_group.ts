// Checks the events of one Raft group against the safety rules, and folds them through the reducer.
import type { NodeId } from "../../../core/entry.ts";
import { checkApplied, withSilentEntry } from "./applied.ts";
import { checkOrder } from "../foreign/check/driven/check_driven.ts";
import type { Events } from "../events/log_event.ts";
import { ForeignCheck } from "../foreign/check/foreign_check.ts";
import { type GroupOptions, type GroupResult, withStatements } from "./group_options.ts";
import { NativeCheck } from "./native_check.ts";
import { surveyEvents } from "./survey_events.ts";

/** Applied commands can contradict each other even if no node has a message. */
export function hasAnythingToCheck(events: Events, nodes: readonly NodeId[]): boolean {
  return nodes.length > 0 || events.some(({ happened }) => happened.kind === "applied");
}

export function checkGroup(events: Events, options: GroupOptions): GroupResult {
  const { native } = options;
  const surveyed = surveyEvents(events, options);
  const check = native === null
    ? new ForeignCheck(events, options, surveyed)
    : new NativeCheck(events, { ...options, native }, surveyed);
  events.forEach((event, i) => check.take(event, i));
  const applied = checkApplied(withStatements(events, options), options);
  const order = options.driven && checkOrder(events, options.driven, options.indexOffset);
  check.skippedRules.push(...order?.skipped ?? []);
  check.finish([
    ...(order?.violations ?? []).map((found) => withSilentEntry(found, events, options)),
    ...applied.violations,
  ]);
  check.notes.push(...applied.notes);
  // The evidence is as large as the log's entries, and nothing needs it any more.
  const { deviations, gap, hints, hostHints, leaders, nodes, notes, skippedRules, violations, voters } = check;
  const { deploymentHints, duplicateId, hasLostSteps, hasObjection, nodesWithLostSteps, omissions, shell, stray } =
    check;
  return {
    gap,
    violations,
    deviations,
    hints,
    hostHints,
    shell,
    deploymentHints,
    duplicateId,
    voters,
    leaders,
    skippedRules,
    notes,
    omissions,
    hasObjection,
    hasLostSteps,
    nodesWithLostSteps,
    stray,
    jointRestartLine: check instanceof NativeCheck ? check.jointRestart.line : undefined,
    nodes,
  };
}
