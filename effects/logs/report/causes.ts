// Adds a diagnosis to each violation in a report: the bugs that may have caused it, most likely first.
//
// `checks/causes/` proposes the suspects, from the history of the events around the violation. `narrow_suspects.ts`
// then narrows them down by what only the whole log shows.
import { groupBy } from "../../base/group_by.ts";
import {
  adviseAuthor,
  adviseUserOf,
  diagnose,
  type History,
  suspect,
  suspectsOf,
  type Transit,
} from "../../checks/mod.ts";
import { lastUpTo } from "../../base/collections/binary_search.ts";
import type { CheckedGroup } from "../check/checked_log.ts";
import type { Findings, ReportedViolation } from "./findings.ts";
import { isFaultOfMachine } from "./machine_faults.ts";
import { majorityOf } from "../check/hints/hint.ts";
import type { Events } from "../events/log_event.ts";
import { historyOf } from "./group_history.ts";
import type { EventRange } from "./read_timeline.ts";
import { narrowSuspects } from "./narrow_suspects.ts";

/** The events on each side of a violation that its history has. A cause shows shortly before its effect. */
const WINDOW = 2_000;
/** A log of `fuzz` is short enough to be taken whole. Then a cause can also rest on an event that did not happen. */
const DRIVEN_WINDOW = 20_000;

/** Gives each violation its diagnosis. `observed` has the messages that `fuzz` saw while it wrote the log, if it did. */
export function withCauses(findings: Findings, observed: readonly Transit[] = []): Findings {
  const diagnosed = new Map<ReportedViolation, ReportedViolation>();
  for (const [group, violations] of groupBy(findings.violations, ({ group }) => group)) {
    const historyAround = historyCache(findings, group, observed);
    const context = { findings, violations, isFaultOfMachine: isFaultOfMachine(findings, group) };
    for (const violation of violations) {
      diagnosed.set(violation, withDiagnosis(violation, historyAround(violation.line), context));
    }
  }
  return { ...findings, violations: findings.violations.map((violation) => diagnosed.get(violation) ?? violation) };
}

/** What the violations of one group share. */
interface GroupContext {
  readonly findings: Findings;
  readonly violations: readonly ReportedViolation[];
  /** Whether the state machines differ, although Raft has worked. */
  readonly isFaultOfMachine: boolean;
}

function withDiagnosis(violation: ReportedViolation, history: History, context: GroupContext): ReportedViolation {
  const { findings, violations } = context;
  const { driven, result: { isOwnReducer, shell }, voters } = violation.group;
  const suspects = suspectsOf(violation, {
    history,
    violations,
    quorum: voters === null ? null : majorityOf(voters.length),
    isDriven: driven !== undefined,
    indexOffset: findings.log.indexOffset,
  });
  const causes = context.isFaultOfMachine
    ? [suspect("machine-differs", true)]
    : narrowSuspects(suspects, violation, findings);
  const general = diagnose(causes, null);
  if (shell !== undefined) return { ...violation, diagnosis: adviseUserOf(shell, general) };
  return { ...violation, diagnosis: isOwnReducer ? adviseAuthor(general) : general };
}

/** Returns a function from a line to the history around it, which reuses the latest history if that has the line. */
function historyCache({ log }: Findings, group: CheckedGroup, observed: readonly Transit[]): (line: number) => History {
  const { driven, events } = group;
  const window = driven === undefined ? WINDOW : DRIVEN_WINDOW;
  let latest: { readonly range: EventRange; readonly history: History } | null = null;
  return (line) => {
    const position = positionOf(events, line);
    if (latest === null || !isInRange(position, latest.range)) {
      const range = { start: Math.max(0, position - window), end: Math.min(events.length, position + window) };
      latest = { range, history: historyOf(log, group, range, observed) };
    }
    return latest.history;
  };
}

function isInRange(position: number, { end, start }: EventRange): boolean {
  return position >= start && position < end;
}

/** The position of an event on this line. Binary search finds it, unless the events were merged from several files. */
function positionOf(events: Events, line: number): number {
  const guess = lastUpTo(events.length, (i) => events.get(i).line, line);
  const found = events.get(guess).line === line ? guess : events.findIndex((event) => event.line === line);
  return found < 0 ? guess : found;
}
