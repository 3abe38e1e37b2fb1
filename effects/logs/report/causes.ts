// Adds a diagnosis to each violation in a report: the bugs that may have caused it, most likely first.
//
// `checks/causes/` proposes the suspects, from the history of the events around the violation. This file then narrows
// them down by what only the whole log shows, such as an earlier hint, or that the nodes ran raftfold's own reducer.
import { groupBy } from "../../base/group_by.ts";
import {
  adviseUserOf,
  type BugId,
  type Cause,
  diagnose,
  type History,
  type Suspect,
  suspect,
  suspectsOf,
  type Transit,
} from "../../checks/mod.ts";
import { lastUpTo } from "../../base/collections/binary_search.ts";
import type { CheckedGroup } from "../check/checked_log.ts";
import type { StrayMessage } from "../check/stray_message.ts";
import type { Findings, ReportedViolation } from "./findings.ts";
import { isFaultOfMachine } from "./machine_faults.ts";
import { FORMATS } from "../events/format_traits.ts";
import { HANDLER_HINTS, isHandlerHint } from "../check/hints/kinds.ts";
import { majorityOf } from "../check/hints/hint.ts";
import type { Events } from "../events/log_event.ts";
import { isFromRecorder } from "../check/log_origin.ts";
import { type EventRange, historyOf } from "./group_history.ts";

/** The events on each side of a violation that its history has. A cause shows shortly before its effect. */
const WINDOW = 2_000;
/** A log of `fuzz` is short enough to be taken whole. Then a cause can also rest on an event that did not happen. */
const DRIVEN_WINDOW = 20_000;

/** The only bugs that nodes can have while they run the reducer. */
const BUGS_OF_HOSTS: readonly BugId[] = [
  "vote-not-persisted",
  "term-not-persisted",
  "log-not-persisted",
  "earlier-violation",
  "input-missing",
  "message-changed",
  "impossible-input",
];

/** Gives each violation its diagnosis. `observed` has the messages that `fuzz` saw while it wrote the log, if it did. */
export function withCauses(findings: Findings, observed: readonly Transit[] = []): Findings {
  const diagnosed = new Map<ReportedViolation, ReportedViolation>();
  for (const [group, violations] of groupBy(findings.violations, ({ group }) => group)) {
    const { driven, result: { shell }, voters } = group;
    const machineCauses = isFaultOfMachine(findings, group) ? [suspect("machine-differs", true)] : null;
    const historyAround = historyCache(findings, group, observed);
    for (const violation of violations) {
      const suspects = suspectsOf(violation, {
        history: historyAround(violation.line),
        violations,
        quorum: voters === null ? null : majorityOf(voters.length),
        isDriven: driven !== undefined,
        indexOffset: findings.log.indexOffset,
      });
      const general = diagnose(machineCauses ?? narrowSuspects(suspects, violation, findings), null);
      const diagnosis = shell === undefined ? general : adviseUserOf(shell, general);
      diagnosed.set(violation, { ...violation, diagnosis });
    }
  }
  return { ...findings, violations: findings.violations.map((violation) => diagnosed.get(violation) ?? violation) };
}

/** Returns a function from a line to the history around it, which reuses the latest history if that has the line. */
function historyCache({ log }: Findings, group: CheckedGroup, observed: readonly Transit[]): (line: number) => History {
  const { driven, events } = group;
  const window = driven === undefined ? WINDOW : DRIVEN_WINDOW;
  let latest: { readonly range: EventRange; readonly history: History } | null = null;
  return (line) => {
    const position = positionOf(events, line);
    if (latest === null || position < latest.range.start || position >= latest.range.end) {
      const range = { start: Math.max(0, position - window), end: Math.min(events.length, position + window) };
      latest = { range, history: historyOf(log, group, range, observed) };
    }
    return latest.history;
  };
}

/** Narrows the suspects of a violation by the kind of log, and by the mistakes of its hosts. */
function narrowSuspects(
  suspects: readonly Suspect[],
  violation: ReportedViolation,
  findings: Findings,
): readonly Cause<null>[] {
  const { log } = findings;
  const { result } = violation.group;
  if (result.hostHints.length > 0 || result.duplicateId !== undefined) return [suspect("earlier-hint", true)];

  const hostSuspects = suspects.filter(({ id }) => BUGS_OF_HOSTS.includes(id));
  if (log.isNumbered && result.stray !== undefined) return causesWithStray(result.stray, violation.line, hostSuspects);
  if (isFromRecorder(log.origin) && result.violations.every(({ facts }) => facts.kind !== "unsent-message")) {
    return [suspect("message-changed", result.stray?.original?.isLikely === true), ...hostSuspects];
  }
  return reconcileWithHint(suspects, violation, findings);
}

/** Prefers the suspects that agree with an earlier hint about a handler, which the report prints above the violation. */
function reconcileWithHint(
  suspects: readonly Suspect[],
  { group: { test }, line, rule }: ReportedViolation,
  { hints, log }: Findings,
): readonly Cause<null>[] {
  const earlierHint = hints.find((hint) =>
    hint.test === test && isHandlerHint(hint) && hint.evidence.every((proof) => proof.line <= line)
  );
  const explained = HANDLER_HINTS.get(earlierHint?.kind ?? "")?.explains ?? [];
  const hinted = explained.length > 0 ? earlierHint?.diagnosis?.causes ?? [] : [];
  const hintedIds = [...explained, ...hinted.map(({ id }) => id)];
  const agreeing = suspects.filter(({ id }) => hintedIds.includes(id));
  if (agreeing.length > 0) return agreeing;

  // The tester of MIT's course 6.5840 (2025) reconnects killed instances, whose requests look like those of the
  // restarted node.
  const isLab = FORMATS[log.format].hasWholeCalls === true && log.isGo && test !== null;
  return [
    ...hinted.map((cause): Cause<null> => ({ ...cause, when: () => "possible" })),
    ...suspects,
    suspect("killed-instance", isLab && (rule === "two-votes" || rule === "acked-entry-lost")),
  ];
}

/**
 * The causes of the violation on `line`, in a run with a stray message: one that arrived although no node logged
 * sending it. The run's line numbers show that no input is missing.
 */
function causesWithStray(stray: StrayMessage, line: number, others: readonly Suspect[]): readonly Suspect[] {
  const { mayBeLost, original } = stray;
  const unknown = suspect("origin-unknown", true);
  if (mayBeLost) return line < stray.line ? others : [unknown, ...others];
  // The check infers the nodes' first entries from all messages, so even a later one can mislead it.
  if (line < stray.line) return [unknown, ...others];
  const changed = suspect("message-changed", true);
  const foreign = suspect("other-cluster", true);
  // An altered message replaces its original, whereas that of another cluster arrives in addition.
  if (original === null) return [foreign, changed];
  return original.isLikely ? [changed, foreign] : [unknown];
}

/** The position of an event on this line. Binary search finds it, unless the events were merged from several files. */
function positionOf(events: Events, line: number): number {
  const guess = lastUpTo(events.length, (i) => events.get(i).line, line);
  const found = events.get(guess).line === line ? guess : events.findIndex((event) => event.line === line);
  return found < 0 ? guess : found;
}
