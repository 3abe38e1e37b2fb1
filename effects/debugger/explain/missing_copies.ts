// Explains why a node does not hold an entry: the leader never sent it, no message arrived, or the node rejected the append.
import type { NodeId } from "../../../core/entry.ts";
import { position } from "../../describe/describe.ts";
import { formatSteps } from "../../describe/sentence.ts";
import type { EntryHistory } from "../timeline/index/entry_history.ts";
import { finalLeaders } from "../timeline/index/leaders.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { whyNoneReceived } from "./describe_delivery.ts";

/** A sentence or a clause, with the steps that it cites. */
export interface Statement {
  readonly text: string;
  readonly steps?: readonly (number | null)[];
}

export function describeMissingCopy(timeline: Timeline, history: EntryHistory, id: NodeId): Statement {
  const { acknowledgedBy, acks, appended } = history;
  const sends = history.sends.filter(({ to }) => to === id);
  const sentIn = sends.map(({ sent }) => sent);
  if (!timeline.nodes.includes(id)) {
    const caveat = acks.some(({ from }) => from === id) ? "" : "; its recording is missing";
    return { text: `Node ${id} was sent the entry in ${formatSteps(sentIn)}${caveat}.` };
  }
  if (acknowledgedBy.has(id)) {
    return { text: `Node ${id} acknowledged the entry, but the input does not show how it received it.` };
  }
  if (sends.length === 0) {
    const why = appended === null ? "" : `, and was never sent it${whyNotSent(timeline, id, appended)}`;
    return { text: `Node ${id} does not have the entry${why}.` };
  }
  const receipt = sends.find(({ received }) => received !== null)?.received ?? null;
  if (receipt !== null) {
    const why = `it received it in step ${receipt}, but did not append it${whyNotAppended(timeline, receipt)}`;
    return { text: `Node ${id} does not have the entry: ${why}.`, steps: [receipt] };
  }
  const verdict = sends.some(({ fate }) => fate === "unknown") ? "may not have the entry" : "does not have the entry";
  const why = `it was sent in ${formatSteps(sentIn)}, but ${whyNoneReceived(timeline, sends)}`;
  return { text: `Node ${id} ${verdict}: ${why}.`, steps: sentIn };
}

/**
 * The end of a sentence, from the leader's progress for node `id`. It uses the final state if the leader is still in
 * office, and otherwise its state when it appended the entry.
 */
function whyNotSent(timeline: Timeline, id: NodeId, { leader, step }: NonNullable<EntryHistory["appended"]>): string {
  const atAppend = timeline.after(step);
  if (!atAppend.configuration.members.includes(id)) return ": it is not a member of the leader's configuration";
  const atEnd = finalLeaders(timeline).find(({ id, term }) => id === leader && term === atAppend.term);
  const state = atEnd?.configuration.members.includes(id) ? atEnd : atAppend;
  const peer = state.role === "leader" ? state.own.progress[state.configuration.members.indexOf(id)] : undefined;
  const meanwhile = atEnd === undefined ? ` while node ${leader} led` : "";
  if (peer?.state === "probe") {
    const waiting = peer.paused ? ", and waited for an answer" : "";
    return `${meanwhile}: the leader was probing for a matching index, from ${peer.next} on${waiting}`;
  }
  if (peer?.state === "snapshot") {
    return `${meanwhile}: the leader had sent it a snapshot at ${peer.pendingSnapshot} and waited for it to arrive`;
  }
  return peer?.paused ? `${meanwhile}: its window of in-flight appends was full` : meanwhile;
}

/** The end of a sentence about the step that received the entry. It is empty if the reason is unknown. */
function whyNotAppended(timeline: Timeline, step: number): string {
  const { log, term } = timeline.before(step);
  const { message } = timeline.step(step);
  if (message.type !== "Append") return "";
  if (message.term < term) return `: the sender's term ${message.term} was stale, because the node was in term ${term}`;
  return log.matches(message.prev.index, message.prev.term)
    ? ""
    : `: its log does not match at ${position(message.prev)}`;
}
