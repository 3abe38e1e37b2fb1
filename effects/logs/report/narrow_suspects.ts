// Narrows the suspected bugs behind a violation by what only the whole log shows. An earlier mistake of a host explains
// everything after it. Nodes that run raftfold's own reducer can have only the bugs of a host. And a hint about a
// handler favors the suspects that agree with it.
//
// The second argument of `suspect` says whether the log supports the bug.
import { type BugId, type Cause, type Suspect, suspect } from "../../checks/mod.ts";
import type { StrayMessage } from "../check/stray_message.ts";
import type { Findings, ReportedViolation } from "./findings.ts";
import { FORMATS } from "../events/format_traits.ts";
import { HANDLER_HINTS, isHandlerHint } from "../check/hints/kinds.ts";
import { isFromRecorder } from "../check/log_origin.ts";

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

/** Narrows the suspects of a violation by the kind of log, and by the mistakes of its hosts. */
export function narrowSuspects(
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
