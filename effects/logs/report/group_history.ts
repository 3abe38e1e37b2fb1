// Converts a range of a group's events into the `History` that `checks/causes/` searches for the cause of a violation.
//
// A history orders its events by a logical time, `at`. That is the event's position in the group, or its line if
// `raftfold fuzz` drove the run, because the driver's own facts have only lines. `fuzz` also passes the messages that it
// `observed`, which adds what a log cannot show: when each message was sent, and which ones were lost.
import type { PeerMessage } from "../../../core/message.ts";
import { groupBy } from "../../base/group_by.ts";
import { History, isResponse, type LoggedMessage, type NodeEvent, type Transit } from "../../checks/mod.ts";
import type { CheckedGroup } from "../check/checked_log.ts";
import type { Findings } from "./findings.ts";
import { isFromRecorder } from "../check/log_origin.ts";
import { type EventRange, type ObservedByLine, readTimeline } from "./read_timeline.ts";

/** The line of an observed message that was never delivered. */
const NO_LINE = 0;

export function historyOf(
  log: Findings["log"],
  group: CheckedGroup,
  range: EventRange,
  observed: readonly Transit[],
): History {
  const byLine = groupBy(observed, ({ line }) => line);
  const { hasExactArrivals, messages, nodeEvents } = readTimeline(group, range, byLine, log.indexOffset);
  const allNodeEvents = [...nodeEvents, ...driverEventsOf(group, log.indexOffset)].sort((a, b) => a.at - b.at);

  // A lost message is read without the rest of its log, which may count terms or indexes differently. So the observed
  // messages are used only if the log reads the same as they do.
  const usesObserved = observed.length > 0 &&
    messages.every(({ line, message }) => byLine.get(line)?.some((seen) => agrees(message, seen.message)) ?? true);
  const hasAllDeliveries = group.gap === null && range.start === 0;
  return new History(usesObserved ? withObserved(messages, byLine) : messages, allNodeEvents, {
    hasAllDeliveries,
    hasAllSends: hasAllDeliveries && usesObserved && range.end === group.events.length,
    hasAllCrashes: group.driven !== undefined || isFromRecorder(log.origin),
    hasExactArrivals,
    hasSkippedMatches: log.hasSkippedMatches,
  });
}

/** The crashes, compactions and restores that the driver of `fuzz` has logged. */
function driverEventsOf({ driven }: CheckedGroup, indexOffset: number): readonly NodeEvent[] {
  return (driven?.facts ?? []).flatMap((fact) => {
    const kind = fact.kind === "wrongRestore" ? "restore" : fact.kind;
    if (kind !== "crash" && kind !== "compaction" && kind !== "restore") return [];
    return { kind, node: fact.node, line: fact.line, at: fact.line, index: fact.index + indexOffset };
  });
}

/** Adds the observed replies to the logged messages, and appends the messages that were lost. */
function withObserved(messages: readonly LoggedMessage[], observed: ObservedByLine): readonly LoggedMessage[] {
  const answered = messages.map((logged) => ({ ...logged, reply: logged.reply ?? replyOn(logged.line, observed) }));
  const lost = (observed.get(NO_LINE) ?? []).map(({ message, sentBy, triggerAt }): LoggedMessage => (
    { message, line: NO_LINE, at: Infinity, sentAt: Math.floor(sentBy), triggerAt }
  ));
  return [...answered, ...lost];
}

/** The reply that left in the step of the line's only request. One from a later step may have been paired by a guess. */
function replyOn(line: number, observed: ObservedByLine): LoggedMessage["reply"] {
  const [request, ...others] = observed.get(line) ?? [];
  return others.length === 0 && request?.response?.triggerAt === line ? request.response : undefined;
}

/** Whether a request has the same term and indexes in the log as when it was observed. */
function agrees(logged: PeerMessage, observed: PeerMessage): boolean {
  const numbersOf = (message: PeerMessage): string =>
    [
      message.term,
      "prev" in message && message.prev.index,
      (message.type === "RequestVote" || message.type === "RequestPreVote") && message.last.index,
      "commit" in message && message.commit,
    ].join();
  return isResponse(logged) || numbersOf(logged) === numbersOf(observed);
}
