// Finds the causes of a log's violations, from the history of the events around each.
import type { NodeId } from "../../../core/entry.ts";
import type { PeerMessage } from "../../../core/message.ts";
import { groupBy } from "../../base/group_by.ts";
import {
  adviseUserOf,
  type BugId,
  type Cause,
  diagnose,
  History,
  isResponse,
  type LoggedMessage,
  type NodeEvent,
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
import { isStart } from "../runs/groups.ts";
import { HANDLER_HINTS, isHandlerHint } from "../check/hints/kinds.ts";
import { majorityOf } from "../check/hints/hint.ts";
import { type Events, handlerReplyOf, type LogEvent, messageOf } from "../events/log_event.ts";
import { isFromRecorder } from "../check/log_origin.ts";

/** The events on each side of a violation that its history has. A cause shows shortly before its effect. */
const WINDOW = 2_000;
/** A log of `fuzz` is short enough to be taken whole, which lets more conditions argue from an absence. */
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

/** Gives each violation its diagnosis. Only the `fuzz` that has just written the log has `observed` its messages. */
export function withCauses(findings: Findings, observed: readonly Transit[] = []): Findings {
  const diagnosed = new Map<ReportedViolation, ReportedViolation>();
  for (const [group, violations] of groupBy(findings.violations, ({ group }) => group)) {
    const { driven, events, result: { shell }, voters } = group;
    const window = driven === undefined ? WINDOW : DRIVEN_WINDOW;
    const ofMachine = isFaultOfMachine(findings, group) ? [suspect("machine-differs", true)] : null;
    let history: History | null = null;
    let start = 0;
    let end = 0;
    for (const found of violations) {
      const position = positionOf(events, found.line);
      if (history === null || position < start || position >= end) {
        start = Math.max(0, position - window);
        end = Math.min(events.length, position + window);
        history = historyOf(findings, group, start, end, observed);
      }
      const suspects = suspectsOf(found, {
        history,
        violations,
        quorum: voters === null ? null : majorityOf(voters.length),
        isDriven: driven !== undefined,
        indexOffset: findings.log.indexOffset,
      });
      const diagnosis = diagnose(ofMachine ?? inContext(suspects, found, findings), null);
      diagnosed.set(found, { ...found, diagnosis: shell === undefined ? diagnosis : adviseUserOf(shell, diagnosis) });
    }
  }
  return { ...findings, violations: findings.violations.map((found) => diagnosed.get(found) ?? found) };
}

/** Applies what the hints and the kind of log say about a violation. */
function inContext(
  suspects: readonly Suspect[],
  found: ReportedViolation,
  { hints, log }: Findings,
): readonly Cause<null>[] {
  const { group: { result, test }, line, rule } = found;
  if (result.hostHints.length > 0 || result.duplicateId !== undefined) return [suspect("earlier-hint", true)];
  const ofHosts = suspects.filter(({ id }) => BUGS_OF_HOSTS.includes(id));
  if (log.isNumbered && result.stray !== undefined) return causesWithStray(result.stray, line, ofHosts);
  if (isFromRecorder(log.origin) && result.violations.every(({ facts }) => facts.kind !== "unsent-message")) {
    return [suspect("message-changed", result.stray?.original?.isLikely === true), ...ofHosts];
  }
  // The report prints such a hint above the violation.
  const hint = hints.find((one) =>
    one.test === test && isHandlerHint(one) && one.evidence.every((proof) => proof.line <= line)
  );
  const explained = HANDLER_HINTS.get(hint?.kind ?? "")?.explains ?? [];
  const hinted = explained.length > 0 ? hint?.diagnosis?.causes ?? [] : [];
  const hintedIds = [...explained, ...hinted.map(({ id }) => id)];
  const agreeing = suspects.filter(({ id }) => hintedIds.includes(id));
  if (agreeing.length > 0) return agreeing;
  // The 6.5840 tester of 2025 reconnects killed instances, whose requests look like those of the restarted node.
  const isLab = FORMATS[log.format].hasWholeCalls === true && log.isGo && test !== null;
  return [
    ...hinted.map((cause): Cause<null> => ({ ...cause, when: () => "possible" })),
    ...suspects,
    suspect("killed-instance", isLab && (rule === "two-votes" || rule === "acked-entry-lost")),
  ];
}

/** The causes of the violation on `line`, in a run with a stray message whose numbers show that no input is missing. */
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

/** The lines of events ascend, unless they were merged. */
function positionOf(events: Events, line: number): number {
  const guess = lastUpTo(events.length, (i) => events.get(i).line, line);
  const found = events.get(guess).line === line ? guess : events.findIndex((event) => event.line === line);
  return found < 0 ? guess : found;
}

function historyOf(
  { log }: Findings,
  { driven, events, gap }: CheckedGroup,
  start: number,
  end: number,
  observed: readonly Transit[],
): History {
  const messages: LoggedMessage[] = [];
  const nodeEvents: NodeEvent[] = [];
  const byLine = groupBy(observed, ({ line }) => line);
  const late = new Set(driven?.facts.flatMap(({ kind, line }) => kind === "sentBeforeCrash" ? line + 1 : []));
  /** The time of the first event on each line. */
  const times = new Map<number | undefined, number>();
  const active = new Set<NodeId>();
  let hasExactArrivals = true;
  for (let position = start; position < end; position++) {
    const event = events.get(position);
    const { causeLine, happened, line, node } = event;
    // The facts of a driven run have only lines, and those are in order.
    const at = driven === undefined ? position : line;
    const message = messageOf(event);
    if (message === null) {
      const kind = nodeEventOf(event, active.has(node));
      const index = happened.kind === "applied" ? happened.applied.index + log.indexOffset : 0;
      if (kind !== null) {
        nodeEvents.push({
          kind,
          node: happened.kind === "applied" ? happened.applied.node : node,
          line,
          at,
          index,
          isRestart: kind === "crash",
        });
      }
      continue;
    }
    active.add(node).add(message.from);
    const request = driven === undefined && isResponse(message) ? times.get(line) : undefined;
    hasExactArrivals &&= request === undefined;
    const [seen] = byLine.get(line) ?? [];
    const sentAt = seen && Math.floor(seen.sentBy);
    const triggerAt = seen?.triggerAt ?? request ?? times.get(driven?.requests.get(line) ?? causeLine);
    const reply = handlerReplyOf(event);
    if (happened.kind === "sent") messages.push({ message, line, at: Infinity, sentAt: at });
    else messages.push({ message, line, at, sentAt, triggerAt, reply, isFromEarlierLife: late.has(line) });
    if (!times.has(line) && happened.kind !== "sent") times.set(line, at);
  }
  for (const { index, kind, line, node } of driven?.facts ?? []) {
    const known = kind === "wrongRestore" ? "restore" : kind;
    if (known !== "crash" && known !== "compaction" && known !== "restore") continue;
    nodeEvents.push({ kind: known, node, line, at: line, index: index + log.indexOffset });
  }

  // A lost message is read without the rest of its log, which may count terms or indexes differently.
  const isVerbatim = observed.length > 0 &&
    messages.every(({ line, message }) => byLine.get(line)?.some((one) => agrees(message, one.message)) ?? true);
  const lost = (byLine.get(0) ?? []).map(({ message, sentBy, triggerAt }): LoggedMessage => (
    { message, line: 0, at: Infinity, sentAt: Math.floor(sentBy), triggerAt }
  ));
  /** A response that leaves in a later step may have been paired by a guess. */
  const replyOn = (line: number): LoggedMessage["reply"] => {
    const [request, ...others] = byLine.get(line) ?? [];
    return others.length === 0 && request?.response?.triggerAt === line ? request.response : undefined;
  };
  const answered = (isVerbatim ? messages : []).map((one) => ({ ...one, reply: one.reply ?? replyOn(one.line) }));
  const hasAllDeliveries = gap === null && start === 0;
  return new History(isVerbatim ? [...answered, ...lost] : messages, nodeEvents.sort((a, b) => a.at - b.at), {
    hasAllDeliveries,
    hasAllSends: hasAllDeliveries && isVerbatim && end === events.length,
    hasAllCrashes: driven !== undefined || isFromRecorder(log.origin),
    hasExactArrivals,
    hasSkippedMatches: log.hasSkippedMatches,
  });
}

/** `hasRun` is whether the event's node has had a message before. */
function nodeEventOf(event: LogEvent, hasRun: boolean): NodeEvent["kind"] | null {
  const { happened } = event;
  if (happened.kind === "applied") return "apply";
  return hasRun && (isStart(event) || (happened.kind === "state" && !happened.isInferred && !happened.isRepeated))
    ? "crash"
    : null;
}

function agrees(read: PeerMessage, written: PeerMessage): boolean {
  const numbersOf = (message: PeerMessage): string =>
    [
      message.term,
      "prev" in message && message.prev.index,
      (message.type === "RequestVote" || message.type === "RequestPreVote") && message.last.index,
      "commit" in message && message.commit,
    ].join();
  return isResponse(read) || numbersOf(read) === numbersOf(written);
}
