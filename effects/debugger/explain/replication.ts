// Explains how an entry was replicated: which nodes hold it, and why the others do not.
import type { NodeId } from "../../../core/entry.ts";
import { listInWords } from "../../base/words.ts";
import { many, whyIgnored } from "../../describe/describe.ts";
import { formatSteps, type Narrator } from "../../describe/sentence.ts";
import type { EntryHistory } from "../timeline/index/entry_history.ts";
import type { EntryCopy } from "../timeline/index/entry_copy.ts";
import type { SentDelivery } from "../timeline/index/step_contents.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { whyNoneReceived } from "./describe_delivery.ts";
import { describeMissingCopy, type Statement } from "./missing_copies.ts";

/** Says one sentence about each node: first about those with a copy of the entry, and then about the others. */
export function narrateReplication(timeline: Timeline, history: EntryHistory, narrator: Narrator): void {
  const { copies, sends } = history;
  const known = new Set([...timeline.nodes, ...sends.map(({ to }) => to)]);
  const others = [...known].filter((id) => !copies.some(({ node }) => node === id)).sort((a, b) => a - b);
  const statements = [
    ...copies.map((copy) => describeCopy(timeline, history, copy)),
    ...others.map((id) => describeMissingCopy(timeline, history, id)),
  ];
  for (const { steps, text } of statements) narrator.say(1, text, steps);
}

/** "Node 2 got it in step 7 (sent in step 5), persisted it in step 8 and acknowledged it …" */
function describeCopy(timeline: Timeline, history: EntryHistory, copy: EntryCopy): Statement {
  const { durable, lost, node, replaced, written } = copy;
  const isLeader = history.appended?.leader === node && history.appended.step === written;
  const wasReceived = !isLeader && written !== null;
  const acknowledgement = wasReceived ? describeAcknowledgement(timeline, history, node, written) : null;

  const clauses: string[] = [];
  if (written === null) clauses.push("already had it at the start of its recording");
  if (wasReceived) clauses.push(describeReceipt(history.sends.filter(({ to }) => to === node), written));
  if (durable === null) clauses.push("has no recorded fsync of it");
  else if (written !== null) clauses.push(`persisted it in step ${durable}`);
  if (acknowledgement !== null) clauses.push(acknowledgement.text);
  if (replaced !== null) clauses.push(describeOverwrite(timeline, replaced));
  if (lost !== null) clauses.push(`lost it in a crash: it was missing from the log in step ${lost}`);

  const subject = isLeader ? `Leader ${node} itself` : `Node ${node}`;
  const steps = [written, durable, replaced, lost, ...acknowledgement?.steps ?? []];
  return { text: `${subject} ${listInWords(clauses)}.`, steps };
}

/** `sends` are the messages with the entry for one node, which has written it in step `written`. */
function describeReceipt(sends: readonly SentDelivery[], written: number): string {
  const arrived = sends.find(({ received }) => received === written);
  if (arrived === undefined) return `wrote it in step ${written}`;
  const failed = sends.filter(({ fate, sent }) => (fate === "lost" || fate === "down") && sent < arrived.sent);
  if (failed.length === 0) return `got it in step ${written} (sent in step ${arrived.sent})`;
  const ignored = failed.find(({ ignored }) => ignored !== undefined)?.ignored;
  const why = ignored === undefined
    ? "that never arrived"
    : `that did not reach its reducer (it ignored one in step ${ignored.step}, because ${whyIgnored(ignored)})`;
  return `got it in step ${written} (sent in step ${arrived.sent}, after ${many(failed.length, "message")} ${why})`;
}

/** Null if the node has sent no acknowledgement since step `written`. */
function describeAcknowledgement(
  timeline: Timeline,
  history: EntryHistory,
  node: NodeId,
  written: number,
): Statement | null {
  const acks = history.acks.filter(({ from, sent }) => from === node && sent >= written);
  if (acks.length === 0) return null;
  const arrived = acks.find(({ received }) => received !== null);
  if (arrived !== undefined) {
    const { received, to } = arrived;
    return { text: `acknowledged it to leader ${to}, which received that in step ${received}`, steps: [received] };
  }
  const sentIn = formatSteps(acks.map(({ sent }) => sent));
  return acks.some(({ fate }) => fate === "unknown")
    ? { text: `acknowledged it in ${sentIn} (delivery unknown: ${whyNoneReceived(timeline, acks)})` }
    : { text: `acknowledged it, but no acknowledgement arrived (${sentIn})` };
}

function describeOverwrite(timeline: Timeline, step: number): string {
  const { message } = timeline.step(step);
  const sender = message.type === "Append" ? ` (sent by leader ${message.from} of term ${message.term})` : "";
  return `overwrote it with another entry in step ${step}${sender}`;
}
