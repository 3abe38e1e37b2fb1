// Checks the events of one Raft group: one cluster, in one run or test. Three checks contribute to the result:
//
// 1. `NativeCheck` or `ForeignCheck` applies the safety rules to the messages, and folds them through the reducer.
// 2. `checkApplied` compares the commands that the nodes say they have applied.
// 3. `checkOrder` applies the rules that need the exact order of events, if `fuzz` has driven the run.
import type { NodeId } from "../../../core/entry.ts";
import { checkApplied, withSilentEntry } from "./applied.ts";
import { checkOrder } from "../foreign/check/driven/check_driven.ts";
import type { Events } from "../events/log_event.ts";
import { ForeignCheck } from "../foreign/check/foreign_check.ts";
import { type GroupOptions, type GroupResult, withStatements } from "./group_options.ts";
import { NativeCheck } from "./native_check.ts";
import { surveyEvents } from "./survey_events.ts";
import { drivenRunOf } from "./log_origin.ts";

/** Applied commands can contradict each other even if no node has a message. */
export function hasAnythingToCheck(events: Events, nodes: readonly NodeId[]): boolean {
  return nodes.length > 0 || events.some(({ happened }) => happened.kind === "applied");
}

export function checkGroup(events: Events, options: GroupOptions): GroupResult {
  const { indexOffset, origin } = options;
  const surveyed = surveyEvents(events, options);
  const check = origin.kind === "foreign"
    ? new ForeignCheck(events, { ...options, origin }, surveyed)
    : new NativeCheck(events, { ...options, origin }, surveyed);
  events.forEach((event, i) => check.take(event, i));

  const driven = drivenRunOf(origin);
  const appliedOptions = { ...options, driven };
  const applied = checkApplied(withStatements(events, options), appliedOptions);

  const order = driven === undefined ? { violations: [], skipped: [] } : checkOrder(events, driven, indexOffset);
  const orderViolations = order.violations.map((found) => withSilentEntry(found, events, appliedOptions));

  check.skippedRules.push(...order.skipped);
  check.finish([...orderViolations, ...applied.violations]);
  check.notes.push(...applied.notes);
  return check.result();
}
