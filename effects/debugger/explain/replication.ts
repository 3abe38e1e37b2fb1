// Explains how an entry was replicated: which nodes hold it, and why the others do not.
import type { NodeId } from "../../../core/entry.ts";
import { listInWords } from "../../base/words.ts";
import { many, position, whyIgnored } from "../../describe/describe.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { whyNoneReceived } from "./describe_delivery.ts";
import type { EntryCopy, EntryHistory } from "../timeline/index/entry_history.ts";
import { formatSteps, type Narrator } from "../../describe/sentence.ts";
import { finalLeaders } from "../timeline/index/leaders.ts";
import type { SentDelivery } from "../timeline/index/steps.ts";

export function narrateReplication(timeline: Timeline, history: EntryHistory, narrator: Narrator): void {
  const { copies, sends, acks, appended } = history;
  for (const copy of copies) narrateCopy(timeline, copy, history, narrator);
  const holders = new Set(copies.map(({ node }) => node));
  const without = [...new Set([...timeline.nodes, ...sends.map(({ to }) => to)])].filter((id) => !holders.has(id));
  for (const id of without.sort((a, b) => a - b)) {
    const mine = sends.filter(({ to }) => to === id);
    if (!timeline.nodes.includes(id)) {
      const heard = acks.filter(({ from }) => from === id);
      const known = heard.length > 0 ? "" : `; its recording is missing`;
      narrator.say(1, `Node ${id} was sent the entry in ${formatSteps(mine.map(({ sent }) => sent))}${known}.`);
    } else if (history.acknowledgedBy.has(id)) {
      narrator.say(1, `Node ${id} acknowledged the entry, but the input does not show how it received it.`);
    } else if (mine.length === 0) {
      if (appended !== null) {
        narrator.say(
          1,
          `Node ${id} does not have the entry, and was never sent it${whyNotSent(timeline, id, appended)}.`,
        );
      } else narrator.say(1, `Node ${id} does not have the entry.`);
    } else narrateMissingCopy(timeline, id, mine, narrator);
  }
}

/**
 * Explains from the leader's progress for node `id` why the entry was not sent. Uses the final state if the leader is
 * still in office, and otherwise its state when it appended the entry.
 */
function whyNotSent(timeline: Timeline, id: NodeId, { leader, step }: NonNullable<EntryHistory["appended"]>): string {
  const then = timeline.after(step);
  const now = finalLeaders(timeline).find(({ id, term }) => id === leader && term === then.term);
  const stillLeads = now !== undefined;
  if (!then.configuration.members.includes(id)) return ": it is not a member of the leader's configuration";
  const state = stillLeads && now.configuration.members.includes(id) ? now : then;
  const peer = state.role === "leader" ? state.own.progress[state.configuration.members.indexOf(id)] : undefined;
  const meanwhile = stillLeads ? "" : ` while node ${leader} led`;
  switch (peer?.state) {
    case "probe":
      return `${meanwhile}: the leader was probing for a matching index, from ${peer.next} on${
        peer.paused ? ", and waited for an answer" : ""
      }`;
    case "snapshot":
      return `${meanwhile}: the leader had sent it a snapshot at ${peer.pendingSnapshot} and waited for it to arrive`;
    default:
      return peer?.paused ? `${meanwhile}: its window of in-flight appends was full` : meanwhile;
  }
}

function narrateMissingCopy(timeline: Timeline, id: NodeId, sends: readonly SentDelivery[], narrator: Narrator): void {
  const arrived = sends.flatMap(({ received }) => received === null ? [] : [received]);
  if (arrived.length === 0) {
    const lost = sends.map(({ sent }) => sent);
    const why = whyNoneReceived(timeline, sends);
    const verdict = sends.some(({ fate }) => fate === "unknown") ? "may not have the entry" : "does not have the entry";
    return narrator.say(1, `Node ${id} ${verdict}: it was sent in ${formatSteps(lost)}, but ${why}.`, lost);
  }
  const [first] = arrived;
  const { log, term } = timeline.before(first);
  const { message } = timeline.step(first);
  const why = message.type !== "Append"
    ? ""
    : message.term < term
    ? `: the sender's term ${message.term} was stale, because the node was in term ${term}`
    : !log.matches(message.prev.index, message.prev.term)
    ? `: its log does not match at ${position(message.prev)}`
    : "";
  narrator.say(1, `Node ${id} does not have the entry: it received it in step ${first}, but did not append it${why}.`, [
    first,
  ]);
}

function narrateCopy(
  timeline: Timeline,
  copy: EntryCopy,
  { acks, sends, appended }: EntryHistory,
  narrator: Narrator,
): void {
  const { node, written, durable, replaced, lost } = copy;
  const isLeader = appended?.leader === node && appended.step === written;
  const parts: string[] = [];
  const steps: (number | null)[] = [written, durable, replaced, lost];
  if (written === null) parts.push("already had it at the start of its recording");
  else if (!isLeader) {
    const send = sends.find(({ to, received }) => to === node && received === written);
    const earlier = sends.filter(({ fate, to, sent }) =>
      to === node && (fate === "lost" || fate === "down") && sent < (send?.sent ?? 0)
    );
    const ignored = earlier.find(({ ignored }) => ignored !== undefined)?.ignored;
    const why = ignored === undefined
      ? "that never arrived"
      : `that did not reach its reducer (it ignored one in step ${ignored.step}, because ${whyIgnored(ignored)})`;
    const tries = earlier.length === 0 ? "" : `, after ${many(earlier.length, "message")} ${why}`;
    parts.push(
      send === undefined
        ? `wrote it in step ${written}`
        : `got it in step ${written} (sent in step ${send.sent}${tries})`,
    );
  }
  if (durable !== null && written !== null) parts.push(`persisted it in step ${durable}`);
  if (durable === null) parts.push("has no recorded fsync of it");
  if (!isLeader && written !== null) {
    const mine = acks.filter(({ from, sent }) => from === node && sent >= written);
    const heard = mine.find(({ received }) => received !== null);
    if (heard?.received !== null && heard !== undefined) {
      parts.push(`acknowledged it to leader ${heard.to}, which received that in step ${heard.received}`);
      steps.push(heard.received);
    } else if (mine.length > 0) {
      const sentIn = formatSteps(mine.map(({ sent }) => sent));
      parts.push(
        mine.some(({ fate }) => fate === "unknown")
          ? `acknowledged it in ${sentIn} (delivery unknown: ${whyNoneReceived(timeline, mine)})`
          : `acknowledged it, but no acknowledgement arrived (${sentIn})`,
      );
    }
  }
  if (replaced !== null) {
    parts.push(`overwrote it with another entry in step ${replaced}${describeSender(timeline, replaced)}`);
  }
  if (lost !== null) parts.push(`lost it in a crash: it was missing from the log in step ${lost}`);
  narrator.say(1, `${isLeader ? `Leader ${node} itself` : `Node ${node}`} ${listInWords(parts)}.`, steps);
}

function describeSender(timeline: Timeline, step: number): string {
  const { message } = timeline.step(step);
  return message.type === "Append" ? ` (sent by leader ${message.from} of term ${message.term})` : "";
}
